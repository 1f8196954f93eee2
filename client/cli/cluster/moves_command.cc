// cluster moves: how data moves, and control over it.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/advice.h"
#include "client/cli/cluster/leavers.h"
#include "proto/support/numbers/number_input.h"

namespace gyre::cli {
namespace {

// What each member fetches. Of one that is away nothing is known.
struct AllMoves {
  ClusterInfo info;
  std::vector<NodeMoves> nodes;
  std::vector<std::string> away;
};

absl::StatusOr<AllMoves> MovesOfAll(const Session& session) {
  auto info = session.ClusterStatus();
  if (!info.ok()) return info.status();
  if (session.terminal && !session.json) SortByName(info->nodes);
  AllMoves all{.info = *std::move(info), .nodes = {}, .away = {}};
  for (const NodeStatus& node : all.info.nodes) {
    if (!IsRemainingMember(node)) continue;
    if (node.state != "up" || node.address.empty()) {
      all.away.push_back(node.id);
      continue;
    }
    auto moves = session.AdminOf(node.address).Moves();
    if (moves.ok()) {
      all.nodes.push_back(*std::move(moves));
    } else {
      all.away.push_back(node.id);  // it went away just now
    }
  }
  return all;
}

Json MoveJson(const RangeMove& move) {
  return {{"from", move.from},
          {"to", move.to},
          {"keyspace", move.keyspace},
          {"range", ToHex(move.begin) + ":" + ToHex(move.end)},
          {"keys_done", move.keys_done},
          {"keys_total", move.keys_total},
          {"bytes_done", move.bytes_done},
          {"eta_seconds", move.eta_seconds ? Json(*move.eta_seconds) : Json(nullptr)},
          {"state", move.state}};
}

// All ranges of one link.
struct Link {
  size_t ranges = 0;
  size_t ranges_done = 0;
  uint64_t keys_done = 0;
  uint64_t keys_total = 0;
  uint64_t bytes_done = 0;
  double eta_seconds = 0;
  bool eta_known = true;
  std::string state = "done";
};

void AddTo(Link& link, const RangeMove& move) {
  ++link.ranges;
  if (move.state == "done") ++link.ranges_done;
  link.keys_done += move.keys_done;
  link.keys_total += move.keys_total;
  link.bytes_done += move.bytes_done;
  link.eta_known = link.eta_known && move.eta_seconds.has_value();
  link.eta_seconds = std::max(link.eta_seconds, move.eta_seconds.value_or(0));
  if (move.state == "running" || link.state == "done") link.state = move.state;
}

using LinksByEnds = std::map<std::pair<std::string, std::string>, Link>;

LinksByEnds LinksOf(const AllMoves& all) {
  LinksByEnds links;
  for (const NodeMoves& node : all.nodes) {
    for (const RangeMove& move : node.moves) AddTo(links[{move.from, move.to}], move);
  }
  return links;
}

Cell RateCell(uint64_t bytes_per_second) {
  constexpr uint64_t kNoBound = uint64_t{16} << 30;
  if (bytes_per_second == 0) return NumberCell("-");
  if (bytes_per_second >= kNoBound) return NumberCell("none", "what clients leave");
  return NumberCell(HumanBytes(bytes_per_second) + "/s", std::to_string(bytes_per_second));
}

Table MoversTable(const Session& session, const AllMoves& all) {
  const bool rebalances = all.info.active_layouts > 1;
  Table table = {{{"NODE"},
                  {"STEP", rebalances ? Shown::kAlways : Shown::kIfWide},
                  {"RATE LIMIT", Shown::kAlways, "BYTES/S AT MOST"},
                  {""}}};
  for (const NodeMoves& node : all.nodes) {
    const auto status = std::ranges::find(all.info.nodes, node.node, &NodeStatus::id);
    const bool is_known = status != all.info.nodes.end();
    const auto remark = [&](const std::string& paused) {
      const std::string refills = is_known && status->filling ? "refills its store" : "";
      return !node.paused ? refills : absl::StrCat(paused, refills.empty() ? "" : ", ", refills);
    };
    // A pause outlasts its rebalance.
    const std::string paused = rebalances ? "paused" : "the next rebalance starts paused";
    table.rows.push_back({session.NodeCell(node.node), OrDash(is_known ? status->step : ""),
                          RateCell(node.bytes_per_second),
                          TextCell(remark(paused), remark("paused"), Colour::kYellow)});
  }
  for (const std::string& node : all.away)
    table.rows.push_back({session.NodeCell(node), "-", "-", {"cannot be asked", Colour::kYellow}});
  for (const NodeStatus& node : all.info.nodes) {
    if (node.member && node.given_up)
      table.rows.push_back({session.NodeCell(node.id), "-", "-", {"given up", Colour::kYellow}});
  }
  return table;
}

Table LinksTable(const Session& session, const AllMoves& all) {
  using enum Shown;
  Table table = {{{"FROM"},
                  {"TO"},
                  {"RANGES", kIfItFits},
                  {"KEYS"},
                  {"COPIED", kAlways, "BYTES"},
                  {"TIME LEFT", kAlways, "ETA"},
                  {"STATE"}}};
  const auto of = [](uint64_t done, uint64_t total) {
    return NumberCell(HumanCount(done) + "/" + HumanCount(total),
                      std::to_string(done) + "/" + std::to_string(total));
  };
  for (const auto& [ends, link] : LinksOf(all)) {
    // A node that only compares its copy with the other replicas has no single source.
    const bool has_source = ends.first != ToHex(uint64_t{0});
    table.rows.push_back({has_source ? session.NodeCell(ends.first) : TextCell("other replicas", ends.first),
                          session.NodeCell(ends.second), of(link.ranges_done, link.ranges),
                          of(link.keys_done, link.keys_total), BytesCell(link.bytes_done),
                          NumberCell(link.eta_known ? EstimateText(link.eta_seconds) : "-"), link.state});
  }
  return table;
}

void PrintMoves(const Session& session, const AllMoves& all) {
  const bool rebalances = all.info.active_layouts > 1;
  const bool refills = std::ranges::any_of(all.info.nodes, &NodeStatus::filling);
  if (session.terminal) {
    session.Say(rebalances ? "A rebalance is under way."
                : refills  ? "A refill is under way."
                           : "No data is moving.");
  } else {
    session.Print("layout " + std::to_string(all.info.layout_epoch) +
                  (rebalances ? ": its data moves"
                   : refills  ? ": no rebalance runs"
                              : ": no data moves"));
  }
  if (!all.info.rebalance_waits_for.empty()) session.Say(WaitText(all.info.rebalance_waits_for));
  session.PrintGap();
  session.PrintTable(MoversTable(session, all));
  for (const Leaver& leaver : all.info.leavers) session.Say(LeaverText(leaver));
  if (Table links = LinksTable(session, all); !links.rows.empty()) {
    session.PrintGap();
    session.PrintTable(std::move(links));
  }
}

void Show(Session& session) {
  const auto all = MovesOfAll(session);
  if (!all.ok()) return session.Fail(all.status(), Effect::kRead);
  if (!session.json) return PrintMoves(session, *all);
  Json moves = Json::array();
  for (const NodeMoves& node : all->nodes) {
    for (const RangeMove& move : node.moves) moves.push_back(MoveJson(move));
  }
  session.Print(moves);
}

// Tells every member; all that can be reached are told, whoever cannot.
void Control(Session& session, const MovesControl& control) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  std::string untold;
  for (const NodeStatus& node : info->nodes) {
    if (node.given_up) continue;
    // Also who is no member yet, for a plan that adds it is what may be meant; but it may as well be gone.
    const bool told = !node.address.empty() && session.CheckNotGone(node).ok() &&
                      session.AdminOf(node.address).ControlMoves(control).ok();
    if (!told && node.member) {
      untold += (untold.empty() ? "" : ", ") + node.id;
    }
  }
  if (!untold.empty()) {
    return session.Fail(
        kOtherFailure, "UNAVAILABLE",
        "the change reached all members except " + untold + "; run this again when they are back");
  }
  Show(session);
}

void Abort(Session& session) {
  const auto epoch = session.Admin().AbortMove();
  if (!epoch.ok()) return session.Fail(epoch.status(), Effect::kWrite);
  if (session.json) return session.Print(Json{{"layout", *epoch}});
  session.Print("layout " + std::to_string(*epoch) + " goes back to the placement before");
}

uint64_t RateOf(const std::string& text) {
  const int64_t rate = ParseSize(text).value_or(0);
  if (rate > 0) return static_cast<uint64_t>(rate);
  throw CLI::ValidationError("BYTES_PER_SECOND",
                             "must be a size above 0, such as 20MiB, not \"" + text + "\"");
}

}  // namespace

