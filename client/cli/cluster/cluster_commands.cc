// cluster ring, digests, hints, repair.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>

#include "client/cli/base/node_name.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/long_work.h"

namespace gyre::cli {
namespace {

constexpr double kRingCharacters = 40;  // of the whole ring

void RingOf(Session& session) {
  const auto info = session.Admin().ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  if (session.json) {
    Json members = Json::array();
    for (const NodeStatus& node : info->nodes) {
      if (!node.member) continue;
      Json tokens = Json::array();
      for (const uint64_t token : node.tokens) tokens.push_back(ToHex(token));
      members.push_back({{"id", node.id},
                         {"address", node.address},
                         {"zone", node.zone},
                         {"weight", node.weight},
                         {"owned", node.owned},
                         {"given_up", node.given_up},
                         {"tokens", tokens}});
    }
    return session.Print(Json{{"layout", info->layout_epoch}, {"members", members}});
  }
  Table rows = {{"NODE", "ADDRESS", "TOKENS", "OWNED", ""}};
  for (const NodeStatus& node : info->nodes) {
    if (!node.member) continue;
    rows.push_back({node.id, node.address, std::to_string(node.tokens.size()), Percent(node.owned),
                    std::string(static_cast<size_t>(node.owned * kRingCharacters + .5), '#')});
  }
  session.Print(rows);
}

void Digests(Session& session) {
  const auto info = session.Admin().ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  Json all = Json::array();
  Table rows = {{"NODE", "KEYSPACE", "RANGE", "SUM"}};
  for (const NodeStatus& node : info->nodes) {
    if (!IsRemainingMember(node)) continue;
    const auto digests = AdminForLongWork(session, node).Digests("");
    if (!digests.ok()) return session.Fail(LongWorkFailed(node, digests.status()), Effect::kRead);
    for (const RangeDigest& digest : *digests) {
      const std::string range = ToHex(digest.begin) + ":" + ToHex(digest.end);
      all.push_back(
          {{"node", digest.node}, {"keyspace", digest.keyspace}, {"range", range}, {"sum", digest.sum}});
      rows.push_back(
          {digest.node, digest.keyspace, range, digest.sum.empty() ? "(being recounted)" : digest.sum});
    }
  }
  if (session.json) return session.Print(all);
  session.Print(rows);
}

// The sums over all members. Each compares with those above it, so that all of them must be asked.
absl::StatusOr<RepairTotals> RepairAll(Session& session, const ClusterInfo& info, AdminClient::Repairing what,
                                       const std::optional<RepairRange>& range = std::nullopt) {
  RepairTotals all;
  ProgressLine progress;
  const auto members = static_cast<uint64_t>(std::ranges::count_if(info.nodes, IsRemainingMember));
  uint64_t asked = 0;
  for (const NodeStatus& node : info.nodes) {
    if (!IsRemainingMember(node)) continue;
    const bool waits = what == AdminClient::Repairing::kStartAndWait;
    if (waits) progress.Show("repairing node " + node.id, asked++, members);
    AdminClient admin = waits ? AdminForLongWork(session, node) : session.AdminOf(node.address);
    const auto totals = admin.Repair(what, range);
    if (!totals.ok()) return LongWorkFailed(node, totals.status());
    all.unequal_ranges += totals->unequal_ranges;
    all.ranges += totals->ranges;
    all.records_compared += totals->records_compared;
    all.records_sent += totals->records_sent;
    all.bytes_sent += totals->bytes_sent;
    all.hash_bytes += totals->hash_bytes;
  }
  return all;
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
  const auto info = session.Admin().ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  const auto before = RepairAll(session, *info, Repairing::kLook);
  if (!before.ok()) return session.Fail(before.status(), Effect::kRead);
  const auto begun = RepairAll(session, *info, wait ? Repairing::kStartAndWait : Repairing::kStart, range);
  if (!begun.ok()) return session.Fail(begun.status(), Effect::kRead);
  const auto after = RepairAll(session, *info, Repairing::kLook);
  if (!after.ok()) return session.Fail(after.status(), Effect::kRead);
  const Json done = {{"ranges", after->ranges - before->ranges},
                     {"records_compared", after->records_compared - before->records_compared},
                     {"records_sent", after->records_sent - before->records_sent},
                     {"bytes_sent", after->bytes_sent - before->bytes_sent},
                     {"hash_bytes", after->hash_bytes - before->hash_bytes}};
  for (const NodeStatus& node : info->nodes) {
    if (IsRemainingMember(node) && node.filling)
      session.Note(
          "node " + node.id +
          " was still refilling its store, so it may lack rows after this repair: see gyre cluster moves");
  }
  if (session.json) return session.Print(done);
  if (!wait) return session.Print(std::string("repair has begun; --wait shows what it did"));
  Table rows;
  for (const auto& [name, value] : done.items()) rows.push_back({name, value.dump()});
  session.Print(rows);
}

// What each member that can be reached holds for others. What one that is away holds is not known. With
// `waits`, hints for given-up nodes are left out, because they may stay until those nodes are replaced.
absl::StatusOr<HolderHints> HintsOfAll(Session& session, bool waits, bool pause) {
  const auto info = session.Admin().ClusterStatus();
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

void Hints(Session& session, bool wait) {
  constexpr std::chrono::minutes kWithoutProgress{1};
  auto begin = HintsOfAll(session, wait, /*pause=*/false);
  auto now = begin;
  auto progress_at = std::chrono::steady_clock::now();
  while (wait && now.ok() && !AllDelivered(*begin, *now)) {
    if (std::chrono::steady_clock::now() - progress_at > kWithoutProgress) {
      return session.Fail(
          absl::UnavailableError("no hint was delivered for a minute: is a node down? Look with: gyre "
                                 "cluster status"),
          Effect::kRead);
    }
    auto next = HintsOfAll(session, wait, /*pause=*/true);
    if (next.ok() && Delivered(*next) != Delivered(*now)) progress_at = std::chrono::steady_clock::now();
    now = std::move(next);
    if (now.ok() && !begin->counted) begin = now;
  }
  if (!now.ok()) return session.Fail(now.status(), Effect::kRead);
  Json pairs = Json::array();
  Table rows = {{"HOLDER", "FOR", "HINTS", "BYTES", "DELIVERED"}};
  for (const HintsHeld& held : now->hints) {
    pairs.push_back({{"holder", held.holder},
                     {"node", held.node},
                     {"hints", held.hints},
                     {"bytes", held.bytes},
                     {"delivered", held.delivered}});
    rows.push_back({held.holder, held.node, std::to_string(held.hints), std::to_string(held.bytes),
                    std::to_string(held.delivered)});
  }
  if (session.json) return session.Print(pairs);
  session.Print(rows);
}

}  // namespace

void AddClusterCommands(CLI::App& app, Session& session) {
  CLI::App* cluster = app.add_subcommand("cluster", "the cluster as a whole");
  cluster->require_subcommand(1);
  AddStatusCommand(*cluster, session);
  cluster->add_subcommand("ring", "members and tokens")->callback([&session] { RingOf(session); });
  cluster->add_subcommand("digests", "the Merkle sum of each range on each member: equal sums, equal data")
      ->callback([&session] { Digests(session); });
  CLI::App* hints = cluster->add_subcommand("hints", "what members hold for others that missed writes");
  const auto wait_hints = std::make_shared<bool>(false);
  hints->add_flag("--wait", *wait_hints, "until all hints of now are delivered");
  hints->callback([&session, wait_hints] { Hints(session, *wait_hints); });
  CLI::App* repair = cluster->add_subcommand("repair", "compare all replicas now, and make them equal");
  const auto wait = std::make_shared<bool>(false);
  repair->add_flag("--wait", *wait, "until what differs is made equal");
  const auto range = std::make_shared<std::optional<std::string>>();
  repair->add_option("--range", *range, "these tokens only, as cluster digests shows them")->type_name("A:B");
  repair->callback([&session, wait, range] {
    Repair(session, *wait, *range ? std::optional(RangeOf(**range)) : std::nullopt);
  });
  AddPlanCommands(*cluster, session);
  AddMovesCommand(*cluster, session);
  AddCanRestartCommand(*cluster, session);
  AddAcceptLossCommand(*cluster, session);
  AddGiveUpCommands(*cluster, session);
  AddBackupCommand(*cluster, session);
  AddRestoreCommand(*cluster, session);
}

}  // namespace gyre::cli
