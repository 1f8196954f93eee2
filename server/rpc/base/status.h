// Between absl's and gRPC's statuses: the codes are the same.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

#include "proto/kv.grpc.pb.h"
#include "proto/support/text/utf8.h"
#include "storage/format/failure_reason.h"

namespace gyre {

// A message that quotes what a client sent is as long as the client likes, but it travels in HTTP/2 trailers,
// of which 8 KiB are the usual limit after escaping: a longer one would replace the status by another. Cut
// between characters.
inline std::string BoundedMessage(std::string_view message) {
  constexpr size_t kBytesMax = 1024;
  if (message.size() <= kBytesMax) return std::string(message);
  return std::string(Utf8Prefix(message, kBytesMax)) + "...";
}

inline grpc::Status ToGrpc(const absl::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()),
          BoundedMessage({status.message().data(), status.message().size()})};
}

// Sends the status's reason, if it has one, as trailing metadata. Call it before the call is finished.
inline void AddReasonTrailer(grpc::CallbackServerContext& context, const absl::Status& status) {
  if (const FailureReason reason = FailureReasonOf(status); reason != FailureReason::kUntold)
    context.AddTrailingMetadata("gyre-reason", v1::Reason_Name(static_cast<v1::Reason>(reason)));
}

inline absl::Status NotFormed() {
  return absl::UnavailableError(
      "this node has not joined a cluster yet: it is still looking for the other nodes");
}

// What is left of a unary call's deadline: at least 1, or 0 if it has none.
inline int64_t MillisLeft(std::chrono::system_clock::time_point deadline,
                          std::chrono::system_clock::time_point now = std::chrono::system_clock::now()) {
  if (deadline == std::chrono::system_clock::time_point::max()) return 0;
  return std::max<int64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(deadline - now).count(), 1);
}

// Ends a unary call with a status.
inline grpc::ServerUnaryReactor* Finished(grpc::CallbackServerContext* context, const absl::Status& status) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  reactor->Finish(ToGrpc(status));
  return reactor;
}

}  // namespace gyre
