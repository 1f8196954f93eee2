// Runs the checks, and sums their findings up in one line.
#include "client/console/health.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <utility>

#include "client/console/checkup.h"

namespace gyre::health {
namespace {

Health NotFormed(const Checkup& checkup) {
  const std::string& obstacle = checkup.survey.status.formation_obstacle();
  const bool lacks_zones = checkup.survey.status.formation_needs_zones();
  return {
      "unavailable",
      "Unavailable: the cluster has not formed yet.",
      {{.kind = "not-formed",
        .severity = Severity::kUnavailable,
        .title = checkup.asked().id() + " belongs to no cluster yet",
        .cause = lacks_zones ? obstacle
                             : absl::StrCat("It is waiting for a seed that is a member, or for "
                                            "cluster.bootstrap_expect nodes. It knows ",
                                            checkup.topology().nodes_size(), ".", obstacle.empty() ? "" : " ",
                                            obstacle),
        .impact = "It serves no reads or writes.",
        .steps = {{lacks_zones
                       ? "Follow that advice, and restart the nodes. The log has it, too:"
                       : "Start the other nodes with the same cluster.seeds. The log says what it waits for:",
                   {LogCommand(checkup.survey, checkup.asked())}}}}}};
}

// Empty if every key has its quorums.
std::string FailingCalls(const Checkup& checkup) {
  const std::string reads = checkup.KeysThatAre(&Quorums::unreadable);
  const std::string writes = checkup.KeysThatAre(&Quorums::unwritable);
  if (reads == writes) return reads.empty() ? "" : " Reads and writes lack a quorum for " + reads + ".";
  return (reads.empty() ? "" : " Reads lack a quorum for " + reads + ".") +
         (writes.empty() ? "" : " Writes lack a quorum for " + writes + ".");
}

// For a cluster with problems in which FailingCalls finds nothing.
std::string QuorumsLeft(const Checkup& checkup) {
  if (checkup.quorums.empty() || (checkup.rebalancing() && !checkup.survey.other_ring)) return "";
  if (!checkup.KeysThatAre(&Quorums::needs_damaged).empty()) return " Reads of damaged rows can fail.";
  const bool tight =
      std::ranges::any_of(checkup.quorums, [](const Quorums& each) { return each.spare <= 0; });
  return absl::StrCat(UnreachableRegions(checkup).empty() ? " Every" : " Elsewhere, every",
                      " key has a quorum", tight ? ", but some have no replica to spare." : ".");
}

// Follows FailingCalls, if some regions are spared.
std::string WhereCallsFail(const std::vector<RegionHealth>& regions) {
  std::vector<std::string> names;
  for (const RegionHealth& region : regions) {
    if (region.state == NameOf(Severity::kUnavailable)) names.push_back(region.name);
  }
  return names.empty() || names.size() == regions.size() ? ""
                                                         : " That affects clients in " + Some(names) + ".";
}

// For a healthy cluster. The claim covers both the quorums and the acknowledged writes, or names the
// exception.
std::string FailuresTolerated(const Checkup& checkup, size_t members) {
  if (members == 1) return " There is no second copy of its data.";
  if (checkup.quorums.empty()) return "";
  const std::string tight = checkup.KeyspacesWhere([](const Quorums& each) { return each.spare <= 0; });
  if (!tight.empty()) return " There is no replica to spare in " + tight + ".";
  const auto may_stop = [](const v1::Node& node) {
    return node.member() && !node.facts().stop_claimed_by().empty();
  };
  if (const size_t claimed = checkup.Where(may_stop).size(); claimed > 0)
    return " A restart is reserved for " + HumanCount(claimed, "node") + ".";
  const std::string hasty =
      checkup.KeyspacesWhere([](const Quorums& each) { return each.write_quorum == 1; });
  if (!hasty.empty())
    return " Tolerates one node failure, but that can lose the latest writes to " + hasty + " (W = 1).";
  int64_t failures = INT64_MAX;
  for (const Quorums& each : checkup.quorums)
    failures = std::min({failures, each.spare, each.write_quorum - 1});
  return failures == 1 ? " Tolerates one node failure."
                       : absl::StrCat(" Tolerates ", failures, " node failures.");
}

NodeState StateOf(const Checkup& checkup, const v1::Node& node) {
  using enum Severity;
  const v1::NodeFacts& facts = node.facts();
  if (node.given_up()) return {"given up", kUnavailable};
  if (!node.member()) return {IsUp(node) ? "not added" : "gone", kNote};
  if (!IsUp(node)) return {RefusesWrites(node) ? "read-only" : "down", kUnavailable};
  if (facts.closed()) return {"closed", kUnavailable};
  if (RefusesWrites(node)) return {"read-only", kWarning};
  if (IsDamaged(node)) return {"damaged", kWarning};
  if (facts.filling()) return {"refilling", kWarning};
  if (facts.abstains() || facts.layout_vote_lost()) return {"no vote", kWarning};
  if (!facts.stop_claimed_by().empty()) return {"may stop", kWarning};
  if (!checkup.ReportOf(node).error.empty()) return {"no answer", kWarning};
  if (!checkup.Stays(node)) return {"leaving", kNote};
  return {};
}

Health Judge(Checkup& checkup) {
  if (checkup.topology().layout_epoch() == 0) return NotFormed(checkup);
  CheckRegions(checkup);  // It comes first, because the others leave out the nodes that it has named.
  CheckReplicas(checkup);
  CheckClocks(checkup);
  CheckMachines(checkup);
  CheckUpkeep(checkup);
  CheckMembership(checkup);  // It comes last, because it shows all advice that no other check has taken.
  std::ranges::stable_sort(checkup.findings, std::greater(), &Finding::severity);

  const Nodes members = checkup.Where(&v1::Node::member);
  const Nodes up = checkup.Where([](const v1::Node& node) { return node.member() && IsUp(node); });
  const Nodes unasked = checkup.Where([&](const v1::Node& node) {
    const NodeReport& report = checkup.ReportOf(node);
    return node.member() && report.answered_ms == 0 && report.error.empty();
  });
  std::vector<RegionHealth> regions = HealthOfRegions(checkup);
  std::string verdict = "healthy";
  std::string claim = FailingCalls(checkup);
  if (!claim.empty()) {
    verdict = NameOf(Severity::kUnavailable);
    claim += WhereCallsFail(regions);
  } else if (!checkup.findings.empty() && checkup.findings[0].is_problem()) {
    verdict = NameOf(checkup.findings[0].severity);
    claim = QuorumsLeft(checkup);
  } else if (!unasked.empty()) {
    verdict = "checking";
    claim = " Still to be asked for details: " + HumanCount(unasked.size()) + ".";
  } else {
    claim = FailuresTolerated(checkup, members.size());
  }
  if (const auto away = UnreachableRegions(checkup); !away.empty())
    claim = " " + RegionsText(away) + " cannot be reached." + claim;
  const std::string count = members.size() == 1 && up.size() == 1
                                ? "the only node is up"
                                : HumanCount(up.size()) + " of " + HumanCount(members.size(), "node") +
                                      (up.size() == 1 ? " is up" : " are up");
  return {verdict, Sentence(verdict + ": " + count) + claim, std::move(checkup.findings), std::move(regions)};
}

}  // namespace

const char* NameOf(Severity severity) {
  constexpr const char* kNames[] = {"note", "warning", "recovering", "degraded", "unavailable"};
  return kNames[static_cast<size_t>(severity)];
}

Health HealthOf(const Survey& survey, int64_t now_ms, int64_t own_expiry_s) {
  Checkup checkup = {survey, now_ms, own_expiry_s};
  Health health = Judge(checkup);
  for (const v1::Node& node : checkup.topology().nodes()) {
    if (NodeState state = StateOf(checkup, node); state.severity) health.states[node.id()] = std::move(state);
  }
  return health;
}

}  // namespace gyre::health
