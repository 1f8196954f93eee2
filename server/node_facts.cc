// Gathers a node's facts from its lane and its store.
#include "server/node_facts.h"

#include "server/config.h"
#include "server/write_refusal.h"

namespace gyre {

NodeFactsValue FactsOfNode(const LaneStats& lane, const CommitThread& disk, Engine& engine,
                           const Layouts& layouts) {
  const Engine::Size size = engine.EstimateSize();
  std::map<NodeId, uint64_t> hints_for;
  for (const auto& [node, hints] : lane.hints()) {
    if (hints.hints > 0) hints_for[node] = hints.hints;
  }
  const std::map<uint32_t, RowTotals> rows = disk.totals();
  uint64_t counted = 0;
  for (const auto& [keyspace, totals] : rows) counted += totals.rows;
  // Until the lane goes by the newest layouts it does not know what they do not give it. First its
  // steps, for what it says after them is not older.
  const bool adopts = lane.steps().stamp != layouts.stamp;
  NodeFactsValue facts = {.keys = rows.empty() ? size.keys : counted,
                          .keys_exact = !rows.empty() && disk.totals_are_exact(),
                          .bytes = size.bytes,
                          .rows = rows,
                          .hints_for = std::move(hints_for),
                          .collectible = disk.collectible(),
                          .unequal_ranges = lane.unequal_ranges,
                          .filling = lane.filling,
                          .dropping = adopts || lane.dropping,
                          .refuses_writes = RefusalOf(disk.health()),
                          .compactions_stopped = engine.WriteBacklog().left,
                          .version = std::string(kGyredVersion)};
  for (const LargePartition& partition : disk.largest_partitions())
    facts.partitions.push_back(partition.place);
  if (layouts.view == nullptr) return facts;
  for (const KeyspaceSpec& keyspace : layouts.view->layout.keyspaces) {
    if (disk.never_held(keyspace.id)) facts.rows.try_emplace(keyspace.id);
  }
  return facts;
}

}  // namespace gyre
