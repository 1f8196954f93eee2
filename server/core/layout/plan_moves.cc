// What a change of the layout moves, and what may be lost by it.
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <iterator>
#include <set>
#include <utility>

#include "ring/ownership.h"
#include "ring/ring_diff.h"
#include "server/core/layout/colocation.h"
#include "server/core/layout/losses.h"
#include "server/core/layout/needed.h"
#include "server/core/layout/plan.h"
#include "server/core/layout/plan_regions.h"
#include "server/core/layout/plan_space.h"
#include "server/core/layout/regions.h"
#include "server/core/layout/row_spread.h"

namespace gyre {
namespace {

constexpr size_t kSentencesMax = 16;  // of one kind

std::string Percent(double fraction) {
  char text[32];
  std::snprintf(text, sizeof text, "%.3g %%", 100 * fraction);
  return text;
}

std::string Names(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) text += (text.empty() ? "" : ", ") + ToString(node);
  return text;
}

std::string Many(size_t count, const std::string& what) {
  return std::to_string(count) + " " + what + (count == 1 ? "" : "s");
}

// Of one keyspace: how thick its rows lie on the ring, by what the nodes say of themselves.
class Densities {
 public:
  Densities(const View& view, const KeyspaceSpec& keyspace, const ClusterStatistics& statistics) {
    const std::vector<Share> shares = view.ReplicationOf(keyspace).Shares();
    Positions positions = 0;
    RowTotals all;
    for (size_t i = 0; i < shares.size(); ++i) {
      const auto node = statistics.find(view.ring.members()[i].id);
      if (node == statistics.end() || shares[i].replicated == 0) continue;
      const auto totals = node->second.rows.find(keyspace.id);
      if (totals == node->second.rows.end()) continue;
      of_node_[node->first] = {keyspace.id, totals->second, shares[i].replicated, node->second.partitions};
      positions += shares[i].replicated;
      all.rows += totals->second.rows;
      all.bytes += totals->second.bytes;
    }
    if (positions > 0) of_all_ = {keyspace.id, all, positions, {}};
  }

  // Of one that says nothing: as thick as with the others.
  const RowSpread& Of(NodeId node) const {
    const auto found = of_node_.find(node);
    return found == of_node_.end() ? of_all_ : found->second;
  }
  bool Knows(NodeId node) const { return of_node_.contains(node); }

 private:
  std::map<NodeId, RowSpread> of_node_;
  RowSpread of_all_;
};

// The largest share over the one that its weight asks for within its region.
double Unevenness(const Ring& ring, const std::vector<Share>& shares, Positions Share::* which) {
  double worst = 0;
  for (const std::string& region : ring.regions()) {
    double weights = 0;
    double positions = 0;
    double most = 0;
    for (size_t i = 0; i < shares.size(); ++i) {
      const Member& member = ring.members()[i];
      if (member.region != region) continue;
      weights += member.weight;
      positions += static_cast<double>(shares[i].*which);
      most = std::max(most, static_cast<double>(shares[i].*which) / member.weight);
    }
    if (positions > 0) worst = std::max(worst, most * weights / positions);
  }
  return worst;
}

Balance BalanceOf(const View& view) {
  const KeyspaceSpec* keyspace = view.Keyspace("default");
  if (keyspace == nullptr && !view.layout.keyspaces.empty()) keyspace = &view.layout.keyspaces.front();
  const std::vector<Share> shares =
      keyspace == nullptr ? Replication(view.ring, 1).Shares() : view.ReplicationOf(*keyspace).Shares();
  return {Unevenness(view.ring, shares, &Share::owned), Unevenness(view.ring, shares, &Share::replicated)};
}

class Planning {
 public:
  Planning(const View& base, const View& next, const MemberChanges& changes,
           const ClusterStatistics& statistics)
      : base_(base), next_(next), changes_(changes), statistics_(statistics) {
    for (const NodeId node : changes.remove) leaving_.insert(node);
    for (const auto& replacement : changes.replace) leaving_.insert(replacement.old);
  }