void AddMovesCommand(CLI::App& cluster, Session& session) {
  CLI::App* moves = cluster.add_subcommand("moves", "Show or control the progress of a rebalance or refill");
  moves->require_subcommand(0, 1);
  Explain(
      *moves,
      "A rebalance moves data after gyre cluster apply. A refill copies data to a node that lost its store.\n"
      "In a rebalance, each member takes four steps: ack (it writes to old and new replicas), sync (it has "
      "its new data), sync-ack (it reads from the new replicas), and done.",
      {{"Show the progress", "gyre cluster moves"}});

  CLI::App* pause = moves->add_subcommand("pause", "Pause the rebalance");
  Explain(*pause, "Reads, writes and refills continue.",
          {{"Pause, and resume later", "gyre cluster moves pause\ngyre cluster moves resume"}});
  pause->callback([&session] { Control(session, {.paused = true}); });

  CLI::App* resume = moves->add_subcommand("resume", "Resume a paused rebalance");
  Explain(*resume, "", {{"Resume after a pause", "gyre cluster moves resume"}});
  resume->callback([&session] { Control(session, {.paused = false}); });

  CLI::App* abort =
      moves->add_subcommand("abort", "Abort the rebalance, and revert to the previous placement");
  Explain(*abort, "This needs a majority of the members.",
          {{"Undo the plan that is being applied", "gyre cluster moves abort", Given::kRebalance}});
  abort->callback([&session] { Abort(session); });

  CLI::App* rate =
      moves->add_subcommand("rate", "Limit each node's transfer rate for rebalances and refills");
  const auto text = std::make_shared<std::string>();
  rate->add_option("BYTES_PER_SECOND", *text, "The limit; 16GiB means unlimited")->required();
  Explain(*rate,
          "Without a limit, nodes use whatever capacity client requests leave free. Each row counts as at "
          "least 1024 bytes.",
          {{"Allow 20 MiB a second", "gyre cluster moves rate 20MiB"},
           {"Remove the limit", "gyre cluster moves rate 16GiB"}});
  rate->callback([&session, text] { Control(session, {.bytes_per_second = RateOf(*text)}); });
  moves->callback([&session, moves] {
    if (moves->get_subcommands().empty()) Show(session);
  });
}

}  // namespace gyre::cli
