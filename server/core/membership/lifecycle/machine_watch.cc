// Follows the layouts, and what the members say of their machines.
#include "server/core/membership/lifecycle/machine_watch.h"

#include <utility>

#include "server/core/layout/shared_machines.h"

namespace gyre {

void MachineWatch::Update() {
  if (!known_.view()) return;
  const std::tuple state = {known_.view()->digest, known_.moves.moving(), known_.book.machine_changes()};
  if (std::exchange(seen_, state) == state) return;
  known_.moves.SetMachines(SharedMachinesOf(known_.layouts(), MachineLabelsOf(known_.book.nodes())));
}

void MachineWatch::Round(MembershipOutbox& out) {
  // A node that has just started may know the machines of only some members.
  if (!known_.view() || !known_.HasRunFor(Seconds(2))) return;
  const SharedMachines* const machines = known_.layouts().machines.get();
  const bool colocated = machines != nullptr && machines->colocation;
  if (std::exchange(warned_, colocated) || !colocated) return;
  out.warnings.push_back("The loss of one machine can lose acknowledged writes, because " +
                         machines->colocation->problem + ". To see the zones to set: gyre cluster status");
}

}  // namespace gyre
