// Groups the members by their machines.
#include "server/core/layout/shared_machines.h"

#include <set>

namespace gyre {

std::shared_ptr<const SharedMachines> SharedMachinesOf(const Layouts& layouts, const MachineLabels& labels) {
  std::set<NodeId> members;
  for (const View* const view : {layouts.view.get(), layouts.other.get()}) {
    if (view == nullptr) continue;
    for (const Member& member : view->layout.members) members.insert(member.id);
  }
  std::map<std::string_view, std::vector<NodeId>> by_machine;
  for (const auto& [node, label] : labels) {
    if (members.contains(node)) by_machine[label.name].push_back(node);
  }
  auto shared = std::make_shared<SharedMachines>();
  for (const auto& [name, nodes] : by_machine) {
    if (nodes.size() == 1 || nodes.size() == members.size()) continue;
    for (const NodeId node : nodes) shared->machine_of[node] = nodes.front();
  }
  if (shared->machine_of.empty()) return nullptr;
  shared->colocation = FindColocation(*layouts.view, labels);
  return shared;
}

bool SharesMachine(const Layouts& layouts, const ReplicaSet& set, int slot, NodeId fallback) {
  if (layouts.machines == nullptr) return false;
  const auto& machine_of = layouts.machines->machine_of;
  const auto own = machine_of.find(fallback);
  if (own == machine_of.end()) return false;
  for (int other = 0; other < set.size(); ++other) {
    if (other == slot) continue;
    for (const NodeId node : {set[other], set.primary(other)}) {
      const auto theirs = machine_of.find(node);
      if (theirs != machine_of.end() && theirs->second == own->second) return true;
    }
  }
  return false;
}

}  // namespace gyre
