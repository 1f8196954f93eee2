// Lasting losses: the advice, and what giving up may cost.
#include "server/core/layout/losses.h"

#include <absl/status/status.h>
#include <algorithm>
#include <cmath>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>

#include "ring/ring_diff.h"
#include "server/core/layout/cut_links.h"
#include "server/core/layout/layout_line.h"
#include "server/core/layout/needed.h"
#include "server/core/layout/rebuild.h"
#include "server/core/layout/regions.h"

namespace gyre {
namespace {

using Nodes = std::vector<NodeId>;

Nodes Those(Nodes nodes, auto holds) {
  std::erase_if(nodes, [&](NodeId node) { return !holds(node); });
  return nodes;
}

bool IsIn(const Nodes& sorted, NodeId node) { return std::ranges::binary_search(sorted, node); }

bool Says(const ClusterStatistics& statistics, NodeId node, bool NodeStatistics::* fact) {
  return IsUp(statistics, node) && statistics.at(node).*fact;
}

// As arguments of a command.
std::string Arguments(const Nodes& nodes) {
  std::string text;
  for (const NodeId node : nodes) text += " " + ToString(node);
  return text;
}

Nodes ParticipantsIn(const Layouts& layouts) {
  return ParticipantsOf(layouts.view->layout, layouts.moving() ? &layouts.other->layout : nullptr);
}

Nodes VotersUp(const Layout& layout, const ClusterStatistics& statistics) {
  return Those(layout.voters, [&](NodeId node) { return IsUp(statistics, node) && !layout.GaveUp(node); });
}

std::string OfVoters(const Nodes& some, const Layout& layout, const std::string& verb) {
  return "only " + std::to_string(some.size()) + " of " + std::to_string(layout.voters.size()) + " voters " +
         verb + ", and " + std::to_string(layout.majority()) + " are needed";
}

std::string WhyBlocked(const Layout& layout, const Nodes& away, const ClusterStatistics& statistics) {
  const Nodes up = VotersUp(layout, statistics);
  if (up.size() < layout.majority()) return OfVoters(up, layout, "can be reached");
  const Nodes voting = Those(up, [&](NodeId node) { return !statistics.at(node).vote_lost; });
  if (voting.size() >= layout.majority()) return "";
  return OfVoters(voting, layout, "have their vote") +
         ". The others lost it with their stores, and get it back " +
         (away.empty() ? "by themselves within seconds"
                       : "once " + NodeNames(away) + " can be reached or " +
                             (away.size() == 1 ? "is" : "are") + " given up");
}

Advice ToTakeOver(const Nodes& kept, const std::string& why) {
  return {Advice::Kind::kTakeOver, kept,
          "Members and keyspaces cannot be changed: " + why +
              ". If the other nodes are only stopped or unreachable, bring them back. If they are "
              "permanently lost, the remaining nodes can take over the cluster.",
          "gyre cluster take-over --keep" + Arguments(kept)};
}

Advice ToGiveUp(const Nodes& nodes) {
  return {Advice::Kind::kGiveUp, nodes,
          "The cluster waits for " + NodeNames(nodes) +
              ": tombstones are kept, and a refill or a rebalance may stall. Start each node that is down. "
              "If one is permanently lost, declare it dead.",
          "gyre cluster give-up" + Arguments(nodes)};
}

Advice ToAcceptLoss(const Nodes& nodes) {
  return {Advice::Kind::kAcceptLoss, nodes,
          "Linearizable keys on " + NodeNames(nodes) +
              " are unavailable, because a majority of their replicas was lost. You can make them available "
              "again with the newest values that are left.",
          "gyre cluster accept-loss"};
}

Advice ToAcceptDamage(NodeId node) {
  const std::string problem =
      "The store of " + NodeName(node) +
      " is damaged, and has the only replica of some keys. The node can continue without the rows that it "
      "cannot read. Older values and deleted keys may reappear in their place. Restore a backup afterwards.";
  return {Advice::Kind::kAcceptDamage, {node}, problem, CommandToAcceptDamage(node)};
}

// Empty unless all members of some region are given up.
std::string HowToDropLostRegions(const Layout& layout) {
  std::vector<RegionCopies> none;
  for (const std::string& region : layout.regions) {
    if (RemainingInRegion(layout, region) == 0) none.push_back({region, 0});
  }
  if (none.empty() || none.size() == layout.regions.size()) return "";
  const auto is_there = [&](const KeyspaceSpec& keyspace) {
    return std::ranges::find_first_of(keyspace.regions, none, {}, &RegionCopies::region,
                                      &RegionCopies::region) != keyspace.regions.end();
  };
  const bool has_copies = std::ranges::any_of(layout.keyspaces, is_there);
  return " To continue without the lost region instead, apply a plan " +
         (has_copies ? "with --copies '*:" + CopiesText(none) + "', and then one " : "") +
         "that removes its nodes.";
}

Advice ToReplace(const Nodes& nodes, const Layouts& layouts) {
  std::string command = "gyre cluster plan";
  for (const NodeId node : nodes) command += " --replace " + ToString(node) + "=NEW";
  return {Advice::Kind::kReplace, nodes,
          "Replace " + NodeNames(nodes) + " (declared dead) to restore the missing replicas. " +
              (layouts.moving() ? "When the rebalance has ended, start" : "Start") +
              " a new node for each, and apply this plan." + HowToDropLostRegions(layouts.view->layout),
          command + " --out plan.json"};
}

// Fractions of the ring.
struct AtRisk {
  double quorum = 0;  // a whole write quorum of its replicas is gone
  double all = 0;     // all of them are
};

// A store that was lost and is being refilled has lost its copies as well.
AtRisk RiskOf(const View& view, const KeyspaceSpec& keyspace, const Nodes& nodes, const Layouts& layouts,
              const ClusterStatistics& statistics) {
  AtRisk risk;
  const Replication replication = view.ReplicationOf(keyspace);
  // The operator was told of the other groups' losses when their nodes were given up.
  std::vector<Replication> groups = replication.Groups();
  std::erase_if(groups, [&](const Replication& group) { return group.CountAmong(nodes) == 0; });
  for (const ReplicaRange& range : replication.Ranges()) {
    const Nodes replicas = replication.NodesOf(range.members);
    if (std::ranges::none_of(replicas, [&](NodeId node) { return IsIn(nodes, node); })) continue;
    const Nodes gone = Those(replicas, [&](NodeId node) {
      const auto said = statistics.find(node);
      return IsIn(nodes, node) || layouts.GaveUp(node) || (said != statistics.end() && said->second.filling);
    });
    const bool all = gone.size() == replicas.size();
    const auto lost_writers = [&](const Replication& group) {
      return group.IsQuorumOfSomeGroup(Replication::Need::kWrite, gone);
    };
    if (all || std::ranges::any_of(groups, lost_writers)) risk.quorum += FractionOf(range.width());
    if (all) risk.all += FractionOf(range.width());
  }
  return risk;
}

std::string InPercent(double fraction) {
  return fraction < 0.01 ? "less than 1 %" : std::to_string(std::lround(100 * fraction)) + " %";
}

std::string LossSentence(const KeyspaceSpec& keyspace, const AtRisk& risk) {
  std::string sentence =
      "keyspace '" + keyspace.name + "': " + InPercent(risk.quorum) +
      " of the keys may lack acknowledged writes and deletes, because a whole write quorum of their "
      "replicas is gone";
  if (risk.all > 0)
    sentence += "; " + InPercent(risk.all) + " have no replica left, and come back only from a backup";
  if (keyspace.linearizable())
    sentence +=
        "; these keys stay unavailable until you run gyre cluster accept-loss, and the status says when to "
        "do that";
  return sentence;
}

bool StrandsWithout(const Nodes& nodes, const Layouts& layouts) {
  if (!layouts.moving() || layouts.view->layout.abort) return false;
  return Strands(*layouts.other, *layouts.view, GivenUp(layouts.view->layout, nodes).given_up);
}

// A region that is cut off looks dead from outside, but keeps its own quorums. Empty unless one of `nodes` is
// in a region of which no member is up.
std::string WarningOfCutOffRegions(const Nodes& nodes, const Layouts& layouts,
                                   const ClusterStatistics& statistics) {
  std::set<std::string_view> regions;
  for (const NodeId node : nodes) regions.insert(layouts.RegionOf(node));
  regions.erase("");
  if (regions.empty()) return "";
  for (const NodeId node : ParticipantsIn(layouts)) {
    if (IsUp(statistics, node)) regions.erase(layouts.RegionOf(node));
  }
  if (regions.empty()) return "";
  std::string names;
  for (const std::string_view region : regions) names.append(names.empty() ? "" : " or ").append(region);
  return "If region " + names +
         " is only cut off, it goes on acknowledging writes wherever it has a quorum of its own. Declaring "
         "its "
         "nodes dead discards those writes, and all earlier ones that have not crossed. Make sure that they "
         "are stopped.";
}

Farewell FarewellTo(const Nodes& nodes, const Layouts& layouts, const ClusterStatistics& statistics) {
  Farewell farewell = {.given_up = nodes};
  // While reads go by the layout before, that one has every write.
  std::vector<const View*> holding = {layouts.reads().get()};
  if (layouts.moving() && !layouts.reads_other && !layouts.view->layout.abort)
    holding.push_back(layouts.other.get());
  // Most keyspaces share one.
  std::map<std::tuple<const View*, Copies, ReplicaCount::How, int64_t>, AtRisk> risks;
  for (const KeyspaceSpec& keyspace : layouts.view->layout.keyspaces) {
    AtRisk risk;
    for (const View* const view : holding) {
      const KeyspaceSpec* const there = view->Keyspace(keyspace.id);
      if (there == nullptr) continue;
      const auto [known, is_new] = risks.try_emplace({view, there->copies(), there->w.how, there->w.count});
      if (is_new) known->second = RiskOf(*view, *there, nodes, layouts, statistics);
      const AtRisk& by_this = known->second;
      risk = {std::max(risk.quorum, by_this.quorum), std::max(risk.all, by_this.all)};
    }
    if (risk.quorum > 0) farewell.loss.push_back({keyspace.id, LossSentence(keyspace, risk)});
  }
  if (nodes.empty()) return farewell;
  if (std::string warning = WarningOfCutOffRegions(nodes, layouts, statistics); !warning.empty())
    farewell.warnings.push_back(std::move(warning));
  farewell.warnings.push_back("Data that is stored only on " + NodeNames(nodes) +
                              " is lost: writes with W = 1, and hints for other nodes. "
                              "A node that is given up can never join again, even with its disk intact.");
  const bool newcomer = std::ranges::any_of(nodes, [&](NodeId node) {
    return layouts.reads_other && layouts.other->ring.IndexOf(node) < 0 && layouts.HasMember(node);
  });
  if (StrandsWithout(nodes, layouts)) {
    farewell.warnings.emplace_back(
        layouts.reads_other
            ? "Too few new replicas would be left of some keys, so the nodes abort the rebalance, and go "
              "back to the old replicas."
            : "Too few new replicas are left of some keys, and reads have switched to them. The old replicas "
              "keep those rows until the given-up nodes are replaced or removed: leave them running.");
  } else if (newcomer) {
    farewell.warnings.emplace_back(
        "The rebalance goes on to a ring in which a new node is missing. gyre cluster moves abort would go "
        "back to "
        "the old replicas instead.");
  }
  return farewell;
}

// The members that are away, and without which a gainer cannot fetch: where it cannot take one replica's
// place, it compares with all the others.
Nodes MissedAsSources(const View& base, const View& next, const Nodes& away,
                      const ClusterStatistics& statistics) {
  Nodes missed;
  std::set<std::pair<Copies, Copies>> seen;
  for (const KeyspaceSpec& keyspace : next.layout.keyspaces) {
    if (!seen.emplace(base.Keyspace(keyspace.id)->copies(), keyspace.copies()).second) continue;
    const Replication before = base.ReplicationOf(*base.Keyspace(keyspace.id));
    const Resize resize = ResizeOf(base, next, keyspace.id);
    const bool all_compare = resize == Resize::kFewerHolders || resize == Resize::kRegrouped;
    for (const RingChange& change : DiffRings(before, next.ReplicationOf(keyspace))) {
      for (const NodeId node : change.before) {
        if (all_compare && IsIn(away, node) && next.ring.IndexOf(node) >= 0) missed.push_back(node);
      }
      for (const auto& [leaver, newcomer] : change.replacements) {
        if (!newcomer || (IsUp(statistics, leaver) && !statistics.at(leaver).filling)) continue;
        for (const NodeId node : change.before) {
          if (IsIn(away, node) && (node != leaver || change.before.size() == 1)) missed.push_back(node);
        }
      }
    }
  }
  return missed;
}

// Those of the nodes that are away without which the rebalance from `base` to `next` does not end.
Nodes MissedBy(const View& base, const View& next, const Nodes& away, const Nodes& given_up,
               const ClusterStatistics& statistics) {
  ReplicaSets sets(std::make_shared<const View>(base));
  // A refill ends only when it has compared with every other replica.
  const bool refills = std::ranges::any_of(base.layout.members, [&](const Member& member) {
    return Says(statistics, member.id, &NodeStatistics::filling);
  });
  if (refills || !sets.Enough(away, given_up, ReplicaSets::Need::kReadAndWrite)) return away;
  const Nodes gainers = GainersOf(base, next);
  const Nodes sources = MissedAsSources(base, next, away, statistics);
  return Those(away,
               [&](NodeId node) { return IsIn(gainers, node) || std::ranges::count(sources, node) > 0; });
}

}  // namespace

std::string_view NameOf(Advice::Kind kind) {
  switch (kind) {
    case Advice::Kind::kTakeOver:
      return "take-over";
    case Advice::Kind::kGiveUp:
      return "give-up";
    case Advice::Kind::kAcceptLoss:
      return "accept-loss";
    case Advice::Kind::kAcceptDamage:
      return "accept-damage";
    case Advice::Kind::kReplace:
      return "replace";
    case Advice::Kind::kRestoreLink:
      return "restore-link";
    case Advice::Kind::kUpgrade:
      return "upgrade";
  }
  return "?";
}

Diagnosis Diagnose(const Layouts& layouts, const ClusterStatistics& statistics, bool taking_over) {
  const Layout& layout = layouts.view->layout;
  const Nodes participants = ParticipantsIn(layouts);
  const auto is_away = [&](NodeId node) { return !IsUp(statistics, node); };
  Diagnosis diagnosis = {.away = Those(participants, is_away)};
  diagnosis.layout_blocked = taking_over
                                 ? "a take-over was begun, and not all nodes that it keeps have answered"
                                 : WhyBlocked(layout, diagnosis.away, statistics);
  if (std::optional<Advice> upgrade = ToUpgrade(participants, statistics))
    diagnosis.advice.push_back(*std::move(upgrade));
  const Nodes up = Those(participants, std::not_fn(is_away));
  Nodes awaited;
  std::ranges::set_union(diagnosis.away, Those(layouts.leaving, is_away), std::back_inserter(awaited));
  std::erase_if(awaited, [&](NodeId node) { return IsAlive(statistics, node); });
  if (taking_over || VotersUp(layout, statistics).size() < layout.majority()) {
    if (!up.empty() && CheckNoneIsCutOff(participants, statistics).ok())
      diagnosis.advice.push_back(ToTakeOver(up, diagnosis.layout_blocked));
  } else if (!awaited.empty()) {
    diagnosis.advice.push_back(ToGiveUp(awaited));
  }
  for (Advice& advice : diagnosis.advice) {
    if (advice.kind == Advice::Kind::kUpgrade) continue;
    if (const std::string warning = WarningOfCutOffRegions(awaited, layouts, statistics); !warning.empty())
      advice.problem += " " + warning;
  }
  const Nodes closed = Those(up, [&](NodeId node) { return statistics.at(node).closed; });
  if (!closed.empty()) diagnosis.advice.push_back(ToAcceptLoss(closed));
  for (const auto& [node, said] : statistics) {
    if (said.up && said.asks_for_consent) diagnosis.advice.push_back(ToAcceptDamage(node));
  }
  const Nodes to_replace = Those(MembersOf(layout), [&](NodeId node) { return layout.GaveUp(node); });
  if (!to_replace.empty()) diagnosis.advice.push_back(ToReplace(to_replace, layouts));
  if (std::optional<Advice> links = ToRestoreLinks(statistics)) diagnosis.advice.push_back(*std::move(links));
  return diagnosis;
}

absl::StatusOr<Farewell> PlanGiveUp(const Layouts& layouts, const Nodes& nodes,
                                    const ClusterStatistics& statistics) {
  const Layout& layout = layouts.view->layout;
  if (nodes.empty())
    return absl::InvalidArgumentError("no node was specified; list the nodes that will never return");
  const Nodes participants = ParticipantsIn(layouts);
  for (const NodeId node : nodes) {
    if (layout.GaveUp(node)) continue;
    if (!IsIn(participants, node) && IsIn(layouts.turned_back, node))
      return absl::InvalidArgumentError(
          NodeName(node) + " is not a member, because its join was aborted; to end the wait for it, stop it");
    if (!IsIn(participants, node) && !layouts.WasRemoved(node)) {
      return absl::InvalidArgumentError(NodeName(node) +
                                        " is not a member, so nobody waits for it; see gyre cluster status");
    }
    if (!IsUp(statistics, node)) continue;
    return absl::FailedPreconditionError(
        NodeName(node) +
        " is up, and nothing was changed. Remove it with gyre cluster plan --remove, which loses nothing; or "
        "stop it permanently, and then declare it dead");
  }
  if (absl::Status status = CheckNoneIsTooOld(participants, statistics); !status.ok()) return status;
  if (absl::Status status = CheckNoneIsCutOff(nodes, statistics); !status.ok()) return status;
  const Nodes voters = Those(VotersUp(layout, statistics), [&](NodeId node) { return !IsIn(nodes, node); });
  if (voters.size() < layout.majority()) {
    if (absl::Status status = CheckNoneIsCutOff(participants, statistics); !status.ok()) return status;
    const Nodes up = Those(participants, [&](NodeId node) { return IsUp(statistics, node); });
    return absl::FailedPreconditionError(
        OfVoters(voters, layout, "can be reached") +
        "; nothing was changed. If the others are permanently lost: gyre cluster take-over --keep" +
        Arguments(up));
  }
  return FarewellTo(nodes, layouts, statistics);
}

absl::StatusOr<Farewell> PlanTakeOver(const Layouts& layouts, const Nodes& kept,
                                      const ClusterStatistics& statistics) {
  if (kept.empty()) return absl::InvalidArgumentError("no node is kept; name all members that are up");
  const Nodes participants = ParticipantsIn(layouts);
  if (absl::Status status = CheckNoneIsCutOff(participants, statistics); !status.ok()) return status;
  for (const NodeId node : kept) {
    if (!IsIn(participants, node)) {
      return absl::InvalidArgumentError(
          NodeName(node) + (layouts.GaveUp(node) ? " was given up" : " is not a member") +
          ", and cannot be kept; leave it out. New nodes follow a take-over automatically");
    }
    if (IsUp(statistics, node)) continue;
    return absl::FailedPreconditionError(
        NodeName(node) + " cannot be reached, and nothing was changed; start it, or leave it out");
  }
  const Nodes others = Those(participants, [&](NodeId node) { return !IsIn(kept, node); });
  if (const Nodes up = Those(others, [&](NodeId node) { return IsUp(statistics, node); }); !up.empty()) {
    return absl::FailedPreconditionError("a member that is up must be kept, and nothing was changed; add " +
                                         NodeNames(up) +
                                         " to --keep, or permanently stop every node that is not kept");
  }
  Farewell farewell = FarewellTo(others, layouts, statistics);
  if (!others.empty()) {
    farewell.warnings.push_back(
        "Make sure that " + NodeNames(others) +
        " cannot run again. Until the lost side hears of the take-over, it would still serve "
        "clients and grant locks, and those writes would never reach this side.");
    farewell.warnings.emplace_back(
        "A change that only the lost side knew of is undone. A keyspace that was created just before the "
        "loss "
        "may be missing, with all its keys.");
  }
  farewell.warnings.emplace_back(
      "Backups made so far can still be restored. The next backup needs a new directory, because the cluster "
      "id changes.");
  if (!others.empty() &&
      VotersUp(layouts.view->layout, statistics).size() >= layouts.view->layout.majority()) {
    farewell.warnings.push_back(
        "A majority of the voters is up, so this would be enough: gyre cluster give-up" + Arguments(others));
  }
  return farewell;
}

std::vector<std::string> ObstaclesTo(const View& base, const View& next, const Nodes& forced,
                                     const ClusterStatistics& statistics) {
  const Layout& layout = base.layout;
  if (const absl::Status status = CheckNoneIsCutOff(MembersOf(layout), statistics); !status.ok())
    return {std::string(status.message())};
  if (const Nodes voters = VotersUp(layout, statistics); voters.size() < layout.majority()) {
    const Nodes up = Those(RemainingOf(layout), [&](NodeId node) { return IsUp(statistics, node); });
    return {OfVoters(voters, layout, "can be reached") +
            " to change the layout: start the others. If they are gone for good, first run gyre cluster "
            "take-over --keep" +
            Arguments(up)};
  }
  // It awaits the rows of former members (kAwaitingHandover). A rebalance would end that wait.
  if (const NodeId only = layout.members.front().id; layout.members.size() == 1 && !layout.removed.empty() &&
                                                     IsUp(statistics, only) && statistics.at(only).filling) {
    return {
        "the only member is refilling from nodes that have left: wait for that with gyre cluster status "
        "--wait"};
  }
  std::vector<std::string> obstacles;
  for (const Member& member : next.layout.members) {
    if (base.ring.IndexOf(member.id) >= 0 || IsUp(statistics, member.id)) continue;
    obstacles.push_back("the new " + NodeName(member.id) +
                        " cannot be reached: start it, or plan without it");
  }
  if (Strands(base, next, layout.given_up)) {
    const Nodes staying = Those(MembersOf(next.layout), [&](NodeId node) { return layout.GaveUp(node); });
    obstacles.push_back("some keys would have too few replicas left beside " + NodeNames(staying) +
                        ", given up: name those in this plan by --replace or --remove");
  }
  const auto is_gone = [&](NodeId node) { return layout.GaveUp(node) || IsIn(forced, node); };
  const Nodes away =
      Those(MembersOf(layout), [&](NodeId node) { return !IsUp(statistics, node) && !is_gone(node); });
  if (away.empty() || !next.layout.moves()) return obstacles;
  const Nodes missed = MissedBy(base, next, away, Those(MembersOf(layout), is_gone), statistics);
  if (missed.empty()) return obstacles;
  const bool all_leave =
      std::ranges::none_of(missed, [&](NodeId node) { return next.ring.IndexOf(node) >= 0; });
  obstacles.push_back("the rebalance would stall without " + NodeNames(missed) +
                      ": start each node that is down. If one is gone for good, " +
                      (all_leave ? "apply this plan with --force"
                                 : "run gyre cluster give-up" + Arguments(missed) +
                                       " and plan again, or name it in this plan by --remove or --replace "
                                       "and apply that with --force"));
  return obstacles;
}

}  // namespace gyre
