// Tries out a layout, and says which settings would separate its replicas.
#include "server/core/membership/base/machine_gate.h"

#include <algorithm>
#include <set>

#include "server/core/layout/colocation.h"

namespace gyre {
namespace {

// Saves most clusters the choice of tokens.
bool MayBeRefused(const MachineLabels& labels) {
  std::set<std::string_view> names;
  for (const auto& [node, label] : labels) names.insert(label.name);
  return names.size() < labels.size() &&
         std::ranges::any_of(labels, [](const auto& each) { return each.second.declared; });
}

// A layout that cannot be made is left to those who propose it.
std::optional<Colocation> DeclaredColocation(absl::StatusOr<Layout> layout, const MachineLabels& labels) {
  if (!layout.ok()) return std::nullopt;
  const auto view = MakeView(*std::move(layout));
  std::optional<Colocation> found = view.ok() ? FindColocation(**view, labels) : std::nullopt;
  if (found && !found->declared) found.reset();
  return found;
}

}  // namespace

void MachineGate::ForgetIfChanged(uint64_t base_digest, const Known& known) {
  decltype(processes_) processes;
  for (const auto& [id, info] : known) processes.emplace_back(id, info.generation, info.machine);
  if (base_digest != base_digest_ || processes != processes_) obstacles_.clear();
  base_digest_ = base_digest;
  processes_ = std::move(processes);
}

const std::string& MachineGate::ObstacleToForming(const Known& known) {
  ForgetIfChanged(0, known);
  const auto [entry, is_new] = obstacles_.try_emplace(NodeId{});
  std::string& obstacle = entry->second;
  const MachineLabels labels = MachineLabelsOf(known);
  if (!is_new || !MayBeRefused(labels)) return obstacle;
  std::vector<FirstMember> members;
  for (const auto& [id, info] : known)
    members.push_back({.id = id, .zone = info.zone, .weight = info.weight});
  const std::optional<Colocation> found = DeclaredColocation(FirstLayout(std::move(members)), labels);
  if (!found) return obstacle;
  obstacle = "No cluster is formed, because with these zones " + found->problem + ". Set";
  for (const auto& [node, zone] : found->zones)
    obstacle += " node.zone = \"" + zone + "\" at " + known.at(node).peer_address + ",";
  obstacle += " and restart those nodes.";
  return obstacle;
}

bool MachineGate::MayJoin(const View& base, const MemberChanges& changes, const Known& known) {
  ForgetIfChanged(base.digest, known);
  const NodeId newcomer = changes.add.front().node;
  const auto [entry, is_new] = obstacles_.try_emplace(newcomer);
  if (!is_new) return entry->second.empty();
  const MachineLabels labels = MachineLabelsOf(known);
  if (!MayBeRefused(labels)) return true;
  const std::optional<Colocation> found = DeclaredColocation(WithMembers(base.layout, changes), labels);
  if (!found) return true;
  entry->second = "cluster.auto_join does not add " + NodeName(newcomer) + ", because then " +
                  found->problem + ". To see the zones to set: gyre cluster plan --add " + ToString(newcomer);
  warnings_.push_back(entry->second);
  return false;
}

}  // namespace gyre
