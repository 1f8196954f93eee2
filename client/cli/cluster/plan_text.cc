// Lays out a plan, for a pipe and for a terminal.
#include "client/cli/cluster/plan_text.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>

#include "client/cli/base/question.h"
#include "client/cli/base/text.h"
#include "client/console/words.h"
#include "client/sdk/admin/cluster_ring.h"
#include "ring/node_names.h"

namespace gyre::cli {
namespace {

std::vector<std::vector<Cell>> ChangeRows(const ClusterChanges& changes) {
  std::vector<std::vector<Cell>> rows;
  rows.reserve(changes.add.size());
  for (const std::string& node : changes.add) rows.push_back({"  add", node, ""});
  for (const std::string& node : changes.remove) rows.push_back({"  remove", node, ""});
  for (const auto& each : changes.replace) rows.push_back({"  replace", each.old, "by " + each.by});
  for (const auto& each : changes.weight)
    rows.push_back({"  weight", each.name, std::to_string(each.number)});
  for (const auto& each : changes.zone) rows.push_back({"  zone", each.node, "'" + each.zone + "'"});
  for (const auto& each : changes.tokens)
    rows.push_back({"  tokens", each.name, std::to_string(each.number)});
  for (const auto& each : changes.keyspace_n)
    rows.push_back({"  replicas of keyspace", each.name, std::to_string(each.number)});
  for (const auto& each : changes.placements) {
    if (!each.copies.empty())
      rows.push_back({"  copies of keyspace", each.keyspaces, CopiesText(RingCopiesOf(each.copies))});
    if (!each.home.empty()) rows.push_back({"  home of keyspace", each.keyspaces, each.home});
    if (each.local_quorums)
      rows.push_back({"  quorums of keyspace", each.keyspaces, *each.local_quorums ? "local" : "global"});
  }
  if (!changes.name_region.empty())
    rows.push_back({"  rename region", std::string(kDefaultRegion), "to " + changes.name_region});
  return rows;
}

PlannedMove SumOfMoves(const ClusterPlan& plan) {
  PlannedMove all;
  for (const PlannedMove& move : plan.moves) {
    all.ranges += move.ranges;
    all.keys += move.keys;
    all.bytes += move.bytes;
  }
  return all;
}

// A plan lists only new copies. When a placement changes, the replicas also fetch what they have missed.
std::string WithoutMovesText(const ClusterPlan& plan) {
  const bool has_several_regions = !plan.region_losses.empty();
  return has_several_regions && !plan.changes.placements.empty()
             ? "no node gets a new copy, but writes that have not crossed between the regions may move"
             : "no data moves";
}

void PrintPlannedMoves(const Session& session, const ClusterPlan& plan) {
  if (plan.moves.empty())
    return session.Say(session.terminal ? health::Sentence(WithoutMovesText(plan)) : WithoutMovesText(plan));
  Table table = {{{"FROM"}, {"TO"}, {"RANGES"}, {"KEYS"}, {"SIZE", Shown::kAlways, "BYTES"}}};
  const auto add = [&](const Cell& from, const Cell& to, const PlannedMove& move) {
    table.rows.push_back({from, to, CountCell(move.ranges), CountCell(move.keys), BytesCell(move.bytes)});
  };
  for (const PlannedMove& move : plan.moves)
    add(session.NodeCell(move.from), session.NodeCell(move.to), move);
  add(TextCell("total", "all"), "", SumOfMoves(plan));
  session.PrintTable(std::move(table));
}

void PrintPlanForPipe(const Session& session, const ClusterPlan& plan) {
  session.Print("plan " + ToHex(plan.hash) + " for layout " + std::to_string(plan.base_epoch));
  session.PrintTable({{}, ChangeRows(plan.changes)});
  PrintPlannedMoves(session, plan);
  const auto decimals = [](double number) { return absl::StrFormat("%.3f", number); };
  session.PrintTable({{{"LARGEST SHARE"}, {"OWNED"}, {"REPLICATED"}, {"(1 is what its weight asks for)"}},
                      {{"before", decimals(plan.before.owned), decimals(plan.before.replicated), ""},
                       {"after", decimals(plan.after.owned), decimals(plan.after.replicated), ""}}});
}

void PrintPlanForTerminal(const Session& session, const ClusterPlan& plan) {
  session.Say("Planned changes:");
  for (const auto& row : ChangeRows(plan.changes)) {
    session.PrintWrapped(ReplaceNodeIds(absl::StrCat(row[0].text, " ", row[1].text, " ", row[2].text),
                                        [&](const std::string& id) { return session.labels.Label(id); }),
                         4);
  }
  session.PrintGap();
  PrintPlannedMoves(session, plan);
  session.Say("\nThe fullest member will hold " + Percent(plan.after.replicated) +
              " of its fair share (now " + Percent(plan.before.replicated) + ").");
  if (session.wide)
    session.Say("Counting only first replicas: " + Percent(plan.after.owned) + " (now " +
                Percent(plan.before.owned) + ").");
}

}  // namespace

void PrintPlan(const Session& session, const ClusterPlan& plan) {
  session.terminal ? PrintPlanForTerminal(session, plan) : PrintPlanForPipe(session, plan);
  session.PrintSentences("regions afterwards", plan.region_losses);
  for (const std::string& warning : plan.warnings) session.Warn(warning);
  session.PrintSentences("may be lost (cluster apply refuses, unless --force is given)", plan.loss);
  session.PrintSentences("obstacles (the rebalance would stand still)", plan.obstacles);
}

absl::Status ConfirmRisks(const Session& session, bool sure, const ClusterPlan& plan) {
  return Confirm(session, sure || plan.risks.empty(),
                 "This plan endangers data: " + absl::StrJoin(plan.risks, "; ") + ".");
}

}  // namespace gyre::cli
