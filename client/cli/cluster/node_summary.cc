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
  return {{},
          {{"Calls", CallsByOperation(stats)},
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
                          HumanCount(sum("repair_records_sent_total"), "record") + " sent"}}};
}

Table PartitionsTable(const std::vector<PartitionStats>& partitions) {
  using enum Shown;
  Table table = {{{"KEYSPACE"},
                  {"KEYS", kAlways, "ROWS"},
                  {"SIZE", kAlways, "BYTES"},
                  {"FULL", kAlways, "OF THE LIMIT"},
                  {"CALLS/S"},
                  {"LARGE OR HOT PARTITION"}}};
  for (const PartitionStats& each : partitions) {
    const auto unless_zero = [](auto value, const Cell& cell) { return value == 0 ? NumberCell("-") : cell; };
    Cell full =
        NumberCell(Percent(each.fullness), std::to_string(static_cast<uint64_t>(100 * each.fullness)) + "%");
    if (each.fullness >= 1) full.colour = Colour::kRed;
    table.rows.push_back(
        {each.keyspace, unless_zero(each.rows, CountCell(each.rows)),
         unless_zero(each.bytes, BytesCell(each.bytes)), unless_zero(each.fullness, full),
         unless_zero(each.calls_per_second, CountCell(static_cast<uint64_t>(each.calls_per_second))),
         ShownKey(each.name)});
  }
  return table;
}

}  // namespace gyre::cli
