// cluster status as JSON. docs/using/json.md lists the fields.
#include "client/cli/base/text.h"
#include "client/cli/cluster/advice.h"
#include "client/cli/cluster/leavers.h"
#include "client/cli/cluster/status_output.h"

namespace gyre::cli {
namespace {

Json NodeJson(const NodeStatus& node) {
  Json json = {{"id", node.id},
               {"address", node.address},
               {"zone", node.zone},
               {"machine", node.machine},
               {"weight", node.weight},
               {"state", node.state},
               {"state_ms", node.state_ms},
               {"member", node.member},
               {"tokens", node.tokens.size()},
               {"owned", node.owned},
               {"replicated", node.replicated},
               {"keys", node.keys},
               {"keys_estimated", !node.keys_exact},
               {"bytes", node.bytes},
               {"occupied_bytes", node.occupied_bytes},
               {"filling", node.filling},
               {"dropping", node.dropping},
               {"collectible", node.collectible},
               {"hints_held", node.hints_held},
               {"hints_owed", node.hints_owed},
               {"refuses_writes", node.refuses_writes},
               {"compactions_stopped", node.compactions_stopped},
               {"abstains", node.abstains},
               {"closed", node.closed},
               {"version", node.version},
               {"given_up", node.given_up},
               {"layout_vote_lost", node.layout_vote_lost},
               {"damaged", node.damaged},
               {"damage", node.damage},
               {"rebuild_obstacle", node.rebuild_obstacle},
               {"damage_met", node.damage_met},
               {"rows_healed", node.rows_healed},
               {"scrubbed_ms", node.scrubbed_ms},
               {"name", node.name}};
  if (!node.region.empty()) json["region"] = node.region;
  if (!node.step.empty()) json["step"] = node.step;
  if (!node.stop_claimed_by.empty()) json["stop_claimed_by"] = node.stop_claimed_by;
  return json;
}

Json StableCutJson(const StableCutInfo& cut) {
  Json blockers = Json::array();
  for (const auto& blocker : cut.blocked_by)
    blockers.push_back({{"node", blocker.node}, {"why", blocker.why}});
  Json lag;
  if (cut.lag_ms) lag = static_cast<double>(*cut.lag_ms) / 1000;
  return {{"lag_seconds", lag}, {"blocked_by", blockers}};
}

Json FindingJson(const health::Finding& finding) {
  Json steps = Json::array();
  for (const health::Step& step : finding.steps)
    steps.push_back({{"text", step.text}, {"commands", step.commands}});
  return {{"kind", finding.kind},
          {"severity", health::NameOf(finding.severity)},
          {"nodes", finding.nodes},
          {"title", finding.title},
          {"cause", finding.cause},
          {"impact", finding.impact},
          {"since_ms", finding.since_ms ? Json(*finding.since_ms) : Json()},
          {"steps", steps}};
}

Json RegionJson(const health::RegionHealth& region) {
  return {{"name", region.name},
          {"state", region.state},
          {"members", region.members},
          {"up", region.up},
          {"lag_seconds", region.lag_ms ? Json(static_cast<double>(*region.lag_ms) / 1000) : Json()},
          {"lag_is_unknown", region.lag_is_unknown},
          {"hints_owed", region.hints_owed},
          {"loss", region.loss}};
}

}  // namespace

Json StatusJson(const ClusterInfo& info, const health::Health& report) {
  Json nodes = Json::array();
  for (const NodeStatus& node : info.nodes) nodes.push_back(NodeJson(node));
  Json leavers = Json::array();
  for (const Leaver& leaver : info.leavers) leavers.push_back(LeaverJson(leaver));
  Json former = Json::array();
  for (const uint64_t id : info.former_cluster_ids) former.push_back(ToHex(id));
  Json problems = Json::array();
  Json notes = Json::array();
  for (const health::Finding& finding : report.findings)
    (finding.is_problem() ? problems : notes).push_back(FindingJson(finding));
  Json json = {{"cluster", ToHex(info.cluster_id)},
               {"layout", {{"version", info.layout_epoch}, {"digest", info.layout_digest}}},
               {"active_layouts", info.active_layouts},
               {"nodes", nodes},
               {"converged", info.converged},
               {"stable_cut", StableCutJson(info.stable_cut)},
               {"leavers", leavers},
               {"former_clusters", former},
               {"layout_blocked", info.layout_blocked},
               {"rebalance_waits_for", info.rebalance_waits_for},
               {"advice", AdviceJson(info.advice)},
               {"last_backup_ms", info.last_backup_ms},
               {"verdict", report.verdict},
               {"summary", report.summary},
               {"problems", problems},
               {"notes", notes}};
  for (const health::RegionHealth& region : report.regions) json["regions"].push_back(RegionJson(region));
  return json;
}

}  // namespace gyre::cli
