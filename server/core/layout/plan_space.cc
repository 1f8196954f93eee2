// Estimates the disk space that each receiver needs.
#include "server/core/layout/plan_space.h"

#include <algorithm>
#include <map>

#include "storage/space_budget.h"

namespace gyre {
namespace {

constexpr size_t kNamedReceiversMax = 8;

// Rows are counted as they travel, but are compressed on disk. The whole cluster's ratio is steadier than a
// single node's. Garbage and recent writes can raise it above 1, but do not move.
double CompressionRatio(const ClusterStatistics& statistics) {
  double on_disk = 0;
  double in_rows = 0;
  for (const auto& [node, said] : statistics) {
    if (said.rows.empty()) continue;
    on_disk += static_cast<double>(said.store_bytes);
    for (const auto& [keyspace, totals] : said.rows) in_rows += static_cast<double>(totals.bytes);
  }
  return on_disk < in_rows ? on_disk / in_rows : 1;
}

std::string InMebibytes(uint64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; }

}  // namespace

std::vector<std::string> WarningsAboutSpace(const std::vector<Plan::Move>& moves,
                                            const ClusterStatistics& statistics) {
  const double ratio = CompressionRatio(statistics);
  std::map<NodeId, uint64_t> incoming;
  for (const Plan::Move& move : moves)
    incoming[move.to] += static_cast<uint64_t>(static_cast<double>(move.rows.bytes) * ratio);

  std::vector<std::string> warnings;
  for (const auto& [node, bytes] : incoming) {
    const auto found = statistics.find(node);
    if (found == statistics.end() || !found->second.free_bytes || bytes == 0) continue;
    const NodeStatistics& said = found->second;
    const uint64_t reserve =
        BudgetFor({.reserve_setting = said.reserve_bytes, .store_bytes = said.store_bytes + bytes}).puts;
    if (*said.free_bytes >= bytes + reserve) continue;
    if (warnings.size() == kNamedReceiversMax) {
      warnings.emplace_back("further nodes lack disk space, too");
      break;
    }
    warnings.push_back(NodeName(node) + " lacks disk space: it would receive about " + InMebibytes(bytes) +
                       " and needs a reserve of " + InMebibytes(reserve) + ", but has " +
                       InMebibytes(*said.free_bytes) +
                       " free. It would refuse puts, and the rebalance may stall. Enlarge its disk or delete "
                       "data first. Once the plan is applied, gyre cluster moves abort undoes it");
  }
  return warnings;
}

}  // namespace gyre
