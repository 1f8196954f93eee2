// Sums up the metrics of a node.
#include "client/cli/cluster/node_summary.h"

#include <absl/strings/match.h>
#include <absl/strings/str_join.h>

#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

// Adds up the series of gyre_`metric` whose labels contain `label`.
uint64_t SumOfSeries(const NodeCounters& stats, const std::string& metric, const std::string& label) {
  const std::string name = "gyre_" + metric;
  uint64_t sum = 0;
  for (const auto& [series, value] : stats.counters) {
    if (series.substr(0, series.find('{')) == name && absl::StrContains(series, label) && value > 0)
      sum += static_cast<uint64_t>(value);
  }
  return sum;
}

std::string CallsByOperation(const NodeCounters& stats) {
  std::vector<std::string> parts;
  for (const std::string operation : {"get", "put", "delete", "add", "scan", "range"}) {
    const uint64_t calls = SumOfSeries(stats, "requests_total", "operation=\"" + operation + "\"");
    if (calls > 0) parts.push_back(HumanCount(calls, operation));
  }
  return parts.empty() ? "none" : absl::StrJoin(parts, ", ");
}

}  // namespace

Table NodeSummary(const NodeCounters& stats) {
  const auto sum = [&](const char* metric, const char* label = "") {
    return SumOfSeries(stats, metric, label);
  };
  const auto count = [&](const char* metric, const char* label = "") {
    return HumanCount(sum(metric, label));
  };
  const auto bytes = [&](const char* metric) { return HumanBytes(sum(metric)); };
  return {{"Calls", CallsByOperation(stats)},
          {"Errors", HumanCount(sum("calls_failed_total"), "call") + " failed, " +
                         count("calls_refused_total") + " refused, " + count("calls_denied_total") +
                         " denied, " + count("slow_requests_total") + " slow"},
          {"Clients", HumanCount(sum("sessions"), "session") + ", " +
                          HumanCount(sum("calls_in_flight"), "call") + " in flight"},
          {"Store", HumanCount(sum("store_keys"), "row") + " (with tombstones and internal rows), " +
                        bytes("store_compaction_backlog_bytes") + " to compact"},
          {"Disk", bytes("disk_occupied_bytes") + " used, " + bytes("disk_free_bytes") + " free of " +
                       bytes("disk_size_bytes")},
          {"Reads", HumanCount(sum("row_reads_total", "_cache"), "row") + " from caches, " +
                        count("row_reads_total", "disk") + " from disk"},
          {"Peers", count("peers", "up") + " up, " + count("peers", "suspect") + " suspect, " +
                        count("peers", "down") + " down"},
          {"Hints", count("hints_held") + " held (" + bytes("hints_held_bytes") + "), " +
                        count("hints_delivered_total") + " delivered"},
          {"Repair", HumanCount(sum("repair_rounds_total"), "round") + ", " +
                         HumanCount(sum("repair_records_sent_total"), "record") + " sent"}};
}

TerminalTable PartitionsTable(const std::vector<PartitionStats>& partitions) {
  TerminalTable table{{{"KEYSPACE"},
                       {"LARGE OR HOT PARTITION"},
                       NumberColumn("KEYS"),
                       NumberColumn("SIZE"),
                       NumberColumn("FULL"),
                       NumberColumn("CALLS/S")}};
  for (const PartitionStats& each : partitions) {
    const auto if_large = [&](const std::string& text) { return each.rows == 0 ? "-" : text; };
    const auto calls = static_cast<uint64_t>(each.calls_per_second);
    table.rows.push_back(
        {each.keyspace,
         ShownKey(each.name),
         if_large(HumanCount(each.rows)),
         if_large(HumanBytes(each.bytes)),
         {if_large(Percent(each.fullness)), each.fullness >= 1 ? Colour::kRed : Colour::kNone},
         calls == 0 ? "-" : HumanCount(calls)});
  }
  return table;
}

}  // namespace gyre::cli