  void Run(Plan& plan) {
    for (size_t i = 0; i < base_.layout.keyspaces.size(); ++i) {
      LookAt(base_.layout.keyspaces[i], next_.layout.keyspaces[i], plan);
    }
    for (const auto& [link, move] : moves_) {
      plan.moves.push_back({.from = link.first,
                            .to = link.second,
                            .ranges = move.ranges,
                            .rows = {.rows = static_cast<uint64_t>(std::llround(move.rows)),
                                     .bytes = static_cast<uint64_t>(std::llround(move.bytes))}});
    }
    for (const NodeId node : leaving_) {
      if (!Up(node) && !GaveUp(node)) plan.leaving_down.push_back(node);
    }
    plan.obstacles = ObstaclesTo(base_, next_, {}, statistics_);
    plan.obstacles_by_force = ObstaclesTo(base_, next_, plan.leaving_down, statistics_);
    plan.before = BalanceOf(base_);
    plan.after = BalanceOf(next_);
    plan.region_losses = WhatEachLossWouldStop(next_);
    plan.warnings = WarningsAboutRegions(base_.layout, next_.layout);
    for (const std::string& risk : WarningsAboutSpace(plan.moves, statistics_)) plan.AddRisk(risk);
    CheckClaimedStops(plan);
    WarnOfNodes(plan);
    WarnOfReplacements(plan);
    for (const KeyspaceSpec& keyspace : next_.layout.keyspaces) {
      WarnOfQuorums(keyspace, plan);
      if (keyspace.regions.empty()) WarnOfReplicas(keyspace, {"", keyspace.n}, plan);
      for (const RegionCopies& copies : keyspace.regions) WarnOfReplicas(keyspace, copies, plan);
    }
  }

 private:
  struct Moved {
    uint64_t ranges = 0;
    double rows = 0;
    double bytes = 0;
  };
  struct Endangered {
    double width = 0;
    double rows = 0;
    size_t needed = 0;
  };

  bool GaveUp(NodeId node) const { return base_.layout.GaveUp(node); }
  bool Up(NodeId node) const { return IsUp(statistics_, node) && !GaveUp(node); }
  bool Readable(NodeId node) const { return Up(node) && !statistics_.at(node).filling; }

  bool HasNoCopies(const std::string& region) const {
    const auto is_there = [&](const KeyspaceSpec& each) {
      return next_.ReplicationOf(each).CopiesIn(region) > 0;
    };
    return !region.empty() && std::ranges::none_of(next_.layout.keyspaces, is_there);
  }

  // Whom a newcomer asks for the rows: whom it replaces, or else the first replica that can be asked.
  NodeId GiverOf(const RingChange& change, NodeId leaver) const {
    if (leaver && Readable(leaver)) return leaver;
    const auto giver = std::ranges::find_if(change.before, [&](NodeId node) { return Readable(node); });
    if (giver != change.before.end()) return *giver;
    return leaver ? leaver : change.before.front();
  }

  void LookAt(const KeyspaceSpec& before, const KeyspaceSpec& after, Plan& plan) {
    const Densities densities(base_, before, statistics_);
    std::map<std::vector<NodeId>, Endangered> endangered;  // by who cannot be read, sorted
    const std::vector<RingChange> changes =
        DiffRings(base_.ReplicationOf(before), next_.ReplicationOf(after));
    for (const RingChange& change : changes) {
      for (const Replacement& replacement : change.replacements) {
        if (!replacement.newcomer) continue;
        const NodeId giver = GiverOf(change, replacement.leaver);
        Moved& moved = moves_[{giver, replacement.newcomer}];
        const RowSpread::Estimate held = densities.Of(giver).In(change);
        ++moved.ranges;
        moved.rows += held.rows;
        moved.bytes += held.bytes;
        if (!densities.Knows(giver)) uncounted_.insert(giver);
      }
      Endanger(before, change, densities, endangered);
    }
    TellLoss(before, endangered, plan);
  }

  void Endanger(const KeyspaceSpec& keyspace, const RingChange& change, const Densities& densities,
                std::map<std::vector<NodeId>, Endangered>& endangered) const {
    std::vector<NodeId> away;
    for (const NodeId node : change.before) {
      if (!Readable(node)) away.push_back(node);
    }
    // What a given-up node held is lost already, and the operator was told so then.
    const auto leaves = [&](NodeId node) { return leaving_.contains(node) && !GaveUp(node); };
    size_t needed = 0;
    for (const NodeId node : change.before) {
      if (!leaves(node)) continue;
      const Replication group = base_.ReplicationOf(keyspace).GroupOf(base_.ring.RegionOf(node));
      if (group.copies() - group.CountAmong(away) < ReadersNeeded(group))
        needed = std::max(needed, ReadersNeeded(group));
    }
    if (needed == 0) return;
    const auto width = static_cast<double>(change.width());
    std::ranges::sort(away);
    Endangered& of_them = endangered[away];
    of_them.width += width;
    of_them.rows += densities.Of(change.before.front()).In(change).rows;
    of_them.needed = std::max(of_them.needed, needed);
  }

