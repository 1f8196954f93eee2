// node dump, verify, compact, stats, hotkeys: what single nodes hold and do.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <cmath>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/long_work.h"
#include "client/cli/cluster/node_summary.h"

namespace gyre::cli {
namespace {

constexpr size_t kHotKeysShown = 10;
constexpr absl::Duration kCompactionLookEvery = absl::Milliseconds(250);

struct NodeFlags {
  std::string node;  // as it was typed; empty: see each command
  std::string key;
  std::string key_base64;
  size_t limit = kHotKeysShown;
};

// The members to ask: the one named, else all.
absl::StatusOr<std::vector<NodeStatus>> NodesOf(const Session& session, const std::string& id) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return info.status();
  if (!id.empty()) {
    const auto node = NodeMeant(*info, id);
    if (!node.ok()) return node.status();
    return std::vector{*node};
  }
  std::vector<NodeStatus> nodes;
  std::ranges::copy_if(info->nodes, std::back_inserter(nodes), IsRemainingMember);
  if (nodes.empty())
    return absl::InvalidArgumentError("the cluster has no members yet: see gyre cluster status");
  if (session.terminal && !session.json) SortByName(nodes);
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
  constexpr size_t kShownBytesMax = 200;
  const bool shortens = session.terminal && !session.json && !session.wide;
  const auto add_bytes = [&](Json& to, const std::string& name, const std::string& bytes) {
    if (!shortens || bytes.size() <= kShownBytesMax) return AddBytes(to, name, bytes);
    to[name] = "(" + HumanBytes(bytes.size()) + "; --wide shows it)";
  };
  Json json;
  json["node"] = dump->node;
  AddBytes(json, "key", key);
  json["found"] = dump->found;
  add_bytes(json, "record_base64", ToBase64(dump->record));
  json["seen"] = dump->seen;
  json["versions"] = Json::array();
  for (const DumpedVersion& version : dump->versions) {
    Json one;
    add_bytes(one, "value", version.value.bytes);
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
    progress.Show(session.labels.InText("verifying node " + node.id), verified + report.size(),
                  nodes->size());
    const absl::Status there = session.CheckNotGone(node);
    const absl::StatusOr<Verification> one =
        there.ok() ? AdminForLongWork(session, node).NodeVerify() : there;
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
  } else if (session.terminal) {
    session.Say("Verified " + HumanCount(total.rows, "row") + " on " + HumanCount(verified, "node") + ": " +
                HumanCount(total.differences, "difference") + " from the Merkle hashes.");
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
    const absl::Status there = session.CheckNotGone(node);
    absl::StatusOr<Compaction> now = there.ok() ? admin.NodeCompact(/*start=*/true) : there;
    const uint64_t before = now.ok() ? now->bytes : 0;
    while (now.ok() && !now->ended) {
      Pause(kCompactionLookEvery);
      now = admin.NodeCompact(/*start=*/false);
    }
    if (!now.ok()) {
      const std::string why(now.status().message());
      session.Fail(absl::Status(now.status().code(), "node " + node.id + " is not compacted: " + why),
                   Effect::kRead);
      continue;
    }
    all.push_back({{"node", node.id}, {"bytes_before", before}, {"bytes", now->bytes}});
    const std::string sizes = session.terminal ? HumanBytes(before) + " before, " + HumanBytes(now->bytes)
                                               : absl::StrCat(before, " bytes before, ", now->bytes);
    if (!session.json) session.Say("node " + node.id + " is compacted: " + sizes + " now");
  }
  if (all.empty()) return;
  if (session.json) session.Print(all);
  if (all.size() < nodes->size()) session.exit_code = kOtherFailure;  // "unavailable" would say: no effect
}

void ShowSummary(const Session& session, const NodeCounters& stats) {
  if (session.labels.empty()) session.ClusterStatus().IgnoreError();  // the id will do without a name
  session.Say("Node " + stats.node + ", with totals since it started. --wide shows every metric.\n");
  session.PrintTable(NodeSummary(stats));
  if (stats.partitions.empty()) return;
  session.Say("");
  session.PrintTable(PartitionsTable(stats.partitions));
}

void Stats(Session& session, const NodeFlags& flags) {
  auto node = NodeOf(session, flags.node);
  if (!node.ok()) return session.Fail(node.status(), Effect::kRead);
  const auto stats = node->NodeStats();
  if (!stats.ok()) return session.Fail(stats.status(), Effect::kRead);
  if (session.terminal && !session.json && !session.wide) return ShowSummary(session, *stats);
  Json partitions = Json::array();
  for (const PartitionStats& each : stats->partitions) {
    partitions.push_back({{"keyspace", each.keyspace},
                          {"rows", each.rows},
                          {"bytes", each.bytes},
                          {"fullness", each.fullness},
                          {"calls_per_second", each.calls_per_second}});
    AddBytes(partitions.back(), "partition", each.name);
  }
  if (session.json)
    return session.Print(
        Json{{"node", stats->node}, {"counters", stats->counters}, {"partitions", partitions}});
  session.Say("node " + stats->node);
  for (const auto& [name, value] : stats->counters) session.Print(name + " " + Json(value).dump());
  if (!partitions.empty()) session.PrintTable(PartitionsTable(stats->partitions));
}

void PrintHotKeys(Session& session, const NodeFlags& flags) {
  const auto nodes = NodesOf(session, flags.node);
  if (!nodes.ok()) return session.Fail(nodes.status(), Effect::kRead);
  Json all = Json::array();
  Table table = {{{"NODE"}, {"KEYSPACE"}, {"CALLS"}, {"SHARE", Shown::kAlways, "OF ALL"}, {"KEY"}}};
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
      table.rows.push_back({session.NodeCell(node.id), hot.keyspace, CountCell(hot.calls),
                            NumberCell(Percent(share), std::to_string(std::lround(100 * share)) + "%"),
                            ShownKey(hot.key)});
    }
  }
  if (session.json) return session.Print(all);
  if (session.terminal)
    session.Say(std::string(all.empty() ? "No key is hot, by" : "Estimated from") +
                " a sample of the last 30 to 60 seconds.");
  if (!session.terminal || !all.empty()) session.PrintTable(std::move(table));
}

}  // namespace

