// Look-ups in a survey, and the parts that many findings have in common.
#include "client/console/checkup.h"

#include <absl/strings/str_replace.h>
#include <algorithm>
#include <utility>

namespace gyre::health {
namespace {

constexpr char kApplyPlan[] = "gyre cluster apply plan.json --wait";

}  // namespace

const v1::Node& Checkup::asked() const {
  const Nodes found = Where([&](const v1::Node& node) { return node.id() == topology().answered_by(); });
  return found.empty() ? v1::Node::default_instance() : *found[0];
}

bool Checkup::Stays(const v1::Node& node) const {
  NodeId id;
  return !survey.ring || (ParseNodeId(node.id(), id) && survey.ring->IndexOf(id) >= 0);
}

Nodes Checkup::Where(absl::FunctionRef<bool(const v1::Node&)> holds) const {
  Nodes nodes;
  for (const v1::Node& node : topology().nodes()) {
    if (holds(node)) nodes.push_back(&node);
  }
  // The length comes first, so that node-9 is before node-10.
  std::ranges::stable_sort(nodes, {}, [](const v1::Node* node) {
    return std::pair(node->name().size(), std::string_view(node->name()));
  });
  return nodes;
}

Nodes Checkup::With(const std::string& condition) const {
  return Where([&](const v1::Node& node) { return LastingMs(node, condition).has_value(); });
}

const NodeReport& Checkup::ReportOf(const v1::Node& node) const {
  static const NodeReport none;
  const auto found = survey.reports.find(node.id());
  return found == survey.reports.end() || !IsUp(node) ? none : found->second;
}

double Checkup::Metric(const v1::Node& node, const std::string& name) const {
  const auto& counters = ReportOf(node).stats.counters();
  return counters.contains(name) ? counters.at(name) : 0;
}

std::optional<int64_t> Checkup::LastingMs(const v1::Node& node, const std::string& condition) const {
  const auto& lasting = ReportOf(node).stats.lasting_ms();
  if (!lasting.contains(condition)) return std::nullopt;
  return static_cast<int64_t>(lasting.at(condition));
}

std::optional<int64_t> Checkup::SinceMs(const Nodes& nodes, const std::string& condition) const {
  std::optional<int64_t> since_ms;
  for (const v1::Node* node : nodes) {
    if (const auto lasting_ms = LastingMs(*node, condition))
      since_ms = std::min(since_ms.value_or(INT64_MAX), ReportOf(*node).answered_ms - *lasting_ms);
  }
  return since_ms;
}

bool Checkup::AwaitsMovedRows(const v1::Node& node) const {
  const std::optional<v1::MovesReply>& reply = ReportOf(node).moves;
  return rebalancing() && reply && !reply->going_back() &&
         std::ranges::any_of(reply->moves(),
                             [](const v1::Move& move) { return move.state() != v1::Move::DONE; });
}

int64_t Checkup::UndisturbedMs(const v1::Node& node) const {
  return LastingMs(node, "undisturbed").value_or(0);
}

std::string Checkup::KeysThatAre(double Quorums::* part) const {
  std::set<double> parts;
  for (const Quorums& each : quorums) {
    if (each.*part > 0) parts.insert(each.*part);
  }
  if (parts.empty()) return "";
  return (parts.size() > 1 ? "up to " : "") + Percent(*parts.rbegin()) + " of the keys in " +
         KeyspacesWhere([&](const Quorums& each) { return each.*part > 0; });
}

std::string Checkup::KeyspacesWhere(absl::FunctionRef<bool(const Quorums&)> holds) const {
  std::vector<std::string> names;
  for (const Quorums& each : quorums) {
    if (holds(each)) names.push_back('"' + each.keyspace + '"');
  }
  if (names.empty()) return "";
  return (names.size() == 1 ? "keyspace " : "keyspaces ") + Some(names);
}

bool Checkup::Names(const std::string& kind, const v1::Node& node) const {
  const auto found = std::ranges::find(findings, kind, &Finding::kind);
  return found != findings.end() && std::ranges::count(found->nodes, node.id()) > 0;
}

bool Checkup::Advises(const std::string& kind, const v1::Node& node) const {
  return std::ranges::any_of(survey.status.advice(), [&](const v1::Advice& advice) {
    return advice.kind() == kind && std::ranges::count(advice.nodes(), node.id()) > 0;
  });
}

bool Checkup::TakeAdvice(const std::string& kind, std::vector<Step>& steps) {
  if (!advice_shown.insert(kind).second) return false;
  const size_t before = steps.size();
  for (const v1::Advice& advice : survey.status.advice()) {
    if (advice.kind() != kind) continue;
    Step& step = steps.emplace_back(Step{advice.problem(), {advice.command()}});
    if (kind != "replace") continue;
    for (const v1::Node* lost : Where(&v1::Node::given_up))
      absl::StrReplaceAll({{lost->id() + "=NEW", lost->id() + "=" + SpareFor(*lost)}},
                          &step.commands.front());
    step.commands.emplace_back(kApplyPlan);
  }
  return steps.size() > before;
}

std::string Checkup::SpareFor(const v1::Node& lost) const {
  const Nodes spares = Where(
      [&](const v1::Node& node) { return !node.member() && IsUp(node) && node.address() == lost.address(); });
  if (!spares.empty()) return spares[0]->id();
  const Nodes waiting = Where([&](const v1::Node& node) {
    return !node.member() && IsUp(node) && RegionOrDefault(node.region()) == RegionOrDefault(lost.region());
  });
  return waiting.size() == 1 && Where(&v1::Node::given_up).size() == 1 ? waiting[0]->id() : "NEW";
}

void Checkup::Add(const std::string& kind, const Nodes& nodes, const std::string& one,
                  const std::string& several, absl::FunctionRef<Finding(const v1::Node&)> describe) {
  if (nodes.empty()) return;
  Finding finding = describe(*nodes[0]);
  finding.kind = kind;
  finding.nodes = IdsOf(nodes);
  finding.title.insert(
      0, nodes.size() == 1 ? nodes[0]->id() + " " + one : HumanCount(nodes.size(), "node") + " " + several);
  // No key depends on a node that has yet to be added.
  if (finding.severity >= Severity::kDegraded && std::ranges::none_of(nodes, &v1::Node::member))
    finding.severity = Severity::kWarning;
  findings.push_back(std::move(finding));
}

std::vector<std::string> IdsOf(const Nodes& nodes) {
  std::vector<std::string> ids(nodes.size());
  std::ranges::transform(nodes, ids.begin(), [](const v1::Node* node) { return node->id(); });
  return ids;
}

std::vector<std::string> StartCommands(const Survey& survey, const Nodes& nodes) {
  constexpr size_t kStartsMax = 4;
  std::vector<std::string> starts;
  for (const v1::Node* node : nodes) {
    if (starts.size() < kStartsMax && std::ranges::count(starts, StartCommand(survey, *node)) == 0)
      starts.push_back(StartCommand(survey, *node));
  }
  return starts;
}

std::vector<std::string> PlanAndApply(const std::string& options) {
  return {"gyre cluster plan" + options + " --out plan.json", kApplyPlan};
}

}  // namespace gyre::health
