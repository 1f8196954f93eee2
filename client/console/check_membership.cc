// Changes of the members: rebalances, nodes that join or leave, votes, links and versions.
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <map>
#include <utility>

#include "client/console/checkup.h"

namespace gyre::health {
namespace {

struct Progress {
  double done = 0;  // fraction
  double seconds_left = 0;
  bool unfinished = false;
  bool paused = false;
  bool aborted = false;
};

Progress ProgressOf(const Checkup& checkup) {
  Progress progress;
  double keys = 0, keys_done = 0, ranges = 0, ranges_done = 0;
  for (const v1::Node& node : checkup.topology().nodes()) {
    const std::optional<v1::MovesReply>& reply = checkup.ReportOf(node).moves;
    if (!reply) continue;
    progress.aborted |= reply->going_back();
    for (const v1::Move& move : reply->moves()) {
      const bool done = move.state() == v1::Move::DONE;
      keys += static_cast<double>(std::max(move.keys_total(), move.keys_done()));
      keys_done += static_cast<double>(move.keys_done());
      ranges += 1;
      ranges_done += done ? 1 : 0;
      progress.paused |= reply->paused() && !done;
      progress.seconds_left = std::max(progress.seconds_left, move.eta_seconds());
    }
  }
  progress.unfinished = ranges_done < ranges;
  progress.done = keys > 0 ? keys_done / keys : ranges_done / std::max(ranges, 1.0);
  return progress;
}

bool IsStalled(const Checkup& checkup, const Progress& progress) {
  const Nodes down = checkup.Where(
      [&](const v1::Node& node) { return checkup.Stays(node) && !node.given_up() && !IsUp(node); });
  return checkup.LastingMs(checkup.asked(), "moving") > 2 * kMinuteMs &&
         (progress.unfinished || !down.empty()) && checkup.With("fetching").empty();
}

void CheckRebalance(Checkup& checkup) {
  if (!checkup.rebalancing()) return;
  const Progress progress = ProgressOf(checkup);
  const std::string done = Percent(progress.done);
  const Nodes full = checkup.Where([&](const v1::Node& node) {
    return RefusesWrites(node) && checkup.Metric(node, "gyre_disk_is_low") > 0 &&
           checkup.AwaitsMovedRows(node);
  });
  Finding finding = {.kind = "rebalance",
                     .cause = Sentence(checkup.survey.status.rebalance_waits_for()),
                     .impact = "The old copies stay until the new ones are complete.",
                     .screens = {"movement", "ring", "deletes"},
                     .runbook = "Plans",
                     .since_ms = checkup.SinceMs({&checkup.asked()}, "moving")};
  if (progress.paused) {
    finding.title = "A rebalance is paused at " + done;
    finding.cause = "An operator has paused it.";
    finding.steps = {{"Resume it:", {"gyre cluster moves resume"}}};
  } else if (!checkup.With("rebalance_blocked").empty()) {
    finding.title = "A rebalance waits for a node that is down, at " + done;
    finding.steps = {{"Start that node again. To see what each node is doing:", {"gyre cluster moves"}}};
  } else if (!full.empty()) {
    finding.title = "A rebalance has run out of disk space at " + done;
    finding.cause = Some(IdsOf(full)) + " must receive more data, but " +
                    (full.size() == 1 ? "refuses" : "refuse") + " puts already.";
    finding.steps = {{"Enlarge those disks, or revert to the old placement:", {"gyre cluster moves abort"}}};
  } else if (IsStalled(checkup, progress)) {
    finding.title = "A rebalance has stalled at " + done;
    finding.steps = {{"All members that stay must be up, and accept writes. See which it waits for:",
                      {"gyre cluster moves"}},
                     {"Or revert to the old placement:", {"gyre cluster moves abort"}}};
  } else {
    finding.severity = Severity::kRecovering;
    finding.title =
        progress.aborted ? "An aborted rebalance is being undone" : "A rebalance is " + done + " done";
    if (progress.seconds_left >= 1)
      finding.title +=
          ", with about " + HumanDuration(static_cast<uint64_t>(progress.seconds_left * 1000)) + " left";
    // While rows move, the step that the protocol waits for is of no interest.
    if (progress.unfinished) finding.cause = "Nodes are fetching the ranges that the new layout gives them.";
    finding.steps = {{"No action is needed. To monitor it, or to pause it if it slows clients down:",
                      {"gyre cluster moves", "gyre cluster moves pause"}}};
  }
  checkup.findings.push_back(std::move(finding));
}

void CheckLeavers(Checkup& checkup) {
  Nodes done, busy, down;
  for (const v1::Leaver& leaver : checkup.survey.status.leavers()) {
    const v1::Node& node = leaver.node();
    if (IsUp(node)) (leaver.handed_over() ? done : busy).push_back(&node);
    if (!IsUp(node) && !leaver.handed_over() && !node.given_up()) down.push_back(&node);
  }
  // The newcomers of an aborted rebalance hand their rows over, too.
  for (const v1::Node* node : checkup.Where(IsUp)) {
    if (!node->member() && node->facts().dropping() && !checkup.rebalancing()) busy.push_back(node);
  }
  const auto describe = [](Severity severity, const char* impact, const Step& step) -> Finding {
    return {.severity = severity,
            .impact = impact,
            .steps = {step},
            .screens = {"movement", "deletes"},
            .runbook = "Add a node, remove a node"};
  };
  constexpr char kOnlyThere[] =
      "Some hints, and writes with W = 1, may be stored only there. Tombstones are kept meanwhile.";
  checkup.Add("left", done, "has left the cluster", "have left the cluster", [&](const v1::Node&) {
    if (std::ranges::any_of(done, [](const v1::Node* node) { return node->facts().refused_records() > 0; })) {
      return describe(Severity::kWarning,
                      "The members have refused some records as too old. Those were replaced or deleted "
                      "meanwhile, or are lost.",
                      {"You may stop the process. If keys are missing, restore them from a backup."});
    }
    return describe(Severity::kNote, "All data was handed over.",
                    {"You may stop the process, and delete its data directory."});
  });
  checkup.Add("leaving", busy, "has left, and is handing its data over",
              "have left, and are handing their data over", [&](const v1::Node&) {
                return describe(Severity::kRecovering, kOnlyThere,
                                {"Do not stop the process until this ends:", {"gyre cluster status --wait"}});
              });
  checkup.Add(
      "left-down", down, "was removed, but is down", "were removed, but are down", [&](const v1::Node&) {
        std::string command = "gyre cluster give-up";
        for (const v1::Node* node : down) command += " " + node->id();
        checkup.advice_shown.insert("give-up");
        return describe(
            Severity::kWarning, kOnlyThere,
            {"A removed node hands its data over if it is started within an hour. If it is permanently lost:",
             {command}});
      });
}

void CheckNewcomers(Checkup& checkup) {
  if (checkup.rebalancing()) return;
  const Nodes waiting = checkup.Where(
      [](const v1::Node& node) { return !node.member() && IsUp(node) && !node.facts().dropping(); });
  checkup.Add(
      "waiting", waiting, "waits to be added", "wait to be added", [&](const v1::Node& first) -> Finding {
        std::vector<Step> steps;
        const Nodes lost = checkup.Where([](const v1::Node& node) { return node.member() && !IsUp(node); });
        if (lost.size() == 1 && RegionOrDefault(lost[0]->region()) == RegionOrDefault(first.region()))
          steps.push_back(
              {"To replace " + lost[0]->id() + (lost[0]->given_up() ? ":" : ", declare it dead first. Then:"),
               PlanAndApply(" --replace " + lost[0]->id() + "=" + first.id())});
        std::string options;
        for (const v1::Node* node : waiting) options += " --add " + node->id();
        steps.push_back(
            {"To grow the cluster, see what would move, and then apply that plan:", PlanAndApply(options)});
        return {.severity = Severity::kNote,
                .impact = "A new node holds no data until a plan makes it a member.",
                .steps = steps,
                .screens = {"nodes", "movement"},
                .runbook = "Add a node, remove a node"};
      });
}

// A cluster of one node has probably formed by mistake. In a larger one, the seed may be merely outdated.
void CheckSeeds(Checkup& checkup) {
  const Nodes nodes = checkup.With("foreign_seed");
  const bool is_alone = checkup.Where(&v1::Node::member).size() == 1;
  checkup.Add(
      "foreign-seed", nodes, "has a seed in another cluster", "have seeds in another cluster",
      [&](const v1::Node& node) -> Finding {
        return {.severity = is_alone ? Severity::kDegraded : Severity::kWarning,
                .cause =
                    "Two clusters have formed, the lost side of a take-over still runs, or cluster.seeds "
                    "names a wrong address.",
                .impact = "Writes to one cluster never reach the other.",
                .steps =
                    {{"The log names the seed. If it is wrong, correct cluster.seeds and restart the node:",
                      {LogCommand(checkup.survey, node)}},
                     {"If a new node has formed a cluster by mistake, export its keys. Then start it with an "
                      "empty data directory, and import them."}},
                .runbook = "Add a node, remove a node",
                .since_ms = checkup.SinceMs(nodes, "foreign_seed")};
      });
}

void CheckGreetings(Checkup& checkup) {
  // CheckSeeds says the same of a node that has a seed there.
  const Nodes nodes = checkup.With("foreign_seed").empty() ? checkup.With("foreign_greeting") : Nodes();
  checkup.Add(
      "foreign-greeting", nodes, "is greeted by another cluster", "are greeted by another cluster",
      [&](const v1::Node& node) -> Finding {
        return {
            .severity = Severity::kDegraded,
            .cause =
                "Another cluster expects one of its own nodes at this address. A reinstalled seed may "
                "have formed a new cluster instead of joining its old one.",
            .impact =
                "Clients that use this address miss the other cluster's keys, and their writes never "
                "reach it.",
            .steps = {{"The log names the other cluster's nodes. If their cluster.seeds are wrong, correct "
                       "them:",
                       {LogCommand(checkup.survey, node)}},
                      {"If this cluster has formed by mistake, export its keys. Then start its nodes with "
                       "empty data directories, and with members of the other cluster in cluster.seeds. "
                       "Unset cluster.bootstrap_expect if it is 1."}},
            .runbook = "Add a node, remove a node",
            .since_ms = checkup.SinceMs(nodes, "foreign_greeting")};
      });
}

void CheckIgnoredTakeOver(Checkup& checkup) {
  const Nodes nodes = checkup.With("take_over_ignored");
  checkup.Add(
      "take-over-ignored", nodes, "ignores a take-over", "ignore a take-over",
      [&](const v1::Node&) -> Finding {
        return {.cause = "Other nodes have taken the cluster over, and cluster.ignore_take_over is set here.",
                .impact = "Writes to this side never reach the other.",
                .steps = {{"Export the keys that you need, and stop this side. To keep this side instead, "
                           "stop the other, and declare its nodes dead."}},
                .runbook = "What is lost",
                .since_ms = checkup.SinceMs(nodes, "take_over_ignored")};
      });
}

void CheckLayout(Checkup& checkup) {
  if (const std::string& why = checkup.survey.status.layout_blocked(); !why.empty()) {
    std::vector<Step> steps = {{"Bring all members up. Their votes are then restored automatically."}};
    checkup.TakeAdvice("take-over", steps);
    checkup.findings.push_back({.kind = "layout-blocked",
                                .title = "Members and keyspaces cannot be changed",
                                .cause = Sentence(why),
                                .steps = steps,
                                .screens = {"nodes", "keyspaces", "movement"},
                                .runbook = "What is lost"});
  }
  // Gossip lags by a moment, so the node's own answer counts as well.
  const uint64_t epoch = checkup.topology().layout_epoch();
  const Nodes others = checkup.Where([&](const v1::Node& node) {
    return node.member() && checkup.ReportOf(node).answered_ms != 0 && node.facts().layout_epoch() != epoch &&
           checkup.Metric(node, "gyre_layout_epoch") != static_cast<double>(epoch);
  });
  checkup.Add(
      "layout-differs", others, "uses another layout", "use another layout",
      [&](const v1::Node& node) -> Finding {
        return {
            .severity = Severity::kRecovering,
            .cause = absl::StrCat(node.id(), " has layout ", node.facts().layout_epoch(), ", and ",
                                  checkup.topology().answered_by(), " has ", epoch, "."),
            .impact = "Requests through the node with the older layout can fail.",
            .steps = {{"A change spreads within seconds. If this persists, look for a failing link or disk:",
                       {LogCommand(checkup.survey, node)}}},
            .runbook = "Clocks and layouts"};
      });
  const std::string demanding = checkup.KeyspacesWhere(
      [](const Quorums& each) { return std::max(each.read_quorum, each.write_quorum) > each.copies; });
  if (demanding.empty()) return;
  checkup.findings.push_back({.kind = "too-few-nodes",
                              .severity = Severity::kUnavailable,
                              .title = "The cluster has too few nodes for " + demanding,
                              .cause = "R or W is higher than the number of members.",
                              .steps = {{"Add nodes, or ask for fewer replicas:",
                                         {"gyre keyspace set KEYSPACE --r quorum --w quorum"}}},
                              .screens = {"keyspaces"}});
}

void CheckVersions(Checkup& checkup) {
  std::map<std::string, std::vector<std::string>> by_version;
  for (const v1::Node* node : checkup.Where(IsUp)) {
    if (node->member() && !node->facts().version().empty())
      by_version[node->facts().version()].push_back(node->id());
  }
  if (by_version.size() <= 1) return;
  std::string cause;
  for (const auto& [version, ids] : by_version)
    absl::StrAppend(&cause, cause.empty() ? "" : " ", version, " runs on ", Some(ids), ".");
  checkup.findings.push_back({.kind = "versions",
                              .severity = Severity::kNote,
                              .title = "The members run different versions",
                              .cause = cause,
                              .impact = "New features are refused until all run the newer one.",
                              .steps = {{"Finish the upgrade, one node at a time."}},
                              .runbook = "Upgrade, or restart all nodes"});
}

// This includes kinds of advice that a later release adds.
void CheckOtherAdvice(Checkup& checkup) {
  // The finding about those regions has a give-up of its own.
  if (!UnreachableRegions(checkup).empty()) checkup.advice_shown.insert("give-up");
  for (const v1::Advice& advice : checkup.survey.status.advice()) {
    Finding finding = {.kind = advice.kind(),
                       .title = "The cluster needs an operator",
                       .nodes = {advice.nodes().begin(), advice.nodes().end()}};
    if (advice.kind() == "restore-link") finding.title = "Some nodes cannot reach each other";
    if (advice.kind() == "upgrade") finding.title = "A node runs a release that is too old";
    if (checkup.TakeAdvice(advice.kind(), finding.steps)) checkup.findings.push_back(std::move(finding));
  }
}

}  // namespace

void CheckMembership(Checkup& checkup) {
  CheckSeeds(checkup);
  CheckGreetings(checkup);
  CheckIgnoredTakeOver(checkup);
  CheckLayout(checkup);
  CheckRebalance(checkup);
  CheckLeavers(checkup);
  CheckNewcomers(checkup);
  CheckVersions(checkup);
  CheckOtherAdvice(checkup);
}

}  // namespace gyre::health