void AddNodeCommands(CLI::App& app, Session& session) {
  CLI::App* node = app.add_subcommand("node", "Inspect and maintain individual nodes");
  node->require_subcommand(1);
  Explain(*node, std::string(kNodeHelp) + "\nTo add, remove or replace a node, see gyre cluster plan --help.",
          {});
  const auto flags = std::make_shared<NodeFlags>();
  const auto add = [&](const char* name, const char* help, const std::string& by_default,
                       void (*run)(Session&, const NodeFlags&)) {
    CLI::App* command = node->add_subcommand(name, help);
    command->add_option("--node", flags->node, "The node's name, id or address (default " + by_default + ")")
        ->type_name("NODE")
        ->transform(NodeName());
    command->callback([&session, flags, run] { run(session, *flags); });
    return command;
  };
  const std::string first = "the first to respond";
  const std::string all = "all members";

  Explain(*add("stats", "Show a node's load, disk use, and large or hot partitions", first, Stats),
          "A terminal shows a summary. With --wide, or in a pipe, you get every metric.",
          {{"Look at one node", "gyre node stats --node node-2"},
           {"Pick some metrics", "gyre node stats | grep hints"}});

  CLI::App* hot = add("hotkeys", "Show the most frequently accessed keys", all, PrintHotKeys);
  hot->add_option("--limit", flags->limit, "Keys to show for each node (default 10)")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, 256));
  Explain(*hot, "The numbers are estimates from a sample of the calls of the last 30 to 60 seconds.",
          {{"Show the top three of each node", "gyre node hotkeys --limit 3"}});

  CLI::App* dump = add("dump", "Show a key's record as one node stores it", first, Dump);
  dump->add_option("KEY", flags->key, "The key to look up");
  dump->add_option("--key-base64", flags->key_base64, "The key in base64, if it is binary")
      ->type_name("BASE64")
      ->check(NotEmpty());
  Explain(*dump,
          "This command reads from one node and does no read repair, so you can use it to compare replicas.",
          {{"See what node-2 holds", "gyre node dump greeting --node node-2"}});

  Explain(*add("verify", "Check the data on disk for damage now", all, Verify),
          "Each node reads all its files, and compares its rows with its Merkle hashes. That can take hours "
          "on a large store. The exit code is 1 if there is damage.",
          {{"Check one node", "gyre node verify --node node-2"}});

  Explain(*add("compact", "Reclaim the disk space of deleted and overwritten values now", all, CompactNodes),
          "The nodes rewrite their files one at a time. The command waits for them, with no timeout.",
          {{"Compact one node", "gyre node compact --node node-2"}});
}

}  // namespace gyre::cli
