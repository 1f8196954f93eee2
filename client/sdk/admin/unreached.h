// Marks the errors of AdminClient calls that were never sent, because no node accepted the first request.
#pragma once

#include <absl/status/status.h>

namespace gyre {
inline namespace sdk_v1 {

inline constexpr char kUnreachedPayload[] = "gyre/unreached";

inline absl::Status AsUnreached(absl::Status error) {
  error.SetPayload(kUnreachedPayload, absl::Cord());
  return error;
}

inline bool IsUnreached(const absl::Status& error) { return error.GetPayload(kUnreachedPayload).has_value(); }

}  // namespace sdk_v1
}  // namespace gyre
