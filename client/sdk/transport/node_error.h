// Attaches to a node's error the Reason that came with it. Internal to the SDK: includes gRPC.
#pragma once

#include <absl/status/status.h>
#include <grpcpp/grpcpp.h>
#include <string>

#include "gyre/connection.h"
#include "proto/kv.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// A reason of a later release is left out.
inline absl::Status WithWireReason(const absl::Status& error, v1::Reason sent) {
  if (!v1::Reason_IsValid(sent)) return error;
  return WithReason(error, static_cast<Reason>(sent));
}

// For a unary call that has ended with an error.
inline absl::Status ErrorOfUnaryCall(const grpc::Status& status, const grpc::ClientContext& context) {
  absl::Status error(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
  const auto& trailers = context.GetServerTrailingMetadata();
  const auto name = trailers.find("gyre-reason");
  v1::Reason sent = v1::REASON_UNTOLD;
  if (name != trailers.end() &&
      !v1::Reason_Parse(std::string(name->second.data(), name->second.size()), &sent))
    return error;
  return WithWireReason(error, sent);
}

}  // namespace sdk_v1
}  // namespace gyre
