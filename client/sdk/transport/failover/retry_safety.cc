// The table of safe retries.
#include "client/sdk/transport/failover/retry_safety.h"

#include <algorithm>

namespace gyre {
inline namespace sdk_v1 {

namespace {

bool IsMajority(const Replicas& w, int n) {
  if (w.kind() == Replicas::Kind::kQuorum || w.kind() == Replicas::Kind::kAll) return true;
  return n != 0 && std::max<int64_t>(w.count(), 1) > n / 2;
}

}  // namespace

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
  const auto* const put = std::get_if<PutRequest>(&request);
  const auto* const del = std::get_if<DeleteRequest>(&request);
  if (conditions.keyspace == KeyspaceKind::kSiblings && del != nullptr && del->context) return kSafe;
  if (conditions.cluster_ms == 0) return put != nullptr ? kUnprotected : kUnsafe;
  if (!conditions.orders_writes) return put != nullptr ? kAfterLimit : kUnsafe;
  if (conditions.local_quorums) return kAfterLimit;  // Other regions would not object to a lower timestamp.
  return IsMajority((put != nullptr ? put->w : del->w).value_or(conditions.w), conditions.n) ? kAboveLimit
                                                                                             : kAfterLimit;
}

}  // namespace sdk_v1
}  // namespace gyre
