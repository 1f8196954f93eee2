// Which errors count against a node, and when.
#include "client/sdk/transport/failover/call_faults.h"

#include <algorithm>

#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

bool IsNodeFault(const AttemptResult& result) {
  const absl::Status& status = result.status;
  if (result.fate == Fate::kNotSent || result.refusal) return false;
  if (absl::IsDeadlineExceeded(status)) return true;
  if (result.fate == Fate::kLost) return false;
  if (absl::IsUnknown(status))
    return AcknowledgementsOf(status) && ReasonOf(status) != Reason::kReplicaExhausted;
  return absl::IsUnavailable(status) || ReasonOf(status) == Reason::kDiskFull;
}

void CallFaults::Add(PeerId node, bool is_excused) {
  if (faults_.size() < kNodesMax && std::ranges::count(faults_, node, &Fault::node) == 0)
    faults_.push_back({node, is_excused});
}

void CallFaults::Served(PeerId node, Access access, TimePoint now, NodeHealth& health) const {
  for (const Fault& fault : faults_) {
    if (fault.node != node && !fault.is_excused)
      health.Eject(fault.node, access, NodeHealth::Evidence::kServedElsewhere, now);
  }
}

void CallFaults::Failed(Access access, TimePoint now, NodeHealth& health) const {
  if (std::ranges::count(faults_, false, &Fault::is_excused) != 1) return;
  const PeerId node = std::ranges::find(faults_, false, &Fault::is_excused)->node;
  health.Eject(node, access, NodeHealth::Evidence::kFailedAlone, now);
}

}  // namespace sdk_v1
}  // namespace gyre
