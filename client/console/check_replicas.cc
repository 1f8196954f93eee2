// Replicas that do not serve: nodes that are down, and stores that are full, damaged or lost.
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <map>

#include "client/console/checkup.h"
#include "client/console/disk_causes.h"

namespace gyre::health {
namespace {

constexpr char kWaitForHealth[] = "gyre cluster status --wait";

// " 75% of the keys have 2 of 3 copies.", for the N that most keyspaces have.
std::string CopiesLeft(const Checkup& checkup) {
  std::map<Copies, int> keyspaces;
  for (const Quorums& each : checkup.quorums) ++keyspaces[each.placement];
  const Quorums usual =
      std::ranges::max(checkup.quorums, {}, [&](const Quorums& each) { return keyspaces[each.placement]; });
  const int64_t n = usual.copies;
  const std::vector<double> parts = checkup.survey.CopiesLeft(usual.placement, IsReadable);
  std::vector<std::string> lacking;
  for (size_t left = 0; left + 1 < parts.size(); ++left) {
    if (parts[left] > 0)
      lacking.push_back(absl::StrCat(Percent(parts[left]), " of the keys have ", left, " of ", n, " copies"));
  }
  return lacking.empty() ? "" : " " + Sentence(absl::StrJoin(lacking, ", "));
}

// Whether each acknowledged write is still on a node that serves.
std::string FateOfWrites(const Checkup& checkup) {
  const Nodes missing =
      checkup.Where([](const v1::Node& node) { return node.member() && !IsReadable(node); });
  if (const std::string exposed = checkup.KeysThatAre(&Quorums::exposed); !exposed.empty()) {
    const bool all_up = std::ranges::all_of(missing, [](const v1::Node* node) { return IsUp(*node); });
    return "Recent writes to " + exposed +
           (all_up ? " may have existed only in the lost stores."
                   : " may exist only on the down nodes, so keep their disks.");
  }
  if (std::ranges::any_of(checkup.quorums, [&](const Quorums& each) {
        return each.sloppy && std::ssize(missing) >= each.write_quorum;
      }))
    return "Writes that one of them took as a fallback may be only on these nodes: keep their disks.";
  const Nodes damaged = checkup.Where([&](const v1::Node& node) {
    return node.member() && IsReadable(node) && (IsDamaged(node) || checkup.LastingMs(node, "damage"));
  });
  const auto may_hold_data = [](const v1::Leaver& leaver) {
    return !leaver.handed_over() && !leaver.node().given_up();
  };
  if (!damaged.empty() || std::ranges::any_of(checkup.survey.status.leavers(), may_hold_data))
    return "Another node is damaged, or has left without handing its data over: keep all disks.";
  return "Writes acknowledged at their keyspace's current W are safe.";
}

std::string ImpactOfMissingCopies(const Checkup& checkup) {
  if (checkup.rebalancing())
    return "During a rebalance, the number of copies left is not known. Keep all disks until it ends.";
  return checkup.quorums.empty() ? "" : FateOfWrites(checkup) + CopiesLeft(checkup);
}

Severity UnlessCallsFail(const Checkup& checkup, Severity severity) {
  const auto fails = [](const Quorums& each) { return each.unreadable > 0 || each.unwritable > 0; };
  return std::ranges::any_of(checkup.quorums, fails) ? Severity::kUnavailable : severity;
}

std::vector<Step> StepsForDown(Checkup& checkup, const Nodes& down) {
  const bool one = down.size() == 1;
  std::vector<Step> steps = {{one ? "Restart it, and it catches up automatically:"
                                  : "Restart them, and they catch up automatically:",
                              StartCommands(checkup.survey, down)}};
  const std::string if_gone = one ? "If it is permanently lost, " : "If they are permanently lost, ";
  if (checkup.TakeAdvice("take-over", steps)) {
    steps.back().text = if_gone + "and not just unreachable, let the remaining nodes take over:";
  } else if (checkup.TakeAdvice("give-up", steps)) {
    steps.back().text = if_gone + (one ? "declare it dead. The status then shows how to replace it:"
                                       : "declare them dead. The status then shows how to replace them:");
    // The node's advice also names removed nodes that are down. Those may only be restarting.
    std::string& command = steps.back().commands.front() = "gyre cluster give-up";
    for (const v1::Node* node : down) command += " " + node->id();
  } else if (!checkup.rebalancing() && checkup.survey.status.layout_blocked().empty()) {
    steps.push_back({if_gone + "check again in a few seconds. The status then shows the next step."});
  }
  return steps;
}

void CheckDown(Checkup& checkup) {
  // The nodes that are left out here have findings of their own.
  const Nodes down = checkup.Where([&](const v1::Node& node) {
    return node.member() && !IsUp(node) && !node.given_up() && checkup.Stays(node) && !RefusesWrites(node) &&
           !checkup.Advises("restore-link", node) && !checkup.Advises("upgrade", node) &&
           !checkup.Names("region-unreachable", node);
  });
  checkup.Add("down", down, "is down", "are down", [&](const v1::Node& first) -> Finding {
    const auto in_zone = [&](const v1::Node* node) { return node->zone() == first.zone(); };
    const bool one_zone = down.size() > 1 && !first.zone().empty() && std::ranges::all_of(down, in_zone);
    return {.severity = UnlessCallsFail(checkup, Severity::kDegraded),
            .cause = checkup.topology().answered_by() + " cannot reach " +
                     (down.size() == 1 ? "it." : "them.") +
                     (one_zone ? " All are in zone " + first.zone() + "." : ""),
            .impact = ImpactOfMissingCopies(checkup),
            .steps = StepsForDown(checkup, down),
            .screens = {"nodes", "ring", "hints", "deletes"},
            .runbook = "What is lost",
            .since_ms = checkup.survey.status_ms -
                        static_cast<int64_t>(std::ranges::max(down, {}, &v1::Node::state_ms)->state_ms())};
  });
}

void CheckDead(Checkup& checkup) {
  const Nodes dead = checkup.Where(
      [&](const v1::Node& node) { return node.member() && node.given_up() && checkup.Stays(node); });
  checkup.Add("given-up", dead, "was declared dead", "were declared dead", [&](const v1::Node&) -> Finding {
    std::vector<Step> steps;
    if (checkup.TakeAdvice("replace", steps)) {
      AddStepsForLostRegions(checkup, steps);
    } else {
      steps = {{"Wait for the rebalance to finish first:", {"gyre cluster moves"}}};
    }
    return {.severity = UnlessCallsFail(checkup, Severity::kDegraded),
            .cause =
                "A node that was declared dead counts as a replica that is down, until it is replaced or "
                "removed.",
            .impact = ImpactOfMissingCopies(checkup),
            .steps = steps,
            .runbook = "What is lost"};
  });
  const Nodes leaving = checkup.Where(
      [&](const v1::Node& node) { return node.member() && !IsUp(node) && !checkup.Stays(node); });
  checkup.Add("replacing", leaving, "is down, and is", "are down, and are", [&](const v1::Node&) -> Finding {
    std::vector<Step> steps = {
        {"Wait for the rebalance. If it stalls, start the nodes that are down:", {"gyre cluster moves"}}};
    checkup.TakeAdvice("give-up", steps);
    return {.severity = UnlessCallsFail(checkup, Severity::kRecovering),
            .title = " being replaced or removed",
            .impact = ImpactOfMissingCopies(checkup),
            .steps = steps,
            .screens = {"nodes", "movement"},
            .runbook = "Replace a dead node"};
  });
}

void CheckRefusedWrites(Checkup& checkup) {
  Nodes nodes = checkup.Where(RefusesWrites);
  // Only the first is explained, so prefer one whose disk metrics are known.
  std::ranges::stable_partition(
      nodes, [&](const v1::Node* node) { return checkup.Metric(*node, "gyre_disk_reserve_bytes") > 0; });
  checkup.Add(
      "refuses-writes", nodes, "refuses writes", "refuse writes", [&](const v1::Node& node) -> Finding {
        const bool fail = !checkup.KeysThatAre(&Quorums::unwritable).empty();
        const Finding finding = {
            .severity = fail ? Severity::kUnavailable : Severity::kDegraded,
            .cause = node.id() + " reports: " + node.facts().refuses_writes() + ".",
            .impact = fail ? "Stored data is safe, but too few replicas accept writes."
                           : "Stored data is safe. The other replicas accept the writes, and keep hints.",
            .steps = {{"Free some space, or repair the file system. Writes then resume automatically:",
                       {OnHost(node, "df -h"), LogCommand(checkup.survey, node)}}},
            .screens = {"nodes", "hints"},
            .runbook = "Disks",
            .since_ms = checkup.SinceMs(nodes, "writes_refused")};
        return WithDiskCauses(checkup, node, finding);
      });
}

void CheckDamage(Checkup& checkup) {
  Nodes nodes = checkup.Where([](const v1::Node& node) { return IsUp(node) && IsDamaged(node); });
  std::ranges::stable_partition(
      nodes, [](const v1::Node* node) { return !node->facts().rebuild_obstacle().empty(); });
  checkup.Add("damaged", nodes, "has a damaged store", "have damaged stores", [&](const v1::Node& node) {
    const v1::NodeFacts& facts = node.facts();
    Finding finding = {.cause = node.id() + " reports: " +
                                (facts.damage().empty() ? "a file cannot be read" : facts.damage()) + ".",
                       .impact = "Reads of the damaged rows depend on the other replicas.",
                       .runbook = "Disks",
                       .since_ms = checkup.SinceMs(nodes, "damage")};
    if (!facts.rebuild_obstacle().empty()) {
      finding.cause += " The store is not rebuilt yet, because " + facts.rebuild_obstacle() + ".";
    } else if (facts.damaged()) {
      finding.cause += " It is preparing to rebuild its store.";
      finding.severity = Severity::kRecovering;
    }
    const bool alone = node.member() && std::ranges::any_of(checkup.quorums, [](const Quorums& each) {
                         return each.copies == 1;
                       });
    if (checkup.TakeAdvice("accept-damage", finding.steps) || alone) {
      if (finding.steps.empty() && !facts.rebuild_obstacle().empty())
        finding.steps.push_back(
            {"When that reason is gone, the status names the command that accepts the loss."});
      finding.severity = Severity::kUnavailable;
      finding.impact = "Rows without a second replica can be recovered only from a backup.";
    }
    if (facts.compactions_stopped()) finding.impact += " Compactions have stopped, so reads get slower.";
    finding.steps.push_back(
        {"Check the log to see whether you need to act. Replace the disk if damage recurs:",
         {LogCommand(checkup.survey, node)}});
    return finding;
  });
}

void CheckLostStores(Checkup& checkup) {
  const Nodes filling = checkup.Where(
      [](const v1::Node& node) { return node.member() && IsUp(node) && node.facts().filling(); });
  checkup.Add("refilling", filling, "is refilling its store", "are refilling their stores",
              [&](const v1::Node&) -> Finding {
                return {.severity = UnlessCallsFail(checkup, Severity::kRecovering),
                        .cause =
                            "A store that was lost or rebuilt serves no reads in a range until it has "
                            "fetched that range.",
                        .impact = ImpactOfMissingCopies(checkup),
                        .steps = {{"Keep all other nodes up until that ends. To see the time left:",
                                   {"gyre cluster moves"}}},
                        .screens = {"nodes", "repair"},
                        .runbook = "Disks",
                        .since_ms = checkup.SinceMs(filling, "filling")};
              });
  const Nodes closed =
      checkup.Where([](const v1::Node& node) { return IsUp(node) && node.facts().closed(); });
  checkup.Add("closed", closed, "cannot serve linearizable keys", "cannot serve linearizable keys",
              [&](const v1::Node&) -> Finding {
                checkup.advice_shown.insert("accept-loss");
                return {.severity = Severity::kUnavailable,
                        .cause = "A majority of the replicas of some keys have lost their stores.",
                        .impact = "Those keys are unavailable, and may have lost their latest writes.",
                        .steps = {{"To continue with the newest surviving values (this needs confirmation):",
                                   {"gyre cluster accept-loss"}}},
                        .runbook = "Closed linearizable keys"};
              });
  const Nodes voteless = checkup.Where([](const v1::Node& node) {
    const v1::NodeFacts& facts = node.facts();
    return node.member() && IsReadable(node) && !facts.closed() &&
           (facts.abstains() || facts.layout_vote_lost());
  });
  checkup.Add(
      "no-vote", voteless, "cannot vote yet", "cannot vote yet", [&](const v1::Node& node) -> Finding {
        return {.severity = UnlessCallsFail(checkup, Severity::kRecovering),
                .cause = "A node whose store was lost or rolled back must catch up before it votes again.",
                .impact = node.id() + (node.facts().abstains()
                                           ? " does not count for linearizable keys."
                                           : " does not count for changes of members and keyspaces."),
                .steps = {{"Keep all nodes up, and wait:", {kWaitForHealth}}},
                .runbook = "Disks"};
      });
}

// A busy cluster often has a few hints for a replica that was slow. They count only if they last, or if they
// date from before the replica came up.
void CheckHints(Checkup& checkup) {
  constexpr int64_t kRoutineMs = 30'000;
  constexpr int64_t kNoticedWithinMs = 2000;
  struct Owed {
    uint64_t hints = 0;
    int64_t lasting_ms = 0;
  };
  std::map<std::string, Owed> owed;
  for (const v1::Node* holder : checkup.Where(IsUp)) {
    const int64_t lasting_ms = checkup.LastingMs(*holder, "hints_held").value_or(0);
    for (const auto& [target, hints] : holder->facts().hints_for()) {
      Owed& all = owed[ToString(NodeId{target})];
      if (hints > 0) all = {all.hints + hints, std::max(all.lasting_ms, lasting_ms)};
    }
  }
  const Nodes nodes = checkup.Where([&](const v1::Node& node) {
    const Owed& its = owed[node.id()];
    return node.member() && IsReadable(node) && !RefusesWrites(node) && its.hints > 0 &&
           !checkup.Names("region-behind", node) &&
           its.lasting_ms >= std::min(kRoutineMs, static_cast<int64_t>(node.state_ms()) - kNoticedWithinMs);
  });
  checkup.Add("hints", nodes, "is catching up on missed writes", "are catching up on missed writes",
              [&](const v1::Node&) -> Finding {
                uint64_t hints = 0;
                for (const v1::Node* node : nodes) hints += owed[node->id()].hints;
                return {.severity = Severity::kRecovering,
                        .cause = "Other nodes have " + HumanCount(hints, "hint") + " left to deliver.",
                        .impact = std::string("Until then, reads with R = 1 can return older values.") +
                                  (std::ranges::any_of(checkup.quorums, &Quorums::sloppy)
                                       ? " Other reads, and deletes, can miss a write that a fallback has "
                                         "acknowledged, mainly if the replicas that have it do not answer."
                                       : ""),
                        .steps = {{"Wait for that before you restart another node:", {kWaitForHealth}}},
                        .screens = {"hints"}};
              });
}

}  // namespace

void CheckReplicas(Checkup& checkup) {
  CheckDown(checkup);
  CheckDead(checkup);
  CheckRefusedWrites(checkup);
  CheckDamage(checkup);
  CheckLostStores(checkup);
  CheckHints(checkup);
}

}  // namespace gyre::health
