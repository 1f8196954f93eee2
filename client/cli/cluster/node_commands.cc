// node dump, verify, compact, stats, hotkeys: what single nodes hold and do.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>

#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/long_work.h"

namespace gyre::cli {
namespace {

constexpr size_t kHotKeysShown = 10;
constexpr absl::Duration kCompactionLookEvery = absl::Milliseconds(250);

struct NodeFlags {
  std::string node;  // an id; empty: see each command
  std::string key;
  std::string key_base64;
  size_t limit = kHotKeysShown;
};

// The members to ask: the one named, else all.
absl::StatusOr<std::vector<NodeStatus>> NodesOf(const Session& session, const std::string& id) {
  const auto info = session.Admin().ClusterStatus();
  if (!info.ok()) return info.status();
  const auto named = IdOfAddress(*info, id);
  if (!named.ok()) return named.status();
  std::vector<NodeStatus> nodes;
  for (const NodeStatus& node : info->nodes) {
    if (id.empty() ? IsRemainingMember(node) : node.id == *named) nodes.push_back(node);
  }
  if (nodes.empty())
    return absl::InvalidArgumentError("there is no node \"" + id + "\": see gyre cluster status");
  return nodes;
}

// The node to ask alone: the one named, else the first endpoint that answers.
absl::StatusOr<AdminClient> NodeOf(const Session& session, const std::string& id) {
  if (id.empty()) return session.Admin();
  const auto nodes = NodesOf(session, id);
  if (!nodes.ok()) return nodes.status();
  return session.AdminOf(nodes->front().address);
}

void Dump(Session& session, const NodeFlags& flags) {
  std::string key = flags.key;
  if (!flags.key_base64.empty()) {
    const auto bytes = FromBase64(flags.key_base64);
    if (!bytes) throw CLI::ValidationError("--key-base64", "is not base64");
    key = *bytes;
  }
  if (key.empty()) throw CLI::RequiredError("KEY");
  auto node = NodeOf(session, flags.node);
  if (!node.ok()) return session.Fail(node.status(), Effect::kRead);
  const auto dump = node->NodeDump(session.keyspace, key);
  if (!dump.ok()) return session.Fail(dump.status(), Effect::kRead);
  Json json;
  json["node"] = dump->node;
  AddBytes(json, "key", key);
  json["found"] = dump->found;
  json["record_base64"] = ToBase64(dump->record);
  json["seen"] = dump->seen;
  json["versions"] = Json::array();
  for (const DumpedVersion& version : dump->versions) {
    Json one;
    AddBytes(one, "value", version.value.bytes);
    one["dot"] = version.value.dot;
    one["expires_at"] = version.value.expires_at_ms == 0 ? Json(nullptr) : Json(version.value.expires_at_ms);
    one["write_id"] = version.write_id;
    one["retried"] = version.retried;
    json["versions"].push_back(one);
  }
  if (session.json) {
    session.Print(json);
  } else {
    session.Print(json.dump(2));
  }
  if (!dump->found) session.exit_code = kKeyNotFound;
}

// A node that is down must not hide damage on the others, so all are asked. Programs expect one error, which
// is DATA_LOSS if any node is damaged, and otherwise has the code of the first failure.
void Verify(Session& session, const NodeFlags& flags) {
  const auto nodes = NodesOf(session, flags.node);
  if (!nodes.ok()) return session.Fail(nodes.status(), Effect::kRead);
  Verification total;
  absl::StatusCode code = absl::StatusCode::kOk;
  std::vector<std::string> report;
  size_t verified = 0;
  for (const NodeStatus& node : *nodes) {
    ProgressLine progress;
    progress.Show("verifying node " + node.id, verified + report.size(), nodes->size());
    const auto one = AdminForLongWork(session, node).NodeVerify();
    if (!one.ok()) {
      if (report.empty() || absl::IsDataLoss(one.status())) code = one.status().code();
      report.emplace_back(LongWorkFailed(node, one.status()).message());
      continue;
    }
    ++verified;
    total.leaves += one->leaves;
    total.rows += one->rows;
    total.differences += one->differences;
  }
  const std::string found =
      absl::StrCat(total.leaves, " leaves, ", total.rows, " rows, ", total.differences, " differences");
  if (!report.empty()) {
    if (total.differences != 0) code = absl::StatusCode::kDataLoss;
    if (verified > 0)
      report.push_back(absl::StrCat(verified, " of ", nodes->size(), " nodes verified: ", found));
    return session.Fail(absl::Status(code, absl::StrJoin(report, "; ")), Effect::kRead);
  }
  if (session.json) {
    session.Print(Json{{"leaves", total.leaves}, {"rows", total.rows}, {"differences", total.differences}});
  } else {
    session.Print(found);
  }
  if (total.differences != 0) session.exit_code = kOtherFailure;
}

// One node after the other, so that the other replicas keep their speed. A node that fails is passed over.
void CompactNodes(Session& session, const NodeFlags& flags) {
  const auto nodes = NodesOf(session, flags.node);
  if (!nodes.ok()) return session.Fail(nodes.status(), Effect::kRead);
  Json all = Json::array();
  for (const NodeStatus& node : *nodes) {
    AdminClient admin = session.AdminOf(node.address);
    absl::StatusOr<Compaction> now = admin.NodeCompact(/*start=*/true);
    const uint64_t before = now.ok() ? now->bytes : 0;
    while (now.ok() && !now->ended) {
      Pause(kCompactionLookEvery);
      now = admin.NodeCompact(/*start=*/false);
    }
    if (!now.ok()) {
      const std::string why = absl::IsUnimplemented(now.status())
                                  ? "it runs " + node.version + "; upgrade it to 0.3.0 first"
                                  : std::string(now.status().message());
      session.Fail(absl::Status(now.status().code(), "node " + node.id + " is not compacted: " + why),
                   Effect::kRead);
      continue;
    }
    all.push_back({{"node", node.id}, {"bytes_before", before}, {"bytes", now->bytes}});
    if (!session.json)
      session.Print("node " + node.id + " is compacted: " + std::to_string(before) + " bytes before, " +
                    std::to_string(now->bytes) + " now");
  }
  if (all.empty()) return;
  if (session.json) session.Print(all);
  if (all.size() < nodes->size()) session.exit_code = kOtherFailure;  // "unavailable" would say: no effect
}

void Stats(Session& session, const NodeFlags& flags) {
  auto node = NodeOf(session, flags.node);
  if (!node.ok()) return session.Fail(node.status(), Effect::kRead);
  const auto stats = node->NodeStats();
  if (!stats.ok()) return session.Fail(stats.status(), Effect::kRead);
  Json partitions = Json::array();
  Table rows = {{"KEYSPACE", "ROWS", "BYTES", "OF THE LIMIT", "CALLS/S", "LARGE OR HOT PARTITION"}};
  const auto number = [](auto value, const char* unit = "") {
    return value == 0 ? "-" : std::to_string(static_cast<uint64_t>(value)) + unit;
  };
  for (const PartitionStats& each : stats->partitions) {
    partitions.push_back({{"keyspace", each.keyspace},
                          {"rows", each.rows},
                          {"bytes", each.bytes},
                          {"fullness", each.fullness},
                          {"calls_per_second", each.calls_per_second}});
    AddBytes(partitions.back(), "partition", each.name);
    rows.push_back({each.keyspace, number(each.rows), number(each.bytes), number(100 * each.fullness, "%"),
                    number(each.calls_per_second), ShownKey(each.name)});
  }
  if (session.json)
    return session.Print(
        Json{{"node", stats->node}, {"counters", stats->counters}, {"partitions", partitions}});
  session.Print("node " + stats->node);
  for (const auto& [name, value] : stats->counters) session.Print(name + " " + Json(value).dump());
  if (!partitions.empty()) session.Print(rows);
}

void PrintHotKeys(Session& session, const NodeFlags& flags) {
  const auto nodes = NodesOf(session, flags.node);
  if (!nodes.ok()) return session.Fail(nodes.status(), Effect::kRead);
  Json all = Json::array();
  Table rows = {{"NODE", "KEYSPACE", "CALLS", "OF ALL", "KEY"}};
  for (const NodeStatus& node : *nodes) {
    const auto stats = session.AdminOf(node.address).NodeStats();
    if (!stats.ok()) {
      return session.Fail(absl::Status(stats.status().code(),
                                       "node " + node.id + ": " + std::string(stats.status().message())),
                          Effect::kRead);
    }
    for (size_t i = 0; i < std::min(flags.limit, stats->hot_keys.size()); ++i) {
      const HotKey& hot = stats->hot_keys[i];
      const double share =
          static_cast<double>(hot.calls) / static_cast<double>(std::max<uint64_t>(stats->calls, 1));
      Json json = {{"node", node.id}, {"keyspace", hot.keyspace}};
      AddBytes(json, "key", hot.key);
      json["calls"] = hot.calls;
      json["too_many"] = hot.too_many;
      json["share"] = share;
      all.push_back(json);
      rows.push_back({node.id, hot.keyspace, std::to_string(hot.calls),
                      std::to_string(static_cast<int>(100 * share + .5)) + "%", ShownKey(hot.key)});
    }
  }
  if (session.json) return session.Print(all);
  session.Print(rows);
}

}  // namespace

void AddNodeCommands(CLI::App& app, Session& session) {
  CLI::App* node = app.add_subcommand("node", "single nodes");
  node->require_subcommand(1);
  const auto flags = std::make_shared<NodeFlags>();
  const auto add = [&](const char* name, const char* help, void (*run)(Session&, const NodeFlags&)) {
    CLI::App* command = node->add_subcommand(name, help);
    command->callback([&session, flags, run] { run(session, *flags); });
    return command;
  };
  const char* first = "id or HOST:PORT of the node; default: the first endpoint that answers";
  CLI::App* dump = add("dump", "the record of a key on one node, decoded", Dump);
  dump->add_option("KEY", flags->key, "the key");
  dump->add_option("--key-base64", flags->key_base64, "the key, for bytes that no argument can hold")
      ->check(NotEmpty());
  dump->add_option("--node", flags->node, first)->transform(NodeName());
  add("verify", "scrub now: recount the Merkle sums, and read all files past the caches; exit 1 on damage",
      Verify)
      ->add_option("--node", flags->node, "id or HOST:PORT of the node; default: all members, summed")
      ->transform(NodeName());
  add("compact",
      "rewrite a node's files without what was deleted or replaced, and wait for that however long it takes",
      CompactNodes)
      ->add_option("--node", flags->node,
                   "id or HOST:PORT of the node; default: all members, one after the other")
      ->transform(NodeName());
  CLI::App* hot =
      add("hotkeys", "the keys that clients ask for most, from a sample of their calls", PrintHotKeys);
  hot->add_option("--node", flags->node, "id or HOST:PORT of the node; default: each member")
      ->transform(NodeName());
  hot->add_option("--limit", flags->limit, "so many of each node (default 10)")
      ->transform(WholeNumber(1, 256));
  add("stats", "counters of one node, and its large or hot partitions", Stats)
      ->add_option("--node", flags->node, first)
      ->transform(NodeName());
}

}  // namespace gyre::cli
