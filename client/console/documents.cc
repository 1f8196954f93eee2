// Writes what is known as JSON.
#include "client/console/documents.h"

#include <absl/strings/escaping.h>
#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/console/health.h"
#include "client/console/quorums.h"
#include "ring/partition.h"
#include "ring/replication.h"

namespace gyre {
namespace {

using Json = nlohmann::json;

constexpr std::pair<const char*, const char*> kCountersShown[] = {
    {"disk_free", "gyre_disk_free_bytes"},
    {"disk_size", "gyre_disk_size_bytes"},
    {"expires_s", "gyre_certificate_expiry_seconds"},
    {"repair_rounds", "gyre_repair_rounds_total"},
    {"repaired", "gyre_repair_records_sent_total"},
};

std::string TextOf(const Json& document) {
  return document.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Json MovesOf(const v1::MovesReply& reply) {
  uint64_t done = 0;
  uint64_t keys_done = 0;
  uint64_t keys = 0;
  uint64_t bytes_done = 0;
  double seconds_left = 0;
  for (const v1::Move& move : reply.moves()) {
    done += move.state() == v1::Move::DONE ? 1 : 0;
    keys_done += move.keys_done();
    keys += move.keys_total();
    bytes_done += move.bytes_done();
    seconds_left = std::max(seconds_left, move.eta_seconds());
  }
  Json json;
  json["ranges"] = reply.moves_size();
  json["ranges_done"] = done;
  json["keys"] = keys;
  json["keys_done"] = keys_done;
  json["bytes_done"] = bytes_done;
  json["seconds_left"] = seconds_left;
  json["paused"] = reply.paused();
  json["rate"] = reply.bytes_per_second();
  return json;
}

void AddReport(const NodeReport& report, Json& json) {
  if (!report.error.empty()) json["silent"] = report.error;
  if (report.answered_ms == 0) return;
  json["answered_ms"] = report.answered_ms;
  for (const auto& [field, metric] : kCountersShown) {
    const auto counter = report.stats.counters().find(metric);
    if (counter != report.stats.counters().end()) json[field] = counter->second;
  }
  for (const auto& [condition, lasting_ms] : report.stats.lasting_ms()) {
    json["since"][condition] = report.answered_ms - static_cast<int64_t>(lasting_ms);
  }
  for (const auto& [series, value] : report.last) {
    if (series.starts_with("calls/")) json["calls"] = json.value("calls", 0.0) + value;
    if (series.starts_with("errors/") && value > 0)
      json["errors"][series.substr(series.find('/') + 1)] = value;
  }
}

Json NodeOf(const v1::Node& node, int64_t told_ms) {
  const v1::NodeFacts& facts = node.facts();
  Json json;
  json["id"] = node.id();
  json["name"] = node.name();
  json["address"] = node.address();
  json["zone"] = node.zone();
  json["weight"] = node.weight();
  json["state"] = v1::Node::State_Name(node.state());
  json["state_since"] = told_ms - static_cast<int64_t>(node.state_ms());
  json["member"] = node.member();
  json["step"] = node.step();
  json["keys"] = facts.keys();
  json["occupied_bytes"] = facts.occupied_bytes();
  json["hints_held"] = facts.hints_held();
  json["collectible"] = facts.collectible();
  json["unequal"] = facts.unequal_ranges();
  json["version"] = facts.version();
  if (node.given_up()) json["given_up"] = true;
  if (facts.filling()) json["filling"] = true;
  if (facts.dropping()) json["dropping"] = true;
  if (facts.rows_healed() > 0) json["healed"] = facts.rows_healed();
  if (facts.scrubbed_ms() > 0) json["scrubbed_ms"] = facts.scrubbed_ms();
  return json;
}

Json NodesOf(const Survey& survey, const health::Health& health) {
  const v1::Topology& topology = survey.status.topology();
  std::map<std::string, uint64_t> owed;
  for (const v1::Node& holder : topology.nodes()) {
    for (const auto& [node, hints] : holder.facts().hints_for()) owed[ToString(NodeId{node})] += hints;
  }
  Json nodes = Json::array();
  for (int i = 0; i < topology.nodes_size(); ++i) {
    const v1::Node& node = topology.nodes(i);
    Json& json = nodes.emplace_back(NodeOf(node, survey.status_ms));
    const health::NodeState state = health.StateOf(node.id());
    json["word"] = state.word;
    json["severity"] = state.severity ? health::NameOf(*state.severity) : "healthy";
    json["hints_owed"] = owed[node.id()];
    if (topology.regions_size() > 1) json["region"] = node.region();
    if (i < survey.status.shares_size()) {
      json["owned"] = survey.status.shares(i).owned();
      json["replicated"] = survey.status.shares(i).replicated();
    }
    const auto report = survey.reports.find(node.id());
    if (report == survey.reports.end()) continue;
    if (node.state() == v1::Node::UP) AddReport(report->second, json);
    const std::optional<v1::MovesReply>& moves = report->second.moves;
    if (moves && moves->layout_epoch() == topology.layout_epoch()) json["moves"] = MovesOf(*moves);
  }
  return nodes;
}

Json HealthJson(const health::Health& report) {
  Json findings = Json::array();
  for (const health::Finding& finding : report.findings) {
    Json& json = findings.emplace_back();
    json["kind"] = finding.kind;
    json["severity"] = health::NameOf(finding.severity);
    json["title"] = finding.title;
    json["cause"] = finding.cause;
    json["impact"] = finding.impact;
    json["screens"] = finding.screens;
    json["runbook"] = finding.runbook;
    json["nodes"] = finding.nodes;
    if (finding.since_ms) json["since"] = *finding.since_ms;
    json["steps"] = Json::array();
    for (const health::Step& step : finding.steps)
      json["steps"].push_back({{"text", step.text}, {"commands", step.commands}});
  }
  Json all = {{"verdict", report.verdict}, {"summary", report.summary}, {"findings", findings}};
  for (const health::RegionHealth& region : report.regions) {
    Json& json = all["regions"].emplace_back();
    json["id"] = region.name;
    json["state"] = region.state;
    json["members"] = region.members;
    json["up"] = region.up;
    if (region.lag_ms) json["lag_ms"] = *region.lag_ms;
    json["lag_is_unknown"] = region.lag_is_unknown;
    json["hints_owed"] = region.hints_owed;
    json["loss"] = region.loss;
  }
  return all;
}

Json ReplicasOf(const v1::Replicas& replicas) {
  return replicas.has_count() ? Json(replicas.count()) : Json(v1::Replicas::Name_Name(replicas.name()));
}

// How many copies of a key the survey's rows count, on average.
double CountedCopies(const Survey& survey, const Copies& copies) {
  const std::vector<double> fractions = survey.CopiesLeft(copies, Survey::CountsRowsOf);
  double mean = 0;
  for (size_t left = 0; left < fractions.size(); ++left) mean += static_cast<double>(left) * fractions[left];
  return mean;
}

Json KeyspacesOf(const Survey& survey) {
  std::map<Copies, double> copies;  // Most keyspaces share their rules, and a large ring has 100,000 arcs.
  std::map<std::string_view, double> calls;
  for (const v1::Node& node : survey.status.topology().nodes()) {
    const auto report = survey.reports.find(node.id());
    if (report == survey.reports.end() || node.state() != v1::Node::UP) continue;
    for (const auto& [keyspace, each] : report->second.calls) calls[keyspace] += each.per_second;
  }
  Json keyspaces = Json::array();
  for (const v1::Keyspace& keyspace : survey.status.topology().keyspaces()) {
    Json& json = keyspaces.emplace_back();
    json["name"] = keyspace.name();
    json["n"] = keyspace.n();
    json["r"] = ReplicasOf(keyspace.r());
    json["w"] = ReplicasOf(keyspace.w());
    const auto [known, is_new] = copies.try_emplace(CopiesOfWire(keyspace));
    if (is_new) known->second = CountedCopies(survey, known->first);
    json["copies"] = known->second;
    if (survey.status.topology().regions_size() > 1) {
      json["by_region"] = CopiesText(RegionCopiesOfWire(keyspace));
      json["quorums"] = keyspace.local_quorums() ? "local" : "global";
    }
    json["conflict"] = keyspace.conflict();
    json["ttl_ms"] = keyspace.ttl_ms();
    json["strict"] = keyspace.strict();
    json["partition_until_base64"] = absl::Base64Escape(keyspace.partition_until());
    json["partition_bytes"] = keyspace.partition_bytes();
    json["calls"] = calls[keyspace.name()];
    if (const auto rows = survey.rows.find(keyspace.id()); rows != survey.rows.end()) {
      json["rows"] = rows->second.rows();
      json["bytes"] = rows->second.bytes();
    }
  }
  return keyspaces;
}

PartitionRule PartitionRuleOf(const v1::Topology& topology, const std::string& name) {
  for (const v1::Keyspace& keyspace : topology.keyspaces()) {
    if (keyspace.name() == name) return {keyspace.partition_until(), keyspace.partition_bytes()};
  }
  return {};
}

// Keys with a number each.
class Ranking {
 public:
  double& operator()(const std::string& keyspace, const std::string& key) {
    return numbers_[{keyspace.empty() ? "default" : keyspace, key}];
  }

  Json Highest(const v1::Topology& topology, bool names_keys) const {
    std::multimap<double, const Name*, std::greater<>> ranked;
    for (const auto& [name, number] : numbers_) ranked.emplace(number, &name);
    Json keys = Json::array();
    for (const auto& [number, name] : ranked) {
      if (keys.size() == Survey::kKeysKept || number == 0) break;
      Json& json = keys.emplace_back();
      json["keyspace"] = name->first;
      if (names_keys) json["key_base64"] = absl::Base64Escape(name->second);
      json["token"] = ToString(PartitionRuleOf(topology, name->first).TokenOf(name->second));
      json["number"] = number;
    }
    return keys;
  }

 private:
  using Name = std::pair<std::string, std::string>;
  std::map<Name, double> numbers_;
};

}  // namespace

std::string ClusterDocument(const Survey& survey, int64_t now_ms, const std::vector<std::string>& flags,
                            int64_t expires_s, const std::string& served_by) {
  const v1::Topology& topology = survey.status.topology();
  Json json;
  json["now_ms"] = now_ms;
  json["status_ms"] = survey.status_ms;
  json["error"] = survey.error;
  json["flags"] = flags;
  json["served_by"] = served_by;
  json["expires_s"] = expires_s;
  json["endpoint"] = survey.endpoint;
  json["id"] = ToString(Token{topology.cluster_id()});
  json["epoch"] = topology.layout_epoch();
  json["moving"] = topology.active_layouts() > 1;
  json["converged"] = survey.status.converged();
  json["rebalance_waits_for"] = survey.status.rebalance_waits_for();
  const health::Health health = health::HealthOf(survey, now_ms, expires_s);
  json["health"] = HealthJson(health);
  json["nodes"] = NodesOf(survey, health);
  json["keyspaces"] = KeyspacesOf(survey);
  const v1::StableCut& cut = survey.status.stable_cut();
  if (cut.has_lag_ms()) json["cut_lag_ms"] = cut.lag_ms();
  if (survey.status.last_backup_ms() > 0) json["last_backup_ms"] = survey.status.last_backup_ms();
  json["cut_blockers"] = Json::object();
  for (const v1::CutBlocker& blocker : cut.blocked_by()) json["cut_blockers"][blocker.node()] = blocker.why();
  json["leavers"] = Json::array();
  for (const v1::Leaver& leaver : survey.status.leavers()) {
    json["leavers"].emplace_back(NodeOf(leaver.node(), survey.status_ms))["handed_over"] =
        leaver.handed_over();
  }
  return TextOf(json);
}

// Who owns each of so many evenly spread tokens: a picture has room for no more.
std::string RingDocument(const Survey& survey) {
  constexpr int kPlaceBits = 11;
  Json json;
  json["owners"] = Json::array();
  json["arcs"] = survey.ring ? survey.ring->arc_count() : 0;
  for (uint64_t place = 0; survey.ring && place < 1U << kPlaceBits; ++place) {
    json["owners"].push_back(survey.ring->Preferences(Token{place << (64 - kPlaceBits)}).front());
    if (survey.ring->regions().size() == 1) continue;
    for (const std::string& region : survey.ring->regions())
      json["by_region"][region].push_back(
          survey.ring->PreferencesIn(region, Token{place << (64 - kPlaceBits)}).front());
  }
  return TextOf(json);
}

std::string KeysDocument(const Survey& survey, bool names_keys) {
  Ranking hot;
  Ranking large;
  Ranking hot_partitions;
  Ranking large_partitions;
  uint64_t calls = 0;
  for (const v1::Node& node : survey.status.topology().nodes()) {
    if (node.state() != v1::Node::UP || !survey.reports.contains(node.id())) continue;
    const NodeReport& report = survey.reports.at(node.id());
    calls += report.stats.calls();
    for (const v1::PartitionStats& partition : report.stats.partitions()) {
      hot_partitions(partition.keyspace(), partition.name()) += partition.calls_per_second();
      double& fullness = large_partitions(partition.keyspace(), partition.name());
      fullness = std::max(fullness, partition.fullness());
    }
    for (const v1::HotKey& key : report.stats.hot_keys()) {
      hot(key.keyspace(), key.key()) += static_cast<double>(key.calls() - key.too_many());
    }
    for (const v1::LargeKey& key : report.stats.large_keys()) {
      double& bytes = large(key.keyspace(), key.key());
      bytes = std::max(bytes, static_cast<double>(key.bytes()));
    }
  }
  Json json;
  json["calls"] = calls;
  json["hot"] = hot.Highest(survey.status.topology(), names_keys);
  json["large"] = large.Highest(survey.status.topology(), names_keys);
  json["hot_partitions"] = hot_partitions.Highest(survey.status.topology(), names_keys);
  json["large_partitions"] = large_partitions.Highest(survey.status.topology(), names_keys);
  return TextOf(json);
}

std::string HistoryDocument(const v1::History& history) {
  Json json;
  json["at_ms"] = history.at_ms();
  json["series"] = Json::object();
  for (const v1::History::Series& series : history.series()) json["series"][series.name()] = series.values();
  return TextOf(json);
}

std::string LocationDocument(const Survey& survey, const std::string& keyspace,
                             const v1::LocateReply& location) {
  Json json;
  json["token"] = ToString(Token{location.token()});
  json["partition_base64"] = absl::Base64Escape(location.partition());
  json["primaries"] = json["fallbacks"] = Json::array();
  for (const v1::Node& node : location.primaries()) json["primaries"].push_back(node.id());
  for (const v1::Node& node : location.fallbacks()) json["fallbacks"].push_back(node.id());
  const auto& keyspaces = survey.status.topology().keyspaces();
  const auto found = std::ranges::find(keyspaces, keyspace, &v1::Keyspace::name);
  if (!survey.other_ring || found == keyspaces.end()) return TextOf(json);
  const Replication old(*survey.other_ring, health::OldCopiesOf(*found, survey.status));
  for (const MemberIndex index : old.HoldersOf(Token{location.token()}))
    json["old_primaries"].push_back(ToString(survey.other_ring->members()[index].id));
  return TextOf(json);
}

}  // namespace gyre
