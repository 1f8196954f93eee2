// The result of a benchmark as text.
#include "client/cli/bench/report.h"

#include <absl/strings/str_format.h>
#include <array>
#include <cstdio>

namespace gyre::cli {
namespace {

std::string LatencyText(const Json& micros) {
  return absl::StrFormat("%.3f ms", micros.get<double>() / 1000);
}

void PrintBenchTables(const Session& session, const Json& report) {
  session.Print(absl::StrFormat("%s: %s in %.1f s, %s per second\n", report["op"].get<std::string>(),
                                HumanCount(report["operations"].get<uint64_t>(), "operation"),
                                report["seconds"].get<double>(),
                                HumanCount(static_cast<uint64_t>(report["ops_per_second"].get<double>()))));
  const Json& latency = report["latency_us"];
  const auto cell = [&](const char* name) { return NumberCell(LatencyText(latency[name])); };
  session.PrintTable({{{""}, {"P50"}, {"P95"}, {"P99"}, {"P99.9"}, {"MAX"}},
                      {{"Latency", cell("p50"), cell("p95"), cell("p99"), cell("p999"), cell("max")}}});
  if (report.contains("refused"))
    session.Print("Failed conditions: " + HumanCount(report["refused"].get<uint64_t>()));
  if (!report.contains("histogram")) return;
  Table histogram = {.columns = {{"UP TO"}, {"REQUESTS"}}};
  for (const Json& bucket : report["histogram"])
    histogram.rows.push_back({NumberCell(LatencyText(bucket["at_most_us"])), CountCell(bucket["count"])});
  session.Print(std::string());
  session.PrintTable(std::move(histogram));
}

void PrintBenchLines(const Session& session, const Json& report) {
  std::array<char, 256> line;
  const Json& latency = report["latency_us"];
  std::snprintf(
      line.data(), line.size(),
      "%s: %lu operations in %.1f s, %.0f/s; latency p50 %lu us, p95 %lu, p99 %lu, p99.9 %lu, max %lu",
      report["op"].get<std::string>().c_str(), report["operations"].get<unsigned long>(),
      report["seconds"].get<double>(), report["ops_per_second"].get<double>(),
      latency["p50"].get<unsigned long>(), latency["p95"].get<unsigned long>(),
      latency["p99"].get<unsigned long>(), latency["p999"].get<unsigned long>(),
      latency["max"].get<unsigned long>());
  session.Print(std::string(line.data()));
  if (report.contains("refused")) session.Print("refused by their conditions: " + report["refused"].dump());
  for (const Json& bucket : report.value("histogram", Json::array())) {
    session.Print("at most " + bucket["at_most_us"].dump() + " us: " + bucket["count"].dump());
  }
}

}  // namespace

void PrintBenchReport(const Session& session, const Json& report) {
  if (session.json) return session.Print(report);
  session.terminal ? PrintBenchTables(session, report) : PrintBenchLines(session, report);
  for (const auto& [code, count] : report["errors"].items())
    session.Print("errors " + code + ": " + count.dump());
}

}  // namespace gyre::cli
