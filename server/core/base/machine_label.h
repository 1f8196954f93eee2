// What a node says of the machine that it runs on. Nodes with equal names fail together.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "ring/token.h"

namespace gyre {

struct MachineLabel {
  static constexpr std::string_view kBootPrefix = "boot:";  // node.machine cannot contain a colon.

  // The setting node.machine, or kBootPrefix and a hash of the kernel's boot id. A node without a name counts
  // as a machine of its own.
  std::string name = {};

  bool changes_at_boot() const { return name.starts_with(kBootPrefix); }
  bool operator==(const MachineLabel&) const = default;
};

using MachineLabels = std::map<NodeId, MachineLabel>;

// `nodes` maps ids to anything with a field `machine`.
MachineLabels MachineLabelsOf(const auto& nodes) {
  MachineLabels labels;
  for (const auto& [id, node] : nodes) {
    if (!node.machine.name.empty()) labels.emplace(id, node.machine);
  }
  return labels;
}

}  // namespace gyre
