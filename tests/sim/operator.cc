// The simulated operator.
#include "tests/sim/operator.h"

#include <algorithm>
#include <utility>

#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {
namespace {

constexpr Duration kCommandTimeout = Seconds(10);

}  // namespace

void Operator::Watch(Instant end) {
  const Instant next = world_.now() + world_.random().Between(Millis(100), world_.Slowly(Seconds(3)));
  if (next >= end) return;
  world_.At(next, [this, end] {
    Look();
    Watch(end);
  });
}

void Operator::Look() {
  SimNode& at = cluster_.node(cluster_.AnyLiving());
  const SimControl& control = cluster_.Control(at);
  if (busy_ || !control.running() || control.layouts().view == nullptr || !control.layouts().confirmed)
    return;
  const ClusterStatistics statistics = cluster_.StatisticsAt(at);
  for (const Advice& advice :
       Diagnose(control.layouts(), statistics, control.membership().taking_over()).advice) {
    world_.Trace("operator", [&] { return "the status at " + at.name() + " advises " + advice.command; });
    switch (advice.kind) {
      case Advice::Kind::kTakeOver:
        if (TakeOver(at, advice, statistics)) return;
        break;
      case Advice::Kind::kGiveUp:
        if (GiveUp(at, advice, statistics)) return;
        break;
      case Advice::Kind::kAcceptLoss:
        for (const NodeId node : advice.nodes) cluster_.AcceptLoss(node);
        break;
      case Advice::Kind::kAcceptDamage:
        cluster_.AcceptDamage(advice.nodes.front());
        break;
      case Advice::Kind::kRestoreLink:  // the weather does that
      case Advice::Kind::kUpgrade:      // no simulated node is that old
        break;
      case Advice::Kind::kReplace:
        if (Replace(at, advice, statistics)) return;
        break;
    }
  }
}

bool Operator::GiveUp(SimNode& at, const Advice& advice, const ClusterStatistics& statistics) {
  std::vector<NodeId> nodes = advice.nodes;
  std::erase_if(nodes, [&](NodeId node) { return !cluster_.IsGone(node); });
  if (nodes.empty()) return false;
  return Confirm(at, PlanGiveUp(cluster_.Control(at).layouts(), nodes, statistics),
                 LayoutChange::GiveUp{nodes}, Count::kGiveUps);
}

bool Operator::TakeOver(SimNode& at, const Advice& advice, const ClusterStatistics& statistics) {
  const absl::StatusOr<Farewell> farewell =
      PlanTakeOver(cluster_.Control(at).layouts(), advice.nodes, statistics);
  if (!farewell.ok())
    world_.Violated("the status advises a take-over that is refused: " + farewell.status().ToString());
  if (!farewell.ok() || !std::ranges::binary_search(advice.nodes, at.id())) return false;
  // Every member that lives is kept, also one of which this node has yet to hear.
  // That excludes the new members of a layout which was lost with every disk that held it.
  const bool forgotten = std::ranges::all_of(cluster_.Living(), [&](SimNode* node) {
    const SimControl& control = cluster_.Control(*node);
    return control.running() && control.layouts().view != nullptr &&
           control.layouts().view->layout.epoch < cluster_.view().layout.epoch;
  });
  for (SimNode* node : cluster_.Living()) {
    const bool member = (!forgotten && cluster_.view().ring.IndexOf(node->id()) >= 0) ||
                        cluster_.CompleteView().ring.IndexOf(node->id()) >= 0;
    if (member && !std::ranges::binary_search(advice.nodes, node->id())) return false;
  }
  if (!std::ranges::all_of(farewell->given_up, [&](NodeId node) { return cluster_.IsGone(node); }))
    return false;
  return Confirm(at, farewell, LayoutChange::TakeOver{advice.nodes}, Count::kTakeOvers);
}

bool Operator::Confirm(SimNode& at, const absl::StatusOr<Farewell>& farewell, LayoutChange::What what,
                       Count count) {
  if (!farewell.ok()) {
    // That error names another way.
    if (farewell.status().message().find("moves abort") != absl::string_view::npos) {
      Run(at, LayoutChange::Abort{}, Count::kAborts, [] {});
      return true;
    }
    world_.Violated("the status advises what is refused: " + farewell.status().ToString());
    return false;
  }
  for (const Farewell::Loss& loss : farewell->loss) cluster_.told().insert(loss.keyspace);
  Run(at, std::move(what), count, [this, nodes = farewell->given_up] {
    for (const NodeId node : nodes) {
      if (world_.random().Chance(haunt_chance_)) cluster_.Haunt(node);
    }
  });
  return true;
}

bool Operator::Replace(SimNode& at, const Advice& advice, const ClusterStatistics& statistics) {
  const Layouts& layouts = cluster_.Control(at).layouts();
  if (layouts.moving()) return false;
  if (world_.regions() && world_.random().Chance(0.6) && RemoveLostRegion(at, statistics)) return true;
  MemberChanges changes;
  for (const NodeId old : advice.nodes) {
    NodeId& fresh = replacements_[old];
    if (!fresh || cluster_.IsGone(fresh) || layouts.HasMember(fresh))
      fresh = cluster_.AddNode(cluster_.RegionOf(old));
    changes.replace.push_back(
        {old, {.node = fresh, .zone = cluster_.DrawZone(), .region = cluster_.RegionOf(old)}});
  }
  const absl::StatusOr<Plan> plan = MakePlan(*layouts.view, changes, statistics);
  if (!plan.ok() || !plan->obstacles.empty()) {
    world_.Trace("operator", [&] {
      return "the plan: " + (plan.ok() ? plan->obstacles.front() : plan.status().ToString());
    });
    return false;
  }
  if (!plan->loss.empty())
    world_.Violated("replacing nodes that are given up needs force: " + plan->loss.front());
  Run(at, LayoutChange::Members{changes, layouts.view->digest, 0, layouts.view->layout.epoch},
      Count::kReplaced, [] {});
  return true;
}

// The runbook's other way, for a site that is not rebuilt.
bool Operator::RemoveLostRegion(SimNode& at, const ClusterStatistics& statistics) {
  const View& base = *cluster_.Control(at).layouts().view;
  const absl::StatusOr<Plan> plan = MakePlan(base, PlanWithoutLostRegion(base.layout), statistics);
  if (!plan.ok() || !plan->obstacles.empty() || !plan->loss.empty()) return false;
  cluster_.NoteRegisterReplicas(plan->next);
  Run(at, LayoutChange::Members{plan->changes, base.digest, 0, base.layout.epoch}, Count::kMovements, [] {});
  return true;
}

void Operator::Run(SimNode& at, LayoutChange::What what, Count count, std::function<void()> done) {
  busy_ = true;
  world_.Trace("operator", [&] { return "runs that at " + at.name(); });
  cluster_.MaybeStrike(Millis(20));
  cluster_.Control(at).Change(std::move(what), kCommandTimeout,
                              [this, count, done = std::move(done)](const absl::Status& status) {
                                busy_ = false;
                                world_.Trace("operator", [&] { return "the command: " + status.ToString(); });
                                if (!status.ok()) return;
                                world_.Add(count);
                                cluster_.view();
                                cluster_.MaybeStrike(Seconds(2));
                                world_.In(world_.random().Skewed(Duration(0), Seconds(1)), done);
                              });
}

}  // namespace gyre::sim
