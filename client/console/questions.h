// All that the console ever asks of nodes: four calls, which only read.
#pragma once

#include <absl/synchronization/mutex.h>
#include <chrono>
#include <grpcpp/grpcpp.h>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "client/console/survey.h"
#include "proto/admin.grpc.pb.h"

namespace gyre {

// Each call waits for its answers, for a second or two. Threads: any.
class Questions {
 public:
  struct OfNode {
    std::string id;
    std::string address;
    uint64_t history_after_ms = 0;
    bool with_moves = false;

    grpc::Status status;
    v1::NodeStatsReply stats;
    grpc::Status moves_status = grpc::Status::CANCELLED;
    v1::MovesReply moves;
  };

  // For connections that are made from now on. REQUIRES: called before any question.
  void Use(std::shared_ptr<grpc::ChannelCredentials> credentials);

  grpc::Status Status(const std::string& address, bool brief, std::chrono::seconds patience,
                      v1::ClusterStatusReply& reply);
  grpc::Status Locate(const std::string& address, const v1::LocateRequest& request, v1::LocateReply& reply);
  // All at once.
  void AskNodes(std::vector<OfNode>& nodes, std::chrono::milliseconds timeout = std::chrono::seconds(1));

 private:
  static constexpr size_t kChannelsMax = 64;  // to further nodes there is one for each question

  std::unique_ptr<v1::Admin::Stub> StubOf(const std::string& address);

  absl::Mutex mutex_;
  std::shared_ptr<grpc::ChannelCredentials> credentials_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_ ABSL_GUARDED_BY(mutex_);
};

// The steps before and after AskNodes. They are apart from it, so that no lock is held while nodes are asked.
std::vector<Questions::OfNode> QuestionsFor(const Survey& survey, std::span<const v1::Node> nodes);
void TakeAnswers(std::vector<Questions::OfNode> asked, int64_t now_ms, Survey& survey);

}  // namespace gyre
