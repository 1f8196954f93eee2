// Regions that cannot be reached or are behind, and the line that each region gets in the status.
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <utility>

#include "client/console/checkup.h"

namespace gyre::health {
namespace {

using RegionNames = std::vector<std::string>;

// Without those that are given up.
Nodes MembersIn(const Checkup& checkup, const RegionNames& regions) {
  return checkup.Where([&](const v1::Node& node) {
    return node.member() && !node.given_up() && std::ranges::count(regions, node.region()) > 0;
  });
}

bool HasCopiesIn(const v1::Keyspace& keyspace, const std::string& region) {
  return std::ranges::count(keyspace.copies(), region, &v1::RegionCopies::region) > 0;
}

// The other regions that share a keyspace with it, unless all their members are given up.
std::set<std::string> RegionsThatWriteTo(const Checkup& checkup, const std::string& region) {
  std::set<std::string> senders;
  for (const v1::Keyspace& keyspace : checkup.topology().keyspaces()) {
    if (!HasCopiesIn(keyspace, region)) continue;
    for (const v1::RegionCopies& copies : keyspace.copies()) senders.insert(copies.region());
  }
  std::erase_if(senders,
                [&](const auto& name) { return name == region || MembersIn(checkup, {name}).empty(); });
  return senders;
}

// Nobody knows which hints such a node holds.
bool HasSenderDown(const Checkup& checkup, const std::string& region) {
  const std::set<std::string> senders = RegionsThatWriteTo(checkup, region);
  return std::ranges::any_of(MembersIn(checkup, {senders.begin(), senders.end()}),
                             [](const v1::Node* node) { return !IsUp(*node); });
}

// The highest lag that a node reports for the region. Unset if a region that writes to it reports nothing.
std::optional<int64_t> LagMsOf(const Checkup& checkup, const std::string& region) {
  std::set<std::string> unheard = RegionsThatWriteTo(checkup, region);
  const std::string metric = "gyre_region_lag_seconds{peer_region=\"" + region + "\"}";
  double seconds = 0;
  for (const v1::Node& node : checkup.topology().nodes()) {
    const NodeReport& report = checkup.ReportOf(node);
    if (!report.error.empty() || !report.stats.counters().contains(metric)) continue;
    unheard.erase(node.region());
    seconds = std::max(seconds, checkup.Metric(node, metric));
  }
  if (seconds == 0 && !unheard.empty()) return std::nullopt;
  return static_cast<int64_t>(seconds * 1000);
}

// The hints that other regions hold for it, as far as they can be reached.
uint64_t HintsOwedTo(const Checkup& checkup, const std::string& region, bool only_if_up = false) {
  std::set<std::string> ids;
  for (const v1::Node* node : MembersIn(checkup, {region})) {
    if (!only_if_up || IsUp(*node)) ids.insert(node->id());
  }
  uint64_t owed = 0;
  for (const v1::Node& holder : checkup.topology().nodes()) {
    if (!IsUp(holder) || holder.region() == region) continue;
    for (const auto& [target, hints] : holder.facts().hints_for())
      owed += ids.contains(ToString(NodeId{target})) ? hints : 0;
  }
  return owed;
}

bool CallsFailIn(const Checkup& checkup, const std::string& region) {
  return std::ranges::any_of(checkup.quorums,
                             [&](const Quorums& each) { return each.fails_in.contains(region); });
}

// For nodes that are silent, and may be either stopped or cut off.
void AddStepsForSilent(Checkup& checkup, const Nodes& silent, std::vector<Step>& steps) {
  steps.push_back({"If the nodes have stopped, start them again:", StartCommands(checkup.survey, silent)});
  const std::string if_gone =
      "Declare them dead only if they are permanently lost. That discards every write that has not been "
      "replicated, including any that a disconnected region acknowledges later:";
  if (checkup.TakeAdvice("take-over", steps)) {
    steps.back().text = if_gone;
  } else if (checkup.Advises("give-up", *silent[0])) {
    std::string command = "gyre cluster give-up";
    for (const v1::Node* node : silent) command += " " + node->id();
    steps.push_back({if_gone, {command}});
  }
}

void CheckUnreachableRegions(Checkup& checkup) {
  const RegionNames regions = UnreachableRegions(checkup);
  if (regions.empty()) return;
  const Nodes nodes = MembersIn(checkup, regions);
  Nodes silent = nodes;
  std::erase_if(silent, [&](const v1::Node* node) { return checkup.Advises("restore-link", *node); });
  const std::string there = checkup.KeyspacesWhere([](const Quorums& each) { return each.exposed > 0; });
  const bool fail =
      std::ranges::any_of(regions, [&](const auto& name) { return CallsFailIn(checkup, name); });
  Finding finding = {
      .kind = "region-unreachable",
      .severity = fail ? Severity::kUnavailable : Severity::kDegraded,
      .title = RegionsText(regions) + " cannot be reached",
      .cause =
          silent.empty()
              ? "The nodes there run, but their link with " + checkup.topology().region() + " is cut."
              : "From " + checkup.topology().region() + ", a cut link looks the same as nodes that are down.",
      .impact = (there.empty() ? ""
                               : "A region that is only disconnected may still be acknowledging writes to " +
                                     there + ". ") +
                "Tombstones stay on disk, and rebalances and refills may wait.",
      .steps = {{"If the link is cut, repair it. The regions then converge automatically:",
                 {LinkCommand(checkup.survey, *nodes[0])}}},
      .screens = {"nodes", "hints", "deletes"},
      .runbook = "Regions",
      .nodes = IdsOf(nodes),
      .since_ms = checkup.survey.status_ms -
                  static_cast<int64_t>(std::ranges::min(nodes, {}, &v1::Node::state_ms)->state_ms())};
  // That advice would list every pair of nodes. Links within a region show once this one is repaired.
  if (silent.size() < nodes.size()) checkup.advice_shown.insert("restore-link");
  if (!silent.empty()) AddStepsForSilent(checkup, silent, finding.steps);
  checkup.findings.push_back(std::move(finding));
}

void CheckRegionsBehind(Checkup& checkup) {
  constexpr int64_t kRoutineMs = 30'000;
  constexpr int64_t kCatchesUpWithinMs = 15 * kMinuteMs;
  RegionNames regions;
  int64_t lag_ms = 0;
  uint64_t hints = 0;
  bool stuck = false;
  for (const std::string& region : checkup.topology().regions()) {
    const Nodes up = checkup.Where(
        [&](const v1::Node& node) { return node.member() && IsUp(node) && node.region() == region; });
    const int64_t its_ms = LagMsOf(checkup, region).value_or(0);
    if (up.empty() || its_ms < kRoutineMs) continue;
    // Then the lag is only a bound, and the node that is down has a finding of its own.
    if (HasSenderDown(checkup, region) && HintsOwedTo(checkup, region, /*only_if_up=*/true) == 0) continue;
    regions.push_back(region);
    lag_ms = std::max(lag_ms, its_ms);
    hints += HintsOwedTo(checkup, region);
    // After a long cut the lag is high, but the region has had no time to catch up.
    const auto is_long_up = [](const v1::Node& node) {
      return !node.member() || !IsUp(node) || node.state_ms() >= kCatchesUpWithinMs;
    };
    stuck |= its_ms >= kCatchesUpWithinMs && std::ranges::all_of(checkup.topology().nodes(), is_long_up);
  }
  if (regions.empty()) return;
  checkup.findings.push_back(
      {.kind = "region-behind",
       .severity = stuck ? Severity::kDegraded : Severity::kRecovering,
       .title = RegionsText(regions) + (regions.size() == 1 ? " is" : " are") + " up to " +
                HumanDuration(std::max<int64_t>(lag_ms, 0)) + " behind",
       .cause =
           "The link was cut, or the link or a node there is too slow for the writes. Other regions have " +
           HumanCount(hints, "hint") + " left to deliver.",
       .impact = "Local reads there miss those writes. If the region that accepted the writes is lost now, "
                 "they are lost too.",
       .steps = {{"If the number of hints is falling, wait. Otherwise reduce the write load, or use a faster "
                  "link:",
                  {"gyre cluster hints"}}},
       .screens = {"hints"},
       .runbook = "Regions",
       .nodes = IdsOf(MembersIn(checkup, regions))});
}

// Transaction records lie in the catalog, and all streams share one keyspace. So a table is no safer than
// those two, nor an index than its own keyspace.
void CheckDynamoDbCopies(Checkup& checkup) {
  const auto& keyspaces = checkup.topology().keyspaces();
  const auto catalog = std::ranges::find(keyspaces, std::string("dynamodb"), &v1::Keyspace::name);
  if (catalog == keyspaces.end() || catalog->copies().empty()) return;
  std::vector<RegionCopies> wanted = RegionCopiesOfWire(*catalog);
  const std::string has = CopiesText(wanted);
  std::vector<std::string> differing;
  for (const v1::Keyspace& keyspace : keyspaces) {
    if (!keyspace.name().starts_with("dynamodb") || CopiesOfWire(keyspace) == CopiesOfWire(*catalog))
      continue;
    differing.push_back('"' + keyspace.name() + '"');
    for (const v1::RegionCopies& copies : keyspace.copies()) {
      if (std::ranges::count(wanted, copies.region(), &RegionCopies::region) == 0)
        wanted.push_back({copies.region(), 0});
    }
  }
  if (differing.empty()) return;
  checkup.findings.push_back(
      {.kind = "dynamodb-copies",
       .severity = Severity::kWarning,
       .title = "The DynamoDB keyspaces have different copies",
       .cause = "The catalog \"dynamodb\" has " + has + ", unlike " + Some(differing) + ".",
       .impact =
           "A table survives the loss of a region only if the catalog, its indexes and the streams do, too.",
       .steps = {{"Give them all the same copies, such as the catalog's:",
                  PlanAndApply(" --copies 'dynamodb*:" + CopiesText(wanted) +
                               "' --home 'dynamodb*:" + wanted[0].region + "'")}},
       .screens = {"keyspaces"},
       .runbook = "Regions"});
}

// `lost` gives each lost region 0 copies. A plan also has to name a new home where there is a choice, and
// new copies where none are left.
Step StepThatRemovesCopies(const Checkup& checkup, const std::vector<RegionCopies>& lost) {
  const auto is_lost = [&](const RegionCopies& each) {
    return std::ranges::count(lost, each.region, &RegionCopies::region) > 0;
  };
  const std::string& here = checkup.topology().region();
  const size_t members_here = MembersIn(checkup, {here}).size();
  std::string options = " --copies '*:" + CopiesText(lost) + "'";
  std::vector<std::string> gone;
  for (const v1::Keyspace& keyspace : checkup.topology().keyspaces()) {
    std::vector<RegionCopies> left = RegionCopiesOfWire(keyspace);
    if (left.empty() || !is_lost(left[0])) continue;
    std::erase_if(left, is_lost);
    if (left.size() > 1)
      options += " --home " + keyspace.name() + ":" + std::ranges::max(left, {}, &RegionCopies::n).region;
    if (!left.empty()) continue;
    absl::StrAppend(&options, " --copies ", keyspace.name(), ":", here, "=",
                    std::min<size_t>(keyspace.n(), members_here));
    gone.push_back('"' + keyspace.name() + '"');
  }
  return {"Or continue without the lost region. " +
              (gone.empty() ? "" : "The keys of " + Some(gone) + " can be recovered only from a backup. ") +
              "First remove the region's copies, and then look again:",
          PlanAndApply(options)};
}

std::string StateOfRegion(const Checkup& checkup, const std::string& region, const Nodes& members) {
  if (std::ranges::all_of(members, &v1::Node::given_up)) return "lost";
  if (std::ranges::count(UnreachableRegions(checkup), region) > 0) return "unreachable";
  if (CallsFailIn(checkup, region)) return NameOf(Severity::kUnavailable);
  for (const Finding& finding : checkup.findings) {
    const auto is_named = [&](const v1::Node* node) {
      return std::ranges::count(finding.nodes, node->id()) > 0;
    };
    if (finding.is_problem() && std::ranges::any_of(members, is_named))
      return NameOf(std::min(finding.severity, Severity::kDegraded));
  }
  return "healthy";
}

}  // namespace

std::vector<std::string> UnreachableRegions(const Checkup& checkup) {
  if (!checkup.has_regions()) return {};
  RegionNames regions;
  for (const std::string& region : checkup.topology().regions()) {
    const Nodes nodes = MembersIn(checkup, {region});
    const auto answers = [](const v1::Node* node) { return IsUp(*node) || RefusesWrites(*node); };
    if (!nodes.empty() && std::ranges::none_of(nodes, answers)) regions.push_back(region);
  }
  return regions;
}

void AddStepsForLostRegions(const Checkup& checkup, std::vector<Step>& steps) {
  if (!checkup.has_regions() || checkup.rebalancing()) return;
  std::vector<RegionCopies> emptied;
  std::string removals;
  for (const std::string& region : checkup.topology().regions()) {
    if (!MembersIn(checkup, {region}).empty()) continue;
    for (const v1::Node* node : checkup.Where(&v1::Node::member))
      removals += node->region() == region ? " " + node->id() : "";
    if (std::ranges::any_of(checkup.topology().keyspaces(),
                            [&](const v1::Keyspace& each) { return HasCopiesIn(each, region); }))
      emptied.push_back({region, 0});
  }
  if (removals.empty()) return;
  // The node's own advice mentions both ways in one text.
  steps.front().text =
      "To rebuild what is lost, start a new node for each in the same region, and apply this plan:";
  if (!emptied.empty()) {
    steps.push_back(StepThatRemovesCopies(checkup, emptied));
  } else {
    steps.push_back(
        {"Or continue without the lost region, which has no copies:", PlanAndApply(" --remove" + removals)});
  }
}

void CheckRegions(Checkup& checkup) {
  if (!checkup.has_regions()) return;
  CheckUnreachableRegions(checkup);
  CheckRegionsBehind(checkup);
  CheckDynamoDbCopies(checkup);
}

std::vector<RegionHealth> HealthOfRegions(const Checkup& checkup) {
  std::vector<RegionHealth> all;
  const auto& losses = checkup.survey.status.region_losses();
  for (int i = 0; checkup.has_regions() && i < checkup.topology().regions_size(); ++i) {
    const std::string& name = checkup.topology().regions(i);
    const Nodes members =
        checkup.Where([&](const v1::Node& node) { return node.member() && node.region() == name; });
    all.push_back({.name = name,
                   .state = StateOfRegion(checkup, name, members),
                   .members = std::ssize(members),
                   .up = std::ranges::count_if(members, [](const v1::Node* node) { return IsUp(*node); }),
                   .lag_ms = LagMsOf(checkup, name),
                   .lag_is_unknown = HasSenderDown(checkup, name),
                   .hints_owed = HintsOwedTo(checkup, name),
                   .loss = i < losses.size() ? Sentence(losses[i]) : ""});
  }
  return all;
}

}  // namespace gyre::health
