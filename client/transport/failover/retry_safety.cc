// The table of safe retries.
#include "client/transport/failover/retry_safety.h"

namespace gyre {
inline namespace sdk_v1 {

bool IsConditionalWrite(const Request& request) {
  if (const auto* const put = std::get_if<PutRequest>(&request))
    return put->if_version || put->not_after_ms != 0 || put->if_absent || put->delta;
  const auto* const del = std::get_if<DeleteRequest>(&request);
  return del != nullptr && (del->if_version || del->not_after_ms != 0);
}

RetrySafety RetrySafetyOf(const Request& request, const WriteConditions& conditions) {
  using enum RetrySafety;
  if (!IsWriteRequest(request)) return kSafe;
  if (conditions.keyspace == KeyspaceKind::kLinearizable || IsConditionalWrite(request)) return kSafe;
  const bool keeps_siblings = conditions.keyspace == KeyspaceKind::kSiblings;
  if (const auto* const del = std::get_if<DeleteRequest>(&request))
    return keeps_siblings && del->context ? kSafe : kUnsafe;
  if (keeps_siblings) return std::get<PutRequest>(request).context ? kSafe : kMayLeaveSibling;
  return conditions.cluster_ms != 0 ? kAfterLimit : kUnprotected;
}

}  // namespace sdk_v1
}  // namespace gyre
