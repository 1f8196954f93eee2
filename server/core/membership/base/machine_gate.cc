// Tries out a layout, and says which settings would separate its replicas.
#include "server/core/membership/base/machine_gate.h"

#include "server/core/layout/colocation.h"

namespace gyre {
namespace {

// A layout that cannot be made is left to those who propose it.
std::shared_ptr<const View> ViewOrNull(absl::StatusOr<Layout> layout) {
  return layout.ok() ? MakeView(*std::move(layout)).value_or(nullptr) : nullptr;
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
  if (!is_new || !MayColocate(labels, known.size())) return obstacle;  // That saves the choice of tokens.
  std::vector<FirstMember> members;
  for (const auto& [id, info] : known)
    members.push_back({.id = id, .zone = info.zone, .weight = info.weight});
  const std::shared_ptr<const View> first = ViewOrNull(FirstLayout(std::move(members)));
  const std::optional<Colocation> found = first ? FindColocation(*first, labels) : std::nullopt;
  if (!found) return obstacle;
  if (found->lacks_machines) {
    obstacle =
        "No cluster is formed, because " + found->problem +
        ". Run nodes on a third machine. Or form the cluster with one node on each of the two machines and "
        "cluster.bootstrap_expect = 2, apply a plan with --keyspace-n default=2, and then add the other "
        "nodes with each machine as a zone. No data is stored yet, so stop the nodes and remove their data "
        "directories first.";
    return obstacle;
  }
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
  if (!MayColocate(labels, known.size())) return true;
  const std::shared_ptr<const View> next = ViewOrNull(WithMembers(base.layout, changes));
  const std::optional<Colocation> found = next ? FindColocation(*next, labels) : std::nullopt;
  if (!found || ImprovesPlacement(base, *next, labels)) return true;
  entry->second = "cluster.auto_join does not add " + NodeName(newcomer) + ", because then " +
                  found->problem + ". To see how to add it: gyre cluster plan --add " + ToString(newcomer);
  warnings_.push_back(entry->second);
  return false;
}

}  // namespace gyre
