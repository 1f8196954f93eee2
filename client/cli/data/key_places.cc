// Asks for a key's replicas, and compares their copies with the result of a get.
#include "client/cli/data/key_places.h"

#include <algorithm>
#include <future>
#include <set>

#include "client/cli/base/text.h"
#include "storage/format/register_codec.h"

namespace gyre::cli {
namespace {

Json NodesJson(const std::vector<NodeStatus>& nodes) {
  Json json = Json::array();
  for (const NodeStatus& node : nodes) {
    json.push_back({{"node", node.id},
                    {"address", node.address},
                    {"zone", node.zone},
                    {"state", node.state},
                    {"name", node.name}});
    if (!node.region.empty()) json.back()["region"] = node.region;
  }
  return json;
}

Table ReplicaTable(const Location& location, bool wide) {
  ClusterInfo known;
  known.nodes = location.primaries;
  known.nodes.insert(known.nodes.end(), location.fallbacks.begin(), location.fallbacks.end());
  const NodeLabels labels(known, wide);
  Table table = {.columns = {{"ROLE"}, {"NODE"}, {"ID"}, {"ADDRESS"}, {"STATE"}, {"ZONE"}}};
  for (const NodeStatus& node : known.nodes) {
    table.rows.push_back({table.rows.size() < location.primaries.size() ? "primary" : "fallback",
                          labels.Name(node.id), labels.ShortId(node.id), node.address, node.state,
                          OrDash(node.zone)});
    if (!node.region.empty()) table.rows.back().emplace_back(node.region);
  }
  if (!known.nodes.empty() && !known.nodes.front().region.empty()) table.columns.push_back({"REGION"});
  return table;
}

// The dots of the values that a node would show at `now_ms`.
absl::StatusOr<std::set<std::string>> DotsOf(const absl::StatusOr<RecordDump>& dump, uint64_t now_ms) {
  if (!dump.ok()) return dump.status();
  std::set<std::string> dots;
  if (!dump->found) return dots;
  absl::StatusOr<Record> record = DecodeRecord(dump->record);
  if (record.ok() && !record->versions.empty() && record->versions.front().dot.actor == kRegisterActor)
    record = ShownRecord(*record);
  if (!record.ok()) return record.status();
  for (const Version& version : record->versions) {
    if (version.expires_ms == 0 || version.expires_ms > now_ms) dots.insert(ToString(version.dot));
  }
  return dots;
}

std::string StateOfCopy(const absl::StatusOr<std::set<std::string>>& dots,
                        const absl::StatusOr<GetResult>& key) {
  if (!dots.ok()) return absl::IsDataLoss(dots.status()) ? "damaged" : "unreachable";
  if (!key.ok()) return dots->empty() ? "missing" : "present";
  if (dots->size() == key->values.size() &&
      std::ranges::all_of(key->values, [&](const Value& value) { return dots->contains(value.dot); }))
    return "current";
  return dots->empty() ? "missing" : "different";
}

// Prints one line, or adds the same facts to `json`.
void DescribeValues(const Session& session, const GetResult& state, uint64_t now_ms, Json& json) {
  json["found"] = state.found();
  if (state.version() != 0) json["version"] = state.version();
  json["values"] = Json::array();
  std::string text = state.values.size() > 1 ? HumanCount(state.values.size(), "sibling") + ": " : "";
  for (const Value& value : state.values) {
    const bool expires = value.expires_at_ms != 0;
    const uint64_t ttl_ms = value.expires_at_ms - std::min(value.expires_at_ms, now_ms);
    json["values"].push_back({{"bytes", value.bytes.size()}, {"ttl_ms", expires ? Json(ttl_ms) : Json()}});
    text += (&value == &state.values.front() ? "" : "; ") + HumanBytes(value.bytes.size()) +
            (expires ? ", expires in " + HumanDuration(ttl_ms) : ", never expires");
  }
  if (state.version() != 0) text += ", version " + std::to_string(state.version());
  if (!session.json) session.Say(state.found() ? text : "The key has no value.");
}

}  // namespace

void Locate(Session& session, const std::string& key) {
  const auto location = session.Admin().Locate(session.keyspace, key);
  if (!location.ok()) return session.Fail(location.status(), Effect::kRead);
  if (session.json) {
    Json json;
    AddBytes(json, "key", key);
    if (!location->partition.empty()) AddBytes(json, "partition", location->partition);
    json["token"] = ToHex(location->token);
    json["layout"] = location->layout_epoch;
    json["preference_list"] = NodesJson(location->primaries);
    json["fallbacks"] = NodesJson(location->fallbacks);
    return session.Print(json);
  }
  session.Print("token " + ToHex(location->token) + "  layout " + std::to_string(location->layout_epoch) +
                (location->partition.empty() ? "" : "  partition " + ShownKey(location->partition)));
  if (session.terminal) return session.PrintTable(ReplicaTable(*location, session.wide));
  const auto print = [&](const char* role, const std::vector<NodeStatus>& nodes) {
    for (const NodeStatus& node : nodes) {
      session.Print(std::string(role) + "  " + node.id + "  " + node.address + "  " + node.state +
                    (node.zone.empty() ? "" : "  zone " + node.zone) +
                    (node.region.empty() ? "" : "  region " + node.region));
    }
  };
  print("primary ", location->primaries);
  print("fallback", location->fallbacks);
}

// The copies are read first, because the get repairs them. They are also shown if the get has no quorum.
void Inspect(Session& session, const std::string& key) {
  absl::StatusOr<Location> location = session.Admin().Locate(session.keyspace, key);
  const bool is_client = absl::IsPermissionDenied(location.status());
  if (is_client) location = Location();
  if (!location.ok()) return session.Fail(location.status(), Effect::kRead);
  std::vector<std::future<absl::StatusOr<RecordDump>>> dumps;
  dumps.reserve(location->primaries.size());
  for (const NodeStatus& node : location->primaries) {
    dumps.push_back(std::async(std::launch::async, [&] {
      return session.CheckNotGone(node).ok() ? session.AdminOf(node.address).NodeDump(session.keyspace, key)
                                             : absl::UnavailableError("the node is down");
    }));
  }
  for (const auto& dump : dumps) dump.wait();
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const absl::StatusOr<GetResult> state = client->Get(key);
  const uint64_t now_ms = client->ClusterTimeMs();

  Json json;
  AddBytes(json, "key", key);
  if (state.ok()) DescribeValues(session, *state, now_ms, json);
  json["replicas"] = NodesJson(location->primaries);
  Table table = ReplicaTable({.primaries = location->primaries}, session.wide || !session.terminal);
  table.columns.push_back({"COPY"});
  for (size_t i = 0; i < dumps.size(); ++i) {
    const std::string copy = StateOfCopy(DotsOf(dumps[i].get(), now_ms), state);
    json["replicas"][i]["copy"] = copy;
    table.rows[i].emplace_back(copy);
  }
  if (session.json) {
    session.Print(json);
  } else if (is_client) {
    session.Say("To see its replicas, use an admin certificate.");
  } else {
    session.PrintTable(std::move(table));
  }
  if (!state.ok()) return session.Fail(state.status(), Effect::kRead);
  if (!state->found()) session.exit_code = kKeyNotFound;
}

}  // namespace gyre::cli
