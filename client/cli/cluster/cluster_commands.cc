// cluster digests, hints, repair.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <map>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/long_work.h"

namespace gyre::cli {
namespace {

// The members that a command has to do without. In a large cluster there is often one.
class MembersLeftOut {
 public:
  explicit MembersLeftOut(const ClusterInfo& info) {
    for (const NodeStatus& node : info.nodes) {
      if (IsRemainingMember(node) && node.state == "down")
        why_.emplace(node.id,
                     absl::UnavailableError(absl::StrCat(
                         "node ", node.id, " is down and was skipped: run this again when it is back")));
    }
  }
  bool any() const { return !why_.empty(); }
  bool MayAsk(const NodeStatus& node) const { return IsRemainingMember(node) && !why_.contains(node.id); }
  void Add(const NodeStatus& node, const absl::Status& why) {
    why_.emplace(node.id, LongWorkFailed(node, why));
  }

  // The command fails if there are any, so that no script takes a part for the whole.
  void Report(Session& session) const {
    if (why_.empty()) return;
    std::string what;
    for (const auto& [id, why] : why_) absl::StrAppend(&what, what.empty() ? "" : "; ", why.message());
    session.Fail({why_.begin()->second.code(), what}, Effect::kRead);
  }

 private:
  std::map<std::string, absl::Status> why_;
};

void Digests(Session& session) {
  constexpr size_t kHashDigitsShown = 12;
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  Json all = Json::array();
  Table table = {{{"NODE"}, {"KEYSPACE"}, {"RANGE"}, {"HASH", Shown::kAlways, "SUM"}}};
  MembersLeftOut left_out(*info);
  for (const NodeStatus& node : info->nodes) {
    if (!left_out.MayAsk(node)) continue;
    const auto digests = AdminForLongWork(session, node).Digests("");
    if (!digests.ok()) {
      left_out.Add(node, digests.status());
      continue;
    }
    for (const RangeDigest& digest : *digests) {
      const std::string range = ToHex(digest.begin) + ":" + ToHex(digest.end);
      all.push_back(
          {{"node", digest.node}, {"keyspace", digest.keyspace}, {"range", range}, {"sum", digest.sum}});
      const std::string hash = session.wide ? digest.sum : digest.sum.substr(0, kHashDigitsShown);
      table.rows.push_back(
          {session.NodeCell(digest.node), digest.keyspace, range,
           hash.empty() ? TextCell("(recounting)", "(being recounted)") : TextCell(hash, digest.sum)});
    }
  }
  // The replicas of a range come together, so that a hash that differs stands out.
  if (session.terminal)
    std::ranges::sort(table.rows, {},
                      [](const auto& row) { return std::tie(row[1].text, row[2].text, row[0].text); });
  session.json ? session.Print(all) : session.PrintTable(std::move(table));
  left_out.Report(session);
}

using TotalsByNode = std::map<std::string, RepairTotals>;

// Each member compares with those above it, so all of `members` must be asked.
TotalsByNode RepairAll(Session& session, const std::vector<NodeStatus>& members, MembersLeftOut& left_out,
                       AdminClient::Repairing what, const std::optional<RepairRange>& range = std::nullopt) {
  TotalsByNode all;
  ProgressLine progress;
  uint64_t asked = 0;
  for (const NodeStatus& node : members) {
    const bool waits = what == AdminClient::Repairing::kStartAndWait;
    if (waits) progress.Show(session.labels.InText("repairing node " + node.id), asked++, members.size());
    AdminClient admin = waits ? AdminForLongWork(session, node) : session.AdminOf(node.address);
    if (const auto totals = admin.Repair(what, range); totals.ok()) {
      all[node.id] = *totals;
    } else {
      left_out.Add(node, totals.status());
    }
  }
  return all;
}

// A node that has restarted in between counts from zero.
Json RepairedBetween(const TotalsByNode& before, const TotalsByNode& after) {
  const auto growth = [&](uint64_t RepairTotals::* counter) {
    uint64_t sum = 0;
    for (const auto& [id, totals] : after) {
      const uint64_t was = before.at(id).*counter;
      sum += totals.*counter - (was <= totals.*counter ? was : 0);
    }
    return sum;
  };
  return {{"ranges", growth(&RepairTotals::ranges)},
          {"records_compared", growth(&RepairTotals::records_compared)},
          {"records_sent", growth(&RepairTotals::records_sent)},
          {"bytes_sent", growth(&RepairTotals::bytes_sent)},
          {"hash_bytes", growth(&RepairTotals::hash_bytes)}};
}

// "A:B", as `cluster digests` shows ranges.
RepairRange RangeOf(const std::string& text) {
  const size_t colon = std::min(text.find(':'), text.size());
  const std::optional<uint64_t> begin = FromHex(std::string_view(text).substr(0, colon));
  const std::optional<uint64_t> end =
      FromHex(std::string_view(text).substr(std::min(colon + 1, text.size())));
  if (!begin || !end) {
    throw CLI::ValidationError("--range",
                               "must be two tokens of 16 hexadecimal digits, as cluster digests "
                               "shows them (A:B), not \"" +
                                   text + "\"");
  }
  return {*begin, *end};
}

void Repair(Session& session, bool wait, const std::optional<RepairRange>& range) {
  using Repairing = AdminClient::Repairing;
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  MembersLeftOut left_out(*info);
  const auto is_left_out = [&](const NodeStatus& node) { return !left_out.MayAsk(node); };
  std::vector<NodeStatus> members = info->nodes;
  std::erase_if(members, is_left_out);
  const TotalsByNode before = RepairAll(session, members, left_out, Repairing::kLook);
  std::erase_if(members, is_left_out);
  if (members.empty() && left_out.any()) return left_out.Report(session);
  const TotalsByNode begun =
      RepairAll(session, members, left_out, wait ? Repairing::kStartAndWait : Repairing::kStart, range);
  if (begun.empty() && left_out.any()) return left_out.Report(session);
  const Json done = RepairedBetween(before, RepairAll(session, members, left_out, Repairing::kLook));
  for (const NodeStatus& node : info->nodes) {
    if (IsRemainingMember(node) && node.filling)
      session.Note(
          "node " + node.id +
          " was still refilling its store, so it may lack rows after this repair: see gyre cluster moves");
  }
  if (session.json) {
    session.Print(done);
  } else if (!wait) {
    session.Print(std::string("repair has begun; --wait shows what it did"));
  } else if (session.terminal) {
    session.Say("Compared " + HumanCount(done["ranges"], "range") + " and " +
                HumanCount(done["records_compared"], "record") + ". Sent " +
                HumanCount(done["records_sent"], "record") + " (" + HumanBytes(done["bytes_sent"]) +
                ") and " + HumanBytes(done["hash_bytes"]) + " of hashes.");
  } else {
    Table table;
    for (const auto& [name, value] : done.items()) table.rows.push_back({name, value.dump()});
    session.PrintTable(std::move(table));
  }
  left_out.Report(session);
}

// What each member that can be reached holds for others. What one that is away holds is not known. With
// `waits`, hints for given-up nodes are left out, because they may stay until those nodes are replaced.
absl::StatusOr<HolderHints> HintsOfAll(Session& session, bool waits, bool pause) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return info.status();
  HolderHints all{.counted = true, .hints = {}};
  for (const NodeStatus& node : info->nodes) {
    if (!IsRemainingMember(node)) continue;
    if (node.state != "up") {
      all.counted = false;
      continue;
    }
    const auto held = session.AdminOf(node.address).Hints(pause);
    if (!held.ok()) {
      return absl::Status(held.status().code(),
                          "node " + node.id + ": " + std::string(held.status().message()));
    }
    all.counted = all.counted && held->counted;
    all.hints.insert(all.hints.end(), held->hints.begin(), held->hints.end());
  }
  if (waits) std::erase_if(all.hints, [&](const HintsHeld& held) { return IsGivenUp(*info, held.node); });
  return all;
}

// Whether all that was held at `begin` is delivered: nothing is held any more, or as much was delivered
// since.
bool AllDelivered(const HolderHints& begin, const HolderHints& now) {
  if (!begin.counted || !now.counted) return false;
  return std::ranges::all_of(now.hints, [&](const HintsHeld& held) {
    if (held.hints == 0) return true;
    const auto before = std::ranges::find_if(
        begin.hints, [&](const HintsHeld& b) { return b.holder == held.holder && b.node == held.node; });
    return before == begin.hints.end() || held.delivered >= before->delivered + before->hints;
  });
}

uint64_t Delivered(const HolderHints& all) {
  uint64_t delivered = 0;
  for (const HintsHeld& held : all.hints) delivered += held.delivered;
  return delivered;
}

void ShowHints(const Session& session, const HolderHints& all) {
  Json pairs = Json::array();
  Table table = {{{"HOLDER"}, {"FOR"}, {"HINTS"}, {"SIZE", Shown::kAlways, "BYTES"}, {"DELIVERED"}}};
  for (const HintsHeld& held : all.hints) {
    pairs.push_back({{"holder", held.holder},
                     {"node", held.node},
                     {"hints", held.hints},
                     {"bytes", held.bytes},
                     {"delivered", held.delivered}});
    table.rows.push_back({session.NodeCell(held.holder), session.NodeCell(held.node), CountCell(held.hints),
                          BytesCell(held.bytes), CountCell(held.delivered)});
  }
  if (session.json) return session.Print(pairs);
  if (!session.terminal) return session.PrintTable(std::move(table));
  all.hints.empty() ? session.Say("No hints are waiting.") : session.PrintTable(std::move(table));
  if (!all.counted)
    session.Say("A member that is down or has just started may hold hints that are not shown.");
}

void Hints(Session& session, bool wait) {
  constexpr std::chrono::minutes kWithoutProgress{1};
  auto begin = HintsOfAll(session, wait, /*pause=*/false);
  auto now = begin;
  auto progress_at = std::chrono::steady_clock::now();
  while (wait && now.ok() && !AllDelivered(*begin, *now)) {
    if (std::chrono::steady_clock::now() - progress_at > kWithoutProgress) {
      return session.Fail(
          absl::UnavailableError(
              "no hint was delivered for a minute; check whether a node is down with gyre cluster status"),
          Effect::kRead);
    }
    auto next = HintsOfAll(session, wait, /*pause=*/true);
    if (next.ok() && Delivered(*next) != Delivered(*now)) progress_at = std::chrono::steady_clock::now();
    now = std::move(next);
    if (now.ok() && !begin->counted) begin = now;
  }
  if (!now.ok()) return session.Fail(now.status(), Effect::kRead);
  ShowHints(session, *now);
}

}  // namespace

