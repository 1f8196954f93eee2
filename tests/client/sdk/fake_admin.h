// A node in this process that answers operators as a test says, and keeps what it was asked.
#pragma once

#include <chrono>
#include <functional>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "proto/admin.grpc.pb.h"
#include "proto/kv.grpc.pb.h"

namespace gyre {
inline namespace sdk_v1 {

class FakeAdmin final : private v1::Admin::Service, private v1::Kv::Service {
 public:
  FakeAdmin() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(static_cast<v1::Admin::Service*>(this));
    builder.RegisterService(static_cast<v1::Kv::Service*>(this));
    server_ = builder.BuildAndStart();
    address_ = "127.0.0.1:" + std::to_string(port);
  }
  ~FakeAdmin() override { server_->Shutdown(std::chrono::system_clock::now()); }

  const std::string& address() const { return address_; }

  // What it answers, and what it was asked. Not to be touched while a command runs.
  grpc::Status reached;                                 // of the call with which the SDK tries a node
  std::chrono::system_clock::duration time_to_reach{};  // that the last such call was allowed
  v1::ClusterStatusReply status;
  std::function<void(v1::ClusterStatusReply& next)>
      status_changes;  // told before each answer; nullptr: nobody
  v1::PlanReply plan;
  v1::ApplyReply apply;
  std::vector<v1::MovesReply> moves;  // one after the other; the last one for ever
  v1::Reason plan_reason = v1::REASON_UNTOLD;
  grpc::Status outcome;  // of plan, apply, abort, and previews of give-up and take-over
  v1::PlanRequest planned;
  v1::ApplyRequest applied;
  std::vector<v1::ControlMovesRequest> controls;
  v1::GiveUpReply given_up;  // of give-up and take-over
  grpc::Status decision;     // of these two, when they are to be applied
  std::vector<v1::GiveUpRequest> give_ups;
  std::vector<v1::TakeOverRequest> take_overs;
  std::chrono::system_clock::duration time_to_decide{};  // that the last give-up was allowed
  v1::HintsReply hints;
  v1::NodeVerifyReply verified;
  grpc::Status work;                                   // of verify, digests, and a repair that is waited for
  std::chrono::system_clock::duration time_to_work{};  // that the last of these was allowed
  int aborts = 0;
  int looks = 0;  // how often moves were asked for

 private:
  grpc::Status Topology(grpc::ServerContext* context, const v1::TopologyRequest*,
                        v1::TopologyReply* reply) override {
    time_to_reach = context->deadline() - std::chrono::system_clock::now();
    if (!status.topology().region().empty()) *reply->mutable_topology() = status.topology();
    return reached;
  }
  grpc::Status ClusterStatus(grpc::ServerContext*, const v1::ClusterStatusRequest*,
                             v1::ClusterStatusReply* reply) override {
    if (status_changes) status_changes(status);
    *reply = status;
    return grpc::Status::OK;
  }
  grpc::Status Plan(grpc::ServerContext* context, const v1::PlanRequest* request,
                    v1::PlanReply* reply) override {
    context->AddTrailingMetadata("gyre-reason", v1::Reason_Name(plan_reason));
    planned = *request;
    *reply = plan;
    return outcome;
  }
  grpc::Status Apply(grpc::ServerContext*, const v1::ApplyRequest* request, v1::ApplyReply* reply) override {
    applied = *request;
    *reply = apply;
    return outcome;
  }
  grpc::Status AbortMove(grpc::ServerContext*, const v1::AbortMoveRequest*, v1::ApplyReply* reply) override {
    ++aborts;
    *reply = apply;
    return outcome;
  }
  grpc::Status GiveUp(grpc::ServerContext* context, const v1::GiveUpRequest* request,
                      v1::GiveUpReply* reply) override {
    give_ups.push_back(*request);
    time_to_decide = context->deadline() - std::chrono::system_clock::now();
    *reply = given_up;
    return request->apply() ? decision : outcome;
  }
  grpc::Status TakeOver(grpc::ServerContext*, const v1::TakeOverRequest* request,
                        v1::GiveUpReply* reply) override {
    take_overs.push_back(*request);
    *reply = given_up;
    return request->apply() ? decision : outcome;
  }
  grpc::Status Hints(grpc::ServerContext*, const v1::HintsRequest*, v1::HintsReply* reply) override {
    *reply = hints;
    return grpc::Status::OK;
  }
  grpc::Status Work(const grpc::ServerContext& context) {
    time_to_work = context.deadline() - std::chrono::system_clock::now();
    return work;
  }
  grpc::Status Repair(grpc::ServerContext* context, const v1::RepairRequest* request,
                      v1::RepairReply*) override {
    return request->wait() ? Work(*context) : grpc::Status::OK;
  }
  grpc::Status Digests(grpc::ServerContext* context, const v1::DigestsRequest*, v1::DigestsReply*) override {
    return Work(*context);
  }
  grpc::Status NodeVerify(grpc::ServerContext* context, const v1::NodeVerifyRequest*,
                          v1::NodeVerifyReply* reply) override {
    *reply = verified;
    return Work(*context);
  }
  grpc::Status Moves(grpc::ServerContext*, const v1::MovesRequest*, v1::MovesReply* reply) override {
    const auto place = std::min(static_cast<size_t>(looks++), moves.size() - 1);
    *reply = moves.at(place);
    return grpc::Status::OK;
  }
  grpc::Status ControlMoves(grpc::ServerContext*, const v1::ControlMovesRequest* request,
                            v1::ControlMovesReply*) override {
    controls.push_back(*request);
    return grpc::Status::OK;
  }

  std::unique_ptr<grpc::Server> server_;
  std::string address_;
};

}  // namespace sdk_v1
}  // namespace gyre
