// Finds replicas that share a machine, and the plan that would separate them.
#include "server/core/layout/colocation.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "ring/shell_word.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

constexpr size_t kPlanOptionsBytes = 400;  // An error is cut off after 1,024 bytes.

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

  std::optional<Colocation> Run(std::span<const KeyspaceSpec> keyspaces) {
    if (machines_ == 1 || machines_ == members_.size()) return std::nullopt;
    std::map<std::tuple<Copies, ReplicaCount::How, int64_t, bool>, bool> lacks_machines;
    for (const KeyspaceSpec& keyspace : keyspaces) {
      const auto [entry, is_new] = lacks_machines.try_emplace(
          {keyspace.copies(), keyspace.w.how, keyspace.w.count, keyspace.linearizable()});
      if (is_new) entry->second = Look(keyspace);
      if (!entry->second) continue;
      found_.lacks_machines = true;
      found_.keyspace_n[keyspace.name] = machines_;
    }
    if (nodes_.empty()) return std::nullopt;
    found_.nodes = {nodes_.begin(), nodes_.end()};
    if (found_.lacks_machines && !view_.layout.regions.empty()) {
      found_.keyspace_n.clear();  // Which region should give up copies is the operator's choice.
      return found_;
    }
    for (const auto& [name, region] : regions_) {
      if (region.zones_needed > 0) ProposeZones(region, found_.zones);
    }
    return found_;
  }

  bool has_one_machine() const { return machines_ == 1; }

  // Of the pairs of replicas of a key, the fraction that shares a machine, in the worst keyspace.
  double SharedFraction() const {
    double worst = 0;
    std::set<Copies> seen;
    for (const KeyspaceSpec& keyspace : view_.layout.keyspaces) {
      const Replication replication = view_.ReplicationOf(keyspace);
      if (!seen.insert(keyspace.copies()).second || replication.copies() < 2) continue;
      Positions shared = 0;
      for (const ReplicaRange& range : replication.Ranges()) {
        for (const MemberIndex holder : range.members)
          shared += range.width() * (OnMachineOf(holder, range.members).size() - 1);
      }
      const Positions pairs = kAllPositions * replication.copies() * (replication.copies() - 1);
      worst = std::max(worst, static_cast<double>(shared) / static_cast<double>(pairs));
    }
    return worst;
  }

 private:
  struct RegionMachines {
    std::map<size_t, std::vector<size_t>> machines;  // The members on each.
    size_t zones_needed = 0;                         // 0: its replicas are apart.
  };

  std::vector<NodeId> OnMachineOf(MemberIndex member, const std::vector<MemberIndex>& holders) const {
    std::vector<NodeId> nodes;
    for (const MemberIndex each : holders) {
      if (machine_of_[each] == machine_of_[member]) nodes.push_back(members_[each].id);
    }
    return nodes;
  }

  // Returns true if the keyspace has too many replicas for the machines, whatever the zones are.
  bool Look(const KeyspaceSpec& keyspace) {
    const Replication replication = view_.ReplicationOf(keyspace);
    bool lacks_machines = false;
    for (const Replication& group : replication.Groups()) lacks_machines |= LookAtQuorums(keyspace, group);
    for (const ReplicaRange& range : replication.Ranges()) LookAtPairs(keyspace, range.members);
    return lacks_machines;
  }

  bool LookAtQuorums(const KeyspaceSpec& keyspace, const Replication& group) {
    using enum Replication::Need;
    const size_t quorum = group.QuorumSize(keyspace.linearizable() ? kMajority : kWrite);
    if (quorum < 2) return false;
    bool lacks_machines = false;
    for (const ReplicaRange& range : group.Ranges()) {
      for (const MemberIndex holder : range.members) {
        const std::vector<NodeId> together = OnMachineOf(holder, range.members);
        if (together.size() < quorum) continue;
        Note(keyspace, together, "can acknowledge a write that is only on one machine");
        RegionMachines& region = regions_.at(members_[holder].region);
        const size_t copies = group.CopiesIn(members_[holder].region);
        if (copies <= region.machines.size()) continue;  // LookAtPairs deals with it.
        region.zones_needed = std::max(region.zones_needed, region.machines.size());
        // The ring takes each zone once, and may then take all further replicas from one.
        lacks_machines |= copies - region.machines.size() + 1 >= quorum;
      }
    }
    return lacks_machines;
  }

  void LookAtPairs(const KeyspaceSpec& keyspace, const std::vector<MemberIndex>& holders) {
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
    const bool is_first = nodes_.empty();
    Note(keyspace, {a.id, b.id}, "has two replicas of a key on one machine");
    if (is_first && a.region != b.region)
      found_.problem += ", but in different regions, so one must move to another machine";
  }

  void Note(const KeyspaceSpec& keyspace, const std::vector<NodeId>& together, const char* fault) {
    if (nodes_.empty()) {
      found_.problem = "keyspace '" + keyspace.name + "' " + fault + ": " + NodeNames(together) +
                       (together.size() == 2 ? " both" : " all") + " run on " +
                       labels_.at(together.front()).name;
    }
    nodes_.insert(together.begin(), together.end());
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
  Colocation found_;
};