void AddClusterCommands(CLI::App& app, Session& session) {
  CLI::App* cluster =
      app.add_subcommand("cluster", "Check the cluster, add and replace nodes, back up and restore");
  cluster->require_subcommand(1);
  Explain(*cluster,
          "Begin with gyre cluster status, which says what is wrong and what to do. To add, remove or "
          "replace a node, see gyre cluster plan --help.",
          {});
  AddStatusCommand(*cluster, session);
  AddRingCommand(*cluster, session);

  CLI::App* digests = cluster->add_subcommand("digests", "Show the Merkle hash of each range on each member");
  Explain(*digests, "Replicas with equal hashes hold equal data. Hashes may differ while clients write.",
          {{"Compare the replicas", "gyre cluster digests"}});
  digests->callback([&session] { Digests(session); });

  CLI::App* hints = cluster->add_subcommand("hints", "Show the hints (missed writes) waiting for delivery");
  const auto wait_hints = std::make_shared<bool>(false);
  hints->add_flag("--wait", *wait_hints, "Wait until the current hints are delivered");
  Explain(*hints,
          "When a replica misses a write, another node keeps a hint, and delivers it once the replica is "
          "back. --wait fails if no hint is delivered for a minute.",
          {{"Wait until a restarted node has caught up", "gyre cluster hints --wait"}});
  hints->callback([&session, wait_hints] { Hints(session, *wait_hints); });

  CLI::App* repair =
      cluster->add_subcommand("repair", "Compare all replicas now, and repair any differences");
  const auto wait = std::make_shared<bool>(false);
  repair->add_flag("--wait", *wait, "Wait for completion, and show what was repaired");
  const auto range = std::make_shared<std::optional<std::string>>();
  repair->add_option("--range", *range, "Only this range from gyre cluster digests (default all)")
      ->type_name("A:B");
  Explain(*repair, "Nodes also repair automatically (anti-entropy), so you do not need to schedule repairs.",
          {{"Repair now", "gyre cluster repair --wait"}});
  repair->callback([&session, wait, range] {
    Repair(session, *wait, *range ? std::optional(RangeOf(**range)) : std::nullopt);
  });
  AddPlanCommands(*cluster, session);
  AddMovesCommand(*cluster, session);
  AddCanRestartCommand(*cluster, session);
  AddStopClaimCommands(*cluster, session);
  AddSetMembersCommand(*cluster, session);
  AddAcceptLossCommand(*cluster, session);
  AddAcceptDamageCommand(*cluster, session);
  AddGiveUpCommands(*cluster, session);
  AddBackupCommand(*cluster, session);
  AddRestoreCommand(*cluster, session);
}

}  // namespace gyre::cli
