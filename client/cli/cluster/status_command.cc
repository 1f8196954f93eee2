// cluster status: the members, what is stuck, and the way out.
#include <CLI/CLI.hpp>
#include <absl/time/time.h>
#include <cstdio>
#include <memory>
#include <unistd.h>

#include "client/backup/repository/repository.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/advice.h"
#include "client/cli/cluster/leavers.h"

namespace gyre::cli {
namespace {

Json NodeJson(const NodeStatus& node) {
  Json json = {{"id", node.id},
               {"address", node.address},
               {"zone", node.zone},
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
               {"scrubbed_ms", node.scrubbed_ms}};
  if (!node.step.empty()) json["step"] = node.step;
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

void PrintStableCut(Session& session, const StableCutInfo& cut) {
  std::string text = "deletes are collected up to ";
  text += cut.lag_ms ? std::to_string(*cut.lag_ms / 1000) + " s ago" : "no time yet";
  for (const auto& blocker : cut.blocked_by) text += "\n  held back by " + blocker.node + ": " + blocker.why;
  session.Print(text);
}

std::string KeysText(const NodeStatus& node) {
  return std::string(node.keys_exact ? "" : "~") + std::to_string(node.keys);
}

// "up", "up, filling", "down 12s", "up, step sync", "given up".
std::string StateText(const NodeStatus& node) {
  if (node.given_up) return "given up";  // what it last said of itself no longer matters
  std::string text = node.state;
  if (node.member && node.state != "up") text += " " + std::to_string(node.state_ms / 1000) + "s";
  if (!node.step.empty()) text += ", step " + node.step;
  if (node.damaged) text += ", damaged";
  if (node.filling) text += ", filling";
  if (node.abstains || node.closed) text += node.closed ? ", closed" : ", no vote";
  if (node.layout_vote_lost) text += ", layout vote lost";
  if (node.dropping) text += ", may hold old copies";
  if (!node.refuses_writes.empty()) text += ", refuses writes";
  if (node.compactions_stopped) text += ", compactions stopped";
  return text;
}

void PrintDamage(Session& session, const NodeStatus& node) {
  const std::string who = "node " + node.id;
  if (node.damaged) {
    session.Print(who + " is damaged: " + node.damage + "\n  " +
                  (node.rebuild_obstacle.empty()
                       ? "it prepares to rebuild its store"
                       : "its store is not rebuilt yet, because " + node.rebuild_obstacle));
  } else if (node.damage_met > 0) {
    session.Print(who + " found damage, and has rebuilt its store: replace the disk if that happens again");
  }
  if (node.rows_healed > 0) {
    session.Print(who + " lacked rows without an error, and got " + std::to_string(node.rows_healed) +
                  " back from other replicas: see its log");
  }
}

// The day, in UTC.
std::string ScrubbedText(const NodeStatus& node) {
  if (node.scrubbed_ms == 0) return "-";
  return absl::FormatTime("%Y-%m-%d", absl::FromUnixMillis(static_cast<int64_t>(node.scrubbed_ms)),
                          absl::UTCTimeZone());
}

void Status(Session& session) {
  const auto info = session.Admin().ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  if (session.json) {
    Json nodes = Json::array();
    for (const NodeStatus& node : info->nodes) nodes.push_back(NodeJson(node));
    Json leavers = Json::array();
    for (const Leaver& leaver : info->leavers) leavers.push_back(LeaverJson(leaver));
    Json former = Json::array();
    for (const uint64_t id : info->former_cluster_ids) former.push_back(ToHex(id));
    return session.Print(Json{{"cluster", ToHex(info->cluster_id)},
                              {"layout", {{"version", info->layout_epoch}, {"digest", info->layout_digest}}},
                              {"active_layouts", info->active_layouts},
                              {"nodes", nodes},
                              {"converged", info->converged},
                              {"stable_cut", StableCutJson(info->stable_cut)},
                              {"leavers", leavers},
                              {"former_clusters", former},
                              {"layout_blocked", info->layout_blocked},
                              {"rebalance_waits_for", info->rebalance_waits_for},
                              {"advice", AdviceJson(info->advice)},
                              {"last_backup_ms", info->last_backup_ms}});
  }
  session.Print("cluster " + (info->cluster_id == 0 ? "not formed yet" : ToHex(info->cluster_id)) +
                "  layout " + std::to_string(info->layout_epoch) + "  " +
                (info->active_layouts > 1 ? "its data moves  " : "") +
                (info->converged ? "converged" : "not converged"));
  Table rows = {{"NODE", "ADDRESS", "ZONE", "STATE", "TOKENS", "OWNED", "KEYS", "COLLECTIBLE", "BYTES",
                 "HINTS HELD", "OWED", "OCCUPIED", "VERSION", "SCRUBBED"}};
  for (const NodeStatus& node : info->nodes) {
    rows.push_back({node.id, node.address, node.zone.empty() ? "-" : node.zone, StateText(node),
                    std::to_string(node.tokens.size()), Percent(node.owned), KeysText(node),
                    std::to_string(node.collectible), std::to_string(node.bytes),
                    std::to_string(node.hints_held), std::to_string(node.hints_owed),
                    node.occupied_bytes == 0 ? "-" : std::to_string(node.occupied_bytes),
                    node.version.empty() ? "-" : node.version, ScrubbedText(node)});
  }
  session.Print(rows);
  for (const NodeStatus& node : info->nodes) {
    if (node.given_up) {
      session.Print("node " + node.id + " was given up: it never joins again");
      continue;
    }
    PrintDamage(session, node);
    if (!node.refuses_writes.empty())
      session.Print("node " + node.id + " refuses writes: " + node.refuses_writes);
    if (node.closed)
      session.Print(
          "node " + node.id +
          " is closed: too many replicas of linearizable keys are lost; see gyre cluster accept-loss");
  }
  for (const Leaver& leaver : info->leavers) session.Print(LeaverText(leaver));
  session.Print("last complete backup: " +
                (info->last_backup_ms == 0 ? "none" : backup::TimeText(info->last_backup_ms)));
  PrintStableCut(session, info->stable_cut);
  if (!info->layout_blocked.empty())
    session.Print("members and keyspaces cannot be changed: " + info->layout_blocked);
  if (!info->rebalance_waits_for.empty()) session.Print(WaitText(info->rebalance_waits_for));
  if (!info->advice.empty()) session.Print(AdviceText(info->advice));
}

// Until interrupted, or nobody reads any more. On a terminal the newest stands alone.
void Watch(Session& session) {
  constexpr absl::Duration kLookEvery = absl::Seconds(2);
  const bool terminal = ObeysCodes(STDOUT_FILENO);
  while (std::ferror(stdout) == 0) {
    if (terminal) std::fputs("\x1b[H\x1b[2J", stdout);
    Status(session);
    std::fflush(stdout);
    Pause(kLookEvery);
  }
}

}  // namespace

void AddStatusCommand(CLI::App& cluster, Session& session) {
  CLI::App* status =
      cluster.add_subcommand("status", "members, their state and share, and whether all is converged");
  const auto watch = std::make_shared<bool>(false);
  status->add_flag("--watch", *watch, "again every two seconds, until interrupted");
  status->callback([&session, watch] { *watch ? Watch(session) : Status(session); });
}

}  // namespace gyre::cli
