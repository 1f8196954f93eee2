// Channels to one node, and one call on them. Internal to the SDK: includes gRPC.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <grpcpp/grpcpp.h>
#include <memory>

#include "client/sdk/transport/node_error.h"
#include "gyre/admin.h"
#include "proto/admin.grpc.pb.h"
#include "proto/kv.grpc.pb.h"

namespace gyre {
inline namespace sdk_v1 {

inline absl::Status StatusOf(const grpc::Status& status) {
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
}

KeyspaceInfo KeyspaceOf(const v1::Keyspace& wire);

struct AdminClient::Stubs {
  std::shared_ptr<grpc::Channel> channel;  // which was connected
  std::unique_ptr<v1::Kv::Stub> kv;
  std::unique_ptr<v1::Admin::Stub> admin;
  std::chrono::system_clock::time_point deadline;
  v1::TopologyReply reached = {};  // what the node said first
  std::string endpoint = {};

  // One call: `method` of the admin stub.
  template <typename Request, typename Reply>
  absl::StatusOr<Reply> Call(grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                                     Reply*),
                             const Request& request) {
    grpc::ClientContext context;
    context.set_deadline(deadline);
    Reply reply;
    const grpc::Status status = (admin.get()->*method)(&context, request, &reply);
    if (status.ok()) return reply;
    // What the node itself says leaves the connection as it is.
    if (status.error_code() == grpc::StatusCode::UNAVAILABLE &&
        channel->GetState(false) != GRPC_CHANNEL_READY) {
      return absl::UnknownError("the connection to the node broke before it answered (" +
                                status.error_message() + "); what was asked may have been done");
    }
    return ErrorOfUnaryCall(status, context);
  }
};

// One call on the node that AdminClient::Reach has found, or why it has found none.
auto CallReached(const auto& stubs, auto method, const auto& request)
    -> decltype((*stubs)->Call(method, request)) {
  if (!stubs.ok()) return stubs.status();
  return (*stubs)->Call(method, request);
}

}  // namespace sdk_v1
}  // namespace gyre
