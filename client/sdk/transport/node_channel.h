// The gRPC channel to one node. It is replaced when the client's certificate or the node's IP address
// changes.
#pragma once

#include <absl/synchronization/mutex.h>
#include <atomic>
#include <functional>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <string>
#include <vector>

#include "client/sdk/base/credentials.h"
#include "client/sdk/base/running.h"
#include "client/sdk/base/timer.h"
#include "proto/kv.grpc.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// Must be owned by a shared_ptr. Thread-safe. Callbacks run on gRPC's threads, without its lock.
class NodeChannel : public std::enable_shared_from_this<NodeChannel> {
 public:
  struct Environment {
    std::shared_ptr<Timer> timer;
    std::shared_ptr<Running> running;
    std::chrono::milliseconds connect_timeout;
  };
  // Connects only when it is first used.
  NodeChannel(std::string address, Credentials credentials, Environment environment);

  // Asks for the node's topology, within the connect timeout. `known_digest` is as in TopologyRequest.
  void AskTopology(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                   std::string known_digest = {});
  // Calls `answered` only if the node answers within the connect timeout.
  void Ping(std::function<void()> answered);
  void AskChanges(const ChangesRequest& request,
                  std::function<void(const absl::Status&, v1::ChangesReply&)> done);
  // As NotReached, for the status of AskTopology.
  absl::Status WhyNotReached(const grpc::Status& status);

  // The stub for a session. The channel is not replaced until EndStream.
  v1::Kv::Stub& BeginStream();
  void EndStream();
  // Cancels all unary calls, including later ones.
  void Close();

 private:
  // Makes a unary call that Close or `stop` can end.
  template <typename WireReply, typename WireRequest, typename Start>
  void Ask(WireRequest request, std::chrono::milliseconds timeout, const std::stop_token& stop, Start start,
           std::function<void(const grpc::Status&, const grpc::ClientContext&, WireReply&)> done);
  absl::Status FailureOfQuestion(const grpc::Status& status, const grpc::ClientContext& context);
  void RenewChannel();
  void ResolveAgain();
  void DropReplacedLater();
  void DropReplaced();
  v1::Kv::Stub& Stub() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::string address_;
  const Environment environment_;
  std::atomic<bool> question_failed_ = false;

  absl::Mutex mutex_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_stream_ ABSL_GUARDED_BY(mutex_) = false;
  Credentials credentials_ ABSL_GUARDED_BY(mutex_);               // of stub_
  std::shared_ptr<v1::Kv::Stub> stub_ ABSL_GUARDED_BY(mutex_);    // made when first needed
  std::weak_ptr<grpc::Channel> channel_ ABSL_GUARDED_BY(mutex_);  // of stub_
  std::vector<std::shared_ptr<v1::Kv::Stub>> replaced_stubs_
      ABSL_GUARDED_BY(mutex_);  // Unary calls share them.
  TimePoint channel_made_at_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<grpc::ClientContext>> asks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace sdk_v1
}  // namespace gyre
