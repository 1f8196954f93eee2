// The cluster as this node sees it, for operators.
#include "server/rpc/admin/cluster_status.h"

#include <absl/time/time.h>
#include <algorithm>
#include <memory>
#include <set>

#include "ring/features.h"
#include "ring/ownership.h"
#include "server/core/layout/regions.h"
#include "server/core/layout/shared_machines.h"
#include "server/core/membership/cluster_statistics.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/base/topology.h"

namespace gyre {
namespace {

void FillOtherPlacement(const Layout& other, v1::ClusterStatusReply& status) {
  const bool has_regions = !other.regions.empty() || !status.topology().regions().empty();
  for (const Member& member : other.members) {
    v1::Node& node = *status.add_other_ring();
    node.set_id(ToString(member.id));
    node.set_region(member.region);
    node.set_zone(member.zone);
    node.set_weight(member.weight);
    node.set_member(true);
    for (const Token token : member.tokens) node.add_tokens(token.value);
  }
  for (const KeyspaceSpec& keyspace : other.keyspaces) {
    (*status.mutable_other_n())[keyspace.name] = static_cast<uint32_t>(keyspace.n);
    if (has_regions) FromKeyspace(keyspace, *status.add_other_keyspaces());
  }
}

void FillStableCut(const Outlook& outlook, v1::StableCut& cut) {
  const uint64_t now_ms = outlook.lane_stats.TimeOfDayMs(outlook.clock.Read());
  const NodeNumbers numbers = outlook.lane_stats.Read();
  const uint64_t cut_ms = numbers.stable_cut_ms;
  if (cut_ms > 0) cut.set_lag_ms(now_ms - std::min(now_ms, cut_ms));
  for (const GcBlocker& blocker : *numbers.cut_blockers) {
    v1::CutBlocker& to = *cut.add_blocked_by();
    to.set_node(ToString(blocker.node));
    to.set_why(blocker.why);
    to.set_kind(static_cast<v1::CutBlocker::Kind>(blocker.kind));
  }
}

// Who is waited for, and who still runs although it may be stopped.
void FillLeavers(const Outlook& outlook, v1::ClusterStatusReply& status) {
  const Layouts layouts = outlook.state.layouts();
  const std::shared_ptr<const ClusterState::Known> known = outlook.state.known();
  std::set<NodeId> leavers(layouts.leaving.begin(), layouts.leaving.end());
  for (const auto& [node, info] : *known) {
    if (layouts.StateOf(node) == MemberState::kLeft) leavers.insert(node);
  }
  for (const NodeId node : leavers) {
    v1::Leaver& to = *status.add_leavers();
    to.set_handed_over(!std::ranges::binary_search(layouts.leaving, node));
    const auto info = known->find(node);
    FillNode(outlook, node, info == known->end() ? nullptr : &info->second, *to.mutable_node());
    if (info != known->end()) FromFacts(info->second.facts, *to.mutable_node()->mutable_facts());
    if (node != outlook.self) continue;
    // A node is never among those that it waits for. Its own facts lag a new layout, and the lane's do not.
    const LaneSteps steps = outlook.lane_stats.Read().steps;
    to.set_handed_over(steps.stamp == layouts.stamp && steps.done && !to.node().facts().dropping());
  }
}

void FillSharedMachine(const Layouts& layouts, v1::ClusterStatusReply& status) {
  if (layouts.machines == nullptr || !layouts.machines->colocation) return;
  const Colocation& found = *layouts.machines->colocation;
  v1::Advice& to = *status.mutable_shared_machine();
  to.set_kind("shared-machine");
  for (const NodeId node : found.nodes) to.add_nodes(ToString(node));
  to.set_problem(found.problem);
  if (const std::string options = found.PlanOptions(); !options.empty())
    to.set_command("gyre cluster plan " + options + " --out plan.json");
  if (found.lacks_machines) to.set_kind("too-few-machines");
}

void FillDiagnosis(const Outlook& outlook, v1::ClusterStatusReply& status) {
  const Diagnosis diagnosis = DiagnosisOf(outlook);
  status.set_layout_blocked(diagnosis.layout_blocked);
  status.set_rebalance_waits_for(RebalanceWaitsFor(outlook, diagnosis));
  if (!diagnosis.layout_blocked.empty()) status.set_converged(false);
  for (const Advice& advice : diagnosis.advice) {
    v1::Advice& to = *status.add_advice();
    to.set_kind(std::string(NameOf(advice.kind)));
    for (const NodeId node : advice.nodes) to.add_nodes(ToString(node));
    to.set_problem(advice.problem);
    to.set_command(advice.command);
  }
}

}  // namespace

ClusterStatistics StatisticsOf(const Outlook& outlook) {
  const Instant now = outlook.clock.Read().steady;
  return StatisticsFrom(
      outlook.state.layouts(), *outlook.state.known(), outlook.state.steps(), [&](NodeId node) {
        const Liveness liveness = LivenessOf(outlook, node);
        const bool up = liveness.state == Liveness::State::kUp;
        const std::optional<Instant> heard = outlook.state.heard(node);
        return Sight{.up = up,
                     .suspected = !up && !liveness.unlinked_for && liveness.disk_stall.empty(),
                     .silent_for = heard ? std::optional(now - *heard) : std::nullopt};
      });
}

ClusterStatistics SettledStatisticsOf(const Outlook& outlook) {
  const auto may_have_stopped = [&](const auto& each) {
    return each.second.cut_off && LivenessOf(outlook, each.first).disk_stall.empty() &&
           LivenessOf(outlook, each.first).unlinked_for < Liveness::kCutAfter;
  };
  const auto alive = [](const ClusterStatistics& statistics) {
    return std::ranges::count_if(statistics,
                                 [](const auto& each) { return each.second.up || each.second.cut_off; });
  };
  // Nodes that are cut off together are suspected some rounds of gossip apart. In between, a majority may
  // seem to be left.
  constexpr Duration kQuiet = Millis(800);
  const auto now = [&] { return outlook.clock.Read().steady; };
  const Instant end = now() + Liveness::kCutAfter + kQuiet;
  Instant quiet_at;
  ClusterStatistics statistics = StatisticsOf(outlook);
  while ((std::ranges::any_of(statistics, may_have_stopped) || now() < quiet_at) && now() < end) {
    outlook.state.AwaitNews(Millis(200));
    const auto before = alive(statistics);
    statistics = StatisticsOf(outlook);
    if (alive(statistics) < before) quiet_at = now() + kQuiet;
  }
  return statistics;
}

absl::Status AwaitNewcomers(const Outlook& outlook, const MemberChanges& changes) {
  std::vector<MemberChanges::Newcomer> newcomers = changes.add;
  for (const MemberChanges::Replacement& replacement : changes.replace) newcomers.push_back(replacement.by);
  // Gossip from another cluster is dropped, so any layout that a node has reported is one of this cluster.
  // A node that is too old to read the layout is refused later, with advice to upgrade it.
  const auto is_outside = [&](NodeId node) {
    const std::shared_ptr<const ClusterState::Known> known = outlook.state.known();
    return known->contains(node) && known->at(node).facts.layout_epoch == 0 &&
           !Predates(feature::kServing, known->at(node).facts.version) &&
           LivenessOf(outlook, node).state == Liveness::State::kUp;
  };
  const Instant end = outlook.clock.Read().steady + Seconds(3);
  for (const MemberChanges::Newcomer& newcomer : newcomers) {
    while (is_outside(newcomer.node)) {
      if (outlook.clock.Read().steady >= end) {
        return absl::FailedPreconditionError(
            NodeName(newcomer.node) +
            " has not joined this cluster, and may belong to another; nothing was changed. If its log says "
            "that it has formed its own, restart it with an empty data directory, and without "
            "cluster.bootstrap_expect = 1");
      }
      outlook.state.AwaitNews(Millis(200));
    }
  }
  return absl::OkStatus();
}

Diagnosis DiagnosisOf(const Outlook& outlook) {
  const Layouts layouts = outlook.state.layouts();
  if (layouts.view == nullptr) return {};
  return Diagnose(layouts, StatisticsOf(outlook), outlook.state.standing().taking_over);
}

bool RebalanceIsBlocked(const Outlook& outlook, const Diagnosis& diagnosis) {
  if (diagnosis.away.empty()) return false;
  const std::vector<NodeId> awaited = outlook.state.standing().awaited;
  return std::ranges::any_of(awaited, [&](NodeId node) {
    return node == outlook.self ? !outlook.lane_stats.Read().moves_advance
                                : std::ranges::binary_search(diagnosis.away, node);
  });
}

std::string RebalanceWaitsFor(const Outlook& outlook, const Diagnosis& diagnosis) {
  std::string progress = outlook.state.standing().progress;
  if (progress.empty() || diagnosis.away.empty()) return progress;
  return progress + "; " + NodeNames(diagnosis.away) + " cannot be reached";
}

// A time far ahead comes from a wrong clock, and would hide that backups have stopped.
uint64_t LastBackupMs(const Outlook& outlook) {
  constexpr uint64_t kAheadMsMax = 3'600'000;
  const uint64_t latest_ms = outlook.lane_stats.TimeOfDayMs(outlook.clock.Read()) + kAheadMsMax;
  const std::shared_ptr<const ClusterState::Known> known = outlook.state.known();
  uint64_t last_ms = 0;
  for (const auto& [node, info] : *known) {
    if (info.facts.last_backup_ms <= latest_ms) last_ms = std::max(last_ms, info.facts.last_backup_ms);
  }
  return last_ms;
}

bool IsConverged(const v1::Topology& topology) {
  if (topology.layout_epoch() == 0 || topology.active_layouts() != 1) return false;
  return std::ranges::all_of(topology.nodes(), [&](const v1::Node& node) {
    const v1::NodeFacts& facts = node.facts();
    return !node.member() ||
           (node.state() == v1::Node::UP && facts.layout_epoch() == topology.layout_epoch() &&
            !facts.filling() && !facts.abstains() && !facts.layout_vote_lost() && !facts.dropping() &&
            !facts.damaged() && facts.hints_held() == 0 && facts.unequal_ranges() == 0 &&
            facts.cut_from().empty());
  });
}

void FillClusterStatus(const Outlook& outlook, v1::ClusterStatusReply& status, bool brief) {
  FillTopology(outlook, *status.mutable_topology(),
               brief ? TopologyDetail::kWithoutTokens : TopologyDetail::kAll);
  const std::shared_ptr<const View> view = outlook.state.view();
  status.set_converged(view != nullptr && IsFinished(view->layout) && IsConverged(status.topology()));
  FillStableCut(outlook, *status.mutable_stable_cut());
  status.set_last_backup_ms(LastBackupMs(outlook));
  if (view == nullptr) {
    const ClusterState::Standing standing = outlook.state.standing();
    status.set_formation_obstacle(standing.formation_obstacle);
    status.set_formation_needs_zones(standing.formation_needs_zones);
    return;
  }
  FillSharedMachine(outlook.state.layouts(), status);
  if (!outlook.state.layouts().turned_back.empty()) status.set_converged(false);
  FillLeavers(outlook, status);
  FillDiagnosis(outlook, status);
  for (const std::string& sentence : WhatEachLossWouldStop(*view)) status.add_region_losses(sentence);
  if (brief) return;
  if (const Layouts layouts = outlook.state.layouts(); layouts.moving())
    FillOtherPlacement(layouts.other->layout, status);
  const KeyspaceSpec* keyspace = view->Keyspace("default");
  for (const Share& share :
       keyspace ? view->ReplicationOf(*keyspace).Shares() : Replication(view->ring, 1).Shares()) {
    v1::Share& to = *status.add_shares();
    to.set_owned(FractionOf(share.owned));
    to.set_replicated(FractionOf(share.replicated));
  }
}

}  // namespace gyre