  void TellLoss(const KeyspaceSpec& keyspace, const std::map<std::vector<NodeId>, Endangered>& endangered,
                Plan& plan) const {
    size_t said = 0;
    for (const auto& [away, range] : endangered) {
      if (said++ == kSentencesMax) {
        plan.loss.push_back("keyspace '" + keyspace.name + "': and " +
                            Many(endangered.size() - kSentencesMax, "more set") + " of nodes");
        return;
      }
      const double fraction = std::ldexp(range.width, -64);
      plan.loss.push_back("keyspace '" + keyspace.name + "': " + Percent(fraction) + " of the ring, about " +
                          Many(static_cast<size_t>(std::llround(range.rows)), "key") + ", " +
                          "would be left with fewer than the " + Many(range.needed, "readable replica") +
                          " needed, as these are down or have lost their stores: " + Names(away) +
                          "; with --force, data that only they hold is lost");
    }
  }

  // A claim was judged by today's placement. In the next one, two nodes that stop may share keys.
  void CheckClaimedStops(Plan& plan) const {
    std::vector<NodeId> claimed;
    for (const auto& [node, said] : statistics_) {
      if (said.stop_claimed && (base_.ring.IndexOf(node) >= 0 || next_.ring.IndexOf(node) >= 0))
        claimed.push_back(node);
    }
    if (claimed.empty()) return;
    plan.obstacles.push_back("the stop of " + NodeNames(claimed) +
                             " is claimed: plan again after the restart, or after gyre cluster release-stop");
    plan.obstacles_by_force.push_back(plan.obstacles.back());
  }

  void WarnOfNodes(Plan& plan) const {
    std::set<NodeId> coming;
    for (const auto& node : changes_.add) coming.insert(node.node);
    for (const auto& replacement : changes_.replace) coming.insert(replacement.by.node);
    for (const NodeId node : plan.leaving_down) {
      const auto said = statistics_.find(node);
      const size_t hints = said == statistics_.end() ? 0 : said->second.hints;
      plan.warnings.push_back(
          NodeName(node) + " is down: what it holds is fetched from the other replicas. What only it has, " +
          (hints == 0 ? "" : Many(hints, "hint") + " for others and ") +
          "writes that it alone acknowledged, is lost unless it is started again within an hour after this: "
          "it then hands that over, and exits");
    }
    for (const Member& member : next_.layout.members) {
      if (coming.contains(member.id)) continue;
      if (GaveUp(member.id)) {
        plan.warnings.push_back(NodeName(member.id) + " is given up and stays a member: " +
                                (HasNoCopies(member.region)
                                     ? "remove it with the next plan"
                                     : "its keys lack a replica until it is replaced"));
      } else if (!Up(member.id)) {
        plan.warnings.push_back(
            NodeName(member.id) +
            " is down and stays a member: old copies of moved rows are dropped only when it is back");
      } else if (!Readable(member.id)) {
        plan.warnings.push_back(
            NodeName(member.id) +
            " has lost its store and is still refilling: the rebalance waits until it has caught up");
      }
    }
    for (const NodeId node : uncounted_) {
      plan.warnings.push_back(NodeName(node) +
                              " has not reported how many keys it holds: estimates of what it sends " +
                              "are based on the other nodes");
    }
    if (base_.layout.fence == 0) return;  // No range has moved yet.
    for (const auto& [node, statistics] : statistics_) {
      if (!statistics.dropping || base_.ring.IndexOf(node) < 0 || GaveUp(node)) continue;
      plan.warnings.push_back(NodeName(node) +
                              " may still hold copies that an earlier rebalance moved away: until it has "
                              "cleaned them up, estimates of keys and bytes may be too high");
    }
  }

