// Finds replicas that share a machine, and zones that would separate them.
#include "server/core/layout/colocation.h"

#include <algorithm>
#include <set>
#include <utility>

#include "ring/shell_word.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

constexpr size_t kZoneOptionsBytes = 400;  // An error is cut off after 1,024 bytes.

class ColocationSearch {
 public:
  ColocationSearch(const View& view, const MachineLabels& labels)
      : view_(view), members_(view.ring.members()), labels_(labels) {
    std::map<std::string_view, size_t> first_on;
    for (size_t i = 0; i < members_.size(); ++i) {
      const auto label = labels.find(members_[i].id);
      const size_t machine =
          label == labels.end() ? i : first_on.try_emplace(label->second.name, i).first->second;
      if (machine == i) ++machines_;
      machine_of_.push_back(machine);
      regions_[members_[i].region].machines[machine].push_back(i);
    }
  }

  std::optional<Colocation> Run() {
    if (machines_ == 1 || machines_ == members_.size()) return std::nullopt;
    std::set<Copies> seen;
    for (const KeyspaceSpec& keyspace : view_.layout.keyspaces) {
      if (!seen.insert(keyspace.copies()).second) continue;
      for (const ReplicaRange& range : view_.ReplicationOf(keyspace).Ranges()) Look(keyspace, range.members);
    }
    if (nodes_.empty()) return std::nullopt;
    Colocation found = {.problem = problem_, .nodes = {nodes_.begin(), nodes_.end()}};
    found.declared = std::ranges::any_of(nodes_, [&](NodeId node) { return labels_.at(node).declared; });
    for (const auto& [name, region] : regions_) {
      if (region.zones_needed > 0) ProposeZones(region, found.zones);
    }
    return found;
  }

 private:
  struct RegionMachines {
    std::map<size_t, std::vector<size_t>> machines;  // The members on each.
    size_t zones_needed = 0;                         // 0: its replicas are apart.
  };

  void Look(const KeyspaceSpec& keyspace, const std::vector<MemberIndex>& holders) {
    for (const MemberIndex a : holders) {
      for (const MemberIndex b : holders) {
        if (a < b && machine_of_[a] == machine_of_[b]) Judge(keyspace, holders, members_[a], members_[b]);
      }
    }
  }

  void Judge(const KeyspaceSpec& keyspace, const std::vector<MemberIndex>& holders, const Member& a,
             const Member& b) {
    if (a.region == b.region) {
      RegionMachines& region = regions_.at(a.region);
      const auto copies = static_cast<size_t>(std::ranges::count_if(
          holders, [&](MemberIndex each) { return members_[each].region == a.region; }));
      if (region.machines.size() < copies) return;
      region.zones_needed = std::max(region.zones_needed, copies);
    } else if (machines_ < holders.size()) {
      return;
    }
    nodes_.insert({a.id, b.id});
    if (!problem_.empty()) return;
    problem_ = "keyspace '" + keyspace.name +
               "' has two replicas of a key on one machine: " + NodeNames({a.id, b.id}) + " both run on " +
               labels_.at(a.id).name;
    if (a.region != b.region) problem_ += ", but in different regions, so one must move to another machine";
  }

  // Replicas are apart if each machine lies in one zone, and there is a zone for each replica. The existing
  // zones may be racks, so they stay if there are enough. Otherwise each machine becomes a zone.
  void ProposeZones(const RegionMachines& region, std::map<NodeId, std::string>& changes) const {
    std::set<std::string> existing;
    for (const auto& [machine, nodes] : region.machines) existing.insert(CommonestZone(nodes));
    for (const auto& [machine, nodes] : region.machines) {
      const std::string zone =
          existing.size() >= region.zones_needed ? CommonestZone(nodes) : ZoneNamedAfter(machine);
      for (const size_t node : nodes) {
        if (members_[node].zone != zone) changes[members_[node].id] = zone;
      }
    }
  }

  // Empty only if none of them has a zone.
  std::string CommonestZone(const std::vector<size_t>& nodes) const {
    std::map<std::string, int> counts;
    for (const size_t node : nodes) counts[members_[node].zone] += members_[node].zone.empty() ? 0 : 1;
    return std::ranges::max_element(counts, {}, [](const auto& each) { return each.second; })->first;
  }

  std::string ZoneNamedAfter(size_t machine) const {
    const auto label = labels_.find(members_[machine].id);
    const bool fits = label != labels_.end() && !label->second.changes_at_boot() &&
                      label->second.name.size() <= kZoneBytesMax;
    return fits ? label->second.name : "machine-" + ToString(members_[machine].id).substr(8);
  }

  const View& view_;
  const std::span<const Member> members_;
  const MachineLabels& labels_;
  std::vector<size_t> machine_of_;  // For each member, the index of the first member on its machine.
  size_t machines_ = 0;
  std::map<std::string, RegionMachines> regions_;
  std::set<NodeId> nodes_;
  std::string problem_;
};

// A cluster that has the fault already may change in every way but grow. Any cluster may get rid of members
// that are down, because two replicas on one machine are better than a missing one.
bool IsRepair(const View& base, const MemberChanges& changes, const ClusterStatistics& statistics) {
  if (!changes.add.empty() || !changes.weight.empty() || !changes.tokens.empty()) return false;
  if (FindColocation(base, MachineLabelsOf(statistics))) return true;
  std::vector<NodeId> leavers = changes.remove;
  for (const MemberChanges::Replacement& each : changes.replace) leavers.push_back(each.old);
  return std::ranges::any_of(leavers, [&](NodeId node) { return !IsUp(statistics, node); });
}

}  // namespace

std::string Colocation::ZoneOptions(size_t bytes_max) const {
  std::string options;
  size_t left = zones.size();
  for (const auto& [node, zone] : zones) {
    if (options.size() >= bytes_max) return options + ", and so on for " + std::to_string(left) + " more";
    options += (options.empty() ? "--zone " : " --zone ") + ToString(node) + "=" + AsShellWord(zone);
    --left;
  }
  return options;
}

std::optional<Colocation> FindColocation(const View& view, const MachineLabels& labels) {
  return ColocationSearch(view, labels).Run();
}

absl::Status CheckMachines(const View& base, const View& next, const ClusterStatistics& statistics,
                           Plan& plan) {
  const std::optional<Colocation> found = FindColocation(next, MachineLabelsOf(statistics));
  if (!found) return absl::OkStatus();
  std::string text = "after this plan, " + found->problem;
  FailureReason reason = FailureReason::kUntold;
  if (!found->zones.empty()) {
    const MemberChanges& changes = plan.changes;
    // With regions, a plan that changes copies cannot change zones as well.
    const bool together = !changes.add.empty() || base.layout.keyspaces == next.layout.keyspaces;
    if (together) reason = FailureReason::kNeedsZones;
    text += ". Keep each machine within one zone, and have a zone for each replica ";
    text += "(gyre cluster plan sets zones): ";
    text += together ? "plan again with " : "first apply a plan with ";
    text += found->ZoneOptions(kZoneOptionsBytes);
  }
  if (found->declared && !IsRepair(base, plan.changes, statistics))
    return WithFailureReason(absl::FailedPreconditionError("nothing was changed, because " + text), reason);
  plan.warnings.push_back(std::move(text));
  return absl::OkStatus();
}

}  // namespace gyre
