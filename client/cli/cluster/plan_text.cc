// Lays out a plan, for a pipe and for a terminal.
#include "client/cli/cluster/plan_text.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>

#include "client/admin/cluster_ring.h"
#include "client/cli/base/question.h"
#include "client/cli/base/text.h"
#include "ring/node_names.h"
#include "server/console/words.h"

namespace gyre::cli {
namespace {

Table ChangeRows(const ClusterChanges& changes) {
  Table rows;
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
    rows.push_back({"  rename region", kDefaultRegion, "to " + changes.name_region});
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

void PrintPlanForPipe(const Session& session, const ClusterPlan& plan) {
  session.Print("plan " + ToHex(plan.hash) + " for layout " + std::to_string(plan.base_epoch));
  session.Print(ChangeRows(plan.changes));
  Table rows = {{"FROM", "TO", "RANGES", "KEYS", "BYTES"}};
  const auto add = [&](const std::string& from, const PlannedMove& move) {
    rows.push_back(
        {from, move.to, std::to_string(move.ranges), std::to_string(move.keys), std::to_string(move.bytes)});
  };
  for (const PlannedMove& move : plan.moves) add(move.from, move);
  add("all", SumOfMoves(plan));
  plan.moves.empty() ? session.Say(WithoutMovesText(plan)) : session.Print(rows);
  const auto decimals = [](double number) { return absl::StrFormat("%.3f", number); };
  session.Print(Table{{"LARGEST SHARE", "OWNED", "REPLICATED", "(1 is what its weight asks for)"},
                      {"before", decimals(plan.before.owned), decimals(plan.before.replicated), ""},
                      {"after", decimals(plan.after.owned), decimals(plan.after.replicated), ""}});
}

void PrintPlanForTerminal(const Session& session, const ClusterPlan& plan) {
  session.Say("Planned changes:");
  for (const auto& row : ChangeRows(plan.changes)) {
    session.PrintWrapped(ReplaceNodeIds(absl::StrCat(row[0], " ", row[1], " ", row[2]),
                                        [&](const std::string& id) { return session.labels.Label(id); }),
                         4);
  }
  session.Say("");
  TerminalTable table{{{"FROM"}, {"TO"}, NumberColumn("RANGES"), NumberColumn("KEYS"), NumberColumn("SIZE")}};
  const auto add = [&](const std::string& from, const std::string& to, const PlannedMove& move) {
    table.rows.push_back({from, to, HumanCount(move.ranges), HumanCount(move.keys), HumanBytes(move.bytes)});
  };
  for (const PlannedMove& move : plan.moves)
    add(session.labels.Label(move.from), session.labels.Label(move.to), move);
  add("total", "", SumOfMoves(plan));
  plan.moves.empty() ? session.Say(health::Sentence(WithoutMovesText(plan)))
                     : session.PrintTable(std::move(table));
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