  void WarnOfReplacements(Plan& plan) const {
    for (const auto& [old, by] : changes_.replace) {
      const Member& was = base_.ring.members()[static_cast<size_t>(base_.ring.IndexOf(old))];
      const Member& is = next_.ring.members()[static_cast<size_t>(next_.ring.IndexOf(by.node))];
      if (is.zone != was.zone) {
        plan.warnings.push_back(NodeName(by.node) + " is in zone '" + is.zone + "', and " + NodeName(old) +
                                ", which it replaces, in '" + was.zone + "': keys of other nodes move, too");
      }
      if (by.weight != is.weight) {
        plan.warnings.push_back(NodeName(by.node) + " says that its weight is " + std::to_string(by.weight) +
                                ", and takes over the tokens and the weight " + std::to_string(is.weight) +
                                " of " + NodeName(old) + "; --weight changes it");
      }
    }
  }

  // Numeric quorums stay as they are when the copies, or the nodes that can hold them, become more.
  void WarnOfQuorums(const KeyspaceSpec& keyspace, Plan& plan) const {
    const auto overlap = [](const Replication& all) {
      return std::ranges::all_of(all.Groups(), &Replication::ReadsMeetWrites);
    };
    if (keyspace.linearizable() || overlap(next_.ReplicationOf(keyspace)) ||
        !overlap(base_.ReplicationOf(*base_.Keyspace(keyspace.id))))
      return;
    plan.AddRisk("keyspace '" + keyspace.name +
                 "' would no longer have R + W > N, so reads could miss acknowledged writes. To "
                 "prevent that, first run gyre keyspace set " +
                 keyspace.name + " --r quorum --w quorum");
  }

  void WarnOfReplicas(const KeyspaceSpec& keyspace, const RegionCopies& copies, Plan& plan) const {
    const auto n = static_cast<size_t>(copies.n);
    const size_t nodes = MembersInRegion(next_.layout, copies.region).size();
    const std::string wants = "keyspace '" + keyspace.name + "' wants " + Many(n, "replica") +
                              (copies.region.empty() ? "" : " in region '" + copies.region + "'");
    const auto warn = [&](bool gets_worse, const std::string& sentence) {
      gets_worse ? plan.AddRisk(sentence) : plan.warnings.push_back(sentence);
    };
    if (nodes < n) {
      const auto living = std::ranges::count_if(MembersInRegion(base_.layout, copies.region),
                                                [&](NodeId node) { return !GaveUp(node); });
      const bool loses_copies = std::cmp_less(nodes, living);
      warn(loses_copies, wants + ", and there would be only " + Many(nodes, "node"));
      if (loses_copies) plan.fewer_copies.push_back(plan.risks.back());
    }
    const size_t zones = ZonesOf(next_, copies.region);
    const bool used = zones > 1 || ZonesOf(base_, copies.region) > zones;
    if (used && zones < std::min(n, nodes)) {
      warn(ZonesOf(base_, copies.region) > zones, wants + ", and there would be only " + Many(zones, "zone") +
                                                      ": replicas of one key share a zone and fail together");
    }
  }

  static size_t ZonesOf(const View& view, std::string_view region) {
    std::set<std::string_view> zones;
    for (const Member& member : view.layout.members) {
      if (RegionOrDefault(member.region) == RegionOrDefault(region)) zones.insert(member.zone);
    }
    return zones.size();
  }

  const View& base_;
  const View& next_;
  const MemberChanges& changes_;
  const ClusterStatistics& statistics_;
  std::set<NodeId> leaving_;
  std::map<std::pair<NodeId, NodeId>, Moved> moves_;
  std::set<NodeId> uncounted_;
};

}  // namespace

absl::StatusOr<Plan> MakePlan(const View& base, const MemberChanges& changes,
                              const ClusterStatistics& statistics) {
  absl::StatusOr<Layout> next = WithMembers(base.layout, changes);
  if (!next.ok()) return next.status();
  const absl::StatusOr<std::shared_ptr<const View>> view = MakeView(*next);
  if (!view.ok()) return view.status();
  Plan plan = {.base_epoch = base.layout.epoch,
               .base_digest = base.digest,
               .hash = PlanHash(*next),
               .changes = changes,
               .next = *std::move(next)};
  Planning(base, **view, changes, statistics).Run(plan);
  if (absl::Status status = CheckMachines(base, **view, statistics, plan); !status.ok()) return status;
  return plan;
}

}  // namespace gyre
