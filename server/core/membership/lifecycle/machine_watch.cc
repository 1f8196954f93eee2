// Follows the layouts, and what the members say of their machines.
#include "server/core/membership/lifecycle/machine_watch.h"

#include <utility>

#include "server/core/layout/shared_machines.h"

namespace gyre {

const std::shared_ptr<const SharedMachines>& MachineWatch::Update() {
  const std::tuple state = {known_.view()->digest, known_.moves.moving(), known_.book.machine_changes()};
  if (std::exchange(seen_, state) != state)
    machines_ = SharedMachinesOf(known_.layouts(), MachineLabelsOf(known_.book.nodes()));
  return machines_;
}

void MachineWatch::Round(MembershipOutbox& out) {
  // A node that has just started may know the machines of only some members.
  if (!known_.view() || !known_.HasRunFor(Seconds(2))) return;
  const bool colocated = machines_ != nullptr && machines_->colocation;
  if (std::exchange(warned_, colocated) || !colocated) return;
  out.warnings.push_back("The loss of one machine can lose acknowledged writes, because " +
                         machines_->colocation->problem +
                         ". To see how to correct that: gyre cluster status");
}

}  // namespace gyre