// Any cluster may get rid of members that are down, because two replicas on one machine are better than a
// missing one. A cluster that has the fault already may change in every way but grow.
bool IsRepair(const View& base, const View& next, const MemberChanges& changes,
              const ClusterStatistics& statistics) {
  std::vector<NodeId> leavers = changes.remove;
  for (const MemberChanges::Replacement& each : changes.replace) leavers.push_back(each.old);
  if (std::ranges::any_of(leavers, [&](NodeId node) { return !IsUp(statistics, node); })) return true;
  const MachineLabels labels = MachineLabelsOf(statistics);
  const bool grows = !changes.add.empty() || !changes.weight.empty() || !changes.tokens.empty();
  return (!grows && FindColocation(base, labels)) || ImprovesPlacement(base, next, labels);
}

}  // namespace

std::string Colocation::PlanOptions(size_t bytes_max) const {
  std::vector<std::string> all;
  all.reserve(keyspace_n.size() + zones.size());
  for (const auto& [keyspace, n] : keyspace_n)
    all.push_back("--keyspace-n " + keyspace + "=" + std::to_string(n));
  for (const auto& [node, zone] : zones) all.push_back("--zone " + ToString(node) + "=" + AsShellWord(zone));
  std::string options;
  size_t left = all.size();
  for (const std::string& option : all) {
    if (options.size() >= bytes_max) return options + ", and so on for " + std::to_string(left) + " more";
    options += (options.empty() ? "" : " ") + option;
    --left;
  }
  return options;
}

bool MayColocate(const MachineLabels& labels, size_t nodes) {
  std::set<std::string_view> names;
  for (const auto& [node, label] : labels) names.insert(label.name);
  return names.size() < labels.size() && (names.size() > 1 || labels.size() < nodes);
}

std::optional<Colocation> FindColocation(const View& view, const MachineLabels& labels) {
  return ColocationSearch(view, labels).Run(view.layout.keyspaces);
}

bool ImprovesPlacement(const View& base, const View& next, const MachineLabels& labels) {
  const ColocationSearch before(base, labels);
  const double fraction = before.SharedFraction();
  return (before.has_one_machine() && fraction == 1) ||
         ColocationSearch(next, labels).SharedFraction() < fraction;
}

absl::Status CheckMachines(const View& base, const View& next, const ClusterStatistics& statistics,
                           Plan& plan) {
  const std::optional<Colocation> found = FindColocation(next, MachineLabelsOf(statistics));
  if (!found) return absl::OkStatus();
  std::string text = "after this plan, " + found->problem;
  FailureReason reason = FailureReason::kUntold;
  if (const std::string options = found->PlanOptions(kPlanOptionsBytes); !options.empty()) {
    // With regions, a plan that changes copies cannot change zones as well.
    const bool together = !plan.changes.add.empty() || base.layout.keyspaces == next.layout.keyspaces;
    if (together) reason = FailureReason::kNeedsZones;
    if (found->lacks_machines) {
      text += ". Use a machine for each replica, or else keep fewer replicas: plan again with ";
    } else {
      text += ". Keep each machine within one zone, and have a zone for each replica ";
      text += "(gyre cluster plan sets zones): ";
      text += together ? "plan again with " : "first apply a plan with ";
    }
    text += options;
  } else if (found->lacks_machines) {
    text += ". Use a machine for each replica in that region, or keep fewer replicas there";
  }
  if (!IsRepair(base, next, plan.changes, statistics))
    return WithFailureReason(absl::FailedPreconditionError("nothing was changed, because " + text), reason);
  plan.warnings.push_back(std::move(text));
  return absl::OkStatus();
}

absl::Status CheckMachines(const View& base, const KeyspaceSpec& keyspace, const MachineLabels& labels) {
  const std::optional<Colocation> found = ColocationSearch(base, labels).Run({&keyspace, 1});
  if (!found || FindColocation(base, labels)) return absl::OkStatus();
  const std::string advice = found->lacks_machines || found->zones.empty()
                                 ? "Give the keyspace fewer replicas, or add machines"
                                 : "First separate the machines by zones: gyre cluster plan " +
                                       found->PlanOptions(kPlanOptionsBytes);
  return absl::FailedPreconditionError("nothing was changed, because with these settings " + found->problem +
                                       ". " + advice);
}

}  // namespace gyre
