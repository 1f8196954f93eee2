// The operators' calls for stops that take turns.
#include <algorithm>

#include "client/sdk/admin/admin_stubs.h"

namespace gyre {
inline namespace sdk_v1 {

absl::Status AdminClient::ClaimStop(const StopClaimOptions& claim) {
  const auto stubs = Reach();
  if (!stubs.ok()) return stubs.status();
  v1::ClaimStopRequest request;
  request.set_node(claim.node);
  request.set_holder(claim.holder);
  request.set_lasts_ms(static_cast<uint64_t>(claim.lasts.count()));
  for (const std::string& keyspace : claim.except) request.add_except_keyspaces(keyspace);
  request.set_replaces(claim.replaces);
  // The node waits two seconds for a silent member.
  (*stubs)->deadline =
      std::max((*stubs)->deadline, std::chrono::system_clock::now() + std::chrono::seconds(4));
  return (*stubs)->Call(&v1::Admin::Stub::ClaimStop, request).status();
}

absl::Status AdminClient::ReleaseStop(const std::string& node, const std::string& holder) {
  v1::ReleaseStopRequest request;
  request.set_node(node);
  request.set_holder(holder);
  return CallReached(Reach(), &v1::Admin::Stub::ReleaseStop, request).status();
}

}  // namespace sdk_v1
}  // namespace gyre
