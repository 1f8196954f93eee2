// Gathers a node's facts from its lane and its store.
#include "server/node_facts.h"

#include <algorithm>

#include "server/settings/config.h"
#include "server/write_refusal.h"

namespace gyre {

NodeFactsValue FactsOfNode(const NodeNumbers& lane, const CommitThread& disk, Engine& engine,
                           const Layouts& layouts, uint64_t occupied_bytes, const StoreDamage& damage,
                           uint64_t scrubbed_ms) {
  const Engine::Size size = engine.EstimateSize();
  std::map<NodeId, uint64_t> hints_for;
  for (const auto& [node, hints] : *lane.hints) {
    if (hints.hints > 0) hints_for[node] = hints.hints;
  }
  const std::map<uint32_t, RowTotals> rows = disk.totals();
  uint64_t counted = 0;
  for (const auto& [keyspace, totals] : rows) counted += totals.rows;
  // Until the lane goes by the newest layouts it does not know what they do not give it.
  const bool adopts = lane.steps.stamp != layouts.stamp;
  const absl::Status found = damage.first();
  const RebuildObstacle obstacle = damage.obstacle();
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
                          .abstains = lane.abstains,
                          .closed = lane.closed,
                          .version = std::string(kGyredVersion),
                          .occupied_bytes = occupied_bytes,
                          .damaged = !found.ok(),
                          .damage = FitForGossip(std::string(found.message())),
                          .rebuild_obstacle = FitForGossip(obstacle.why),
                          .rebuild_awaits_consent = obstacle.awaits_consent,
                          .damage_met = damage.met(),
                          .rows_healed = damage.healed(),
                          .scrubbed_ms = scrubbed_ms};
  for (const LargePartition& partition : disk.largest_partitions())
    facts.partitions.push_back(partition.place);
  facts.refused_records = lane.steps.too_old;
  if (disk.size_bytes() != 0) facts.disk_free_bytes = disk.free_bytes();
  facts.disk_reserve_bytes = disk.budget().puts;
  facts.awaited_rebuilds = lane.awaited_rebuilds;
  if (layouts.view == nullptr) return facts;
  for (const KeyspaceSpec& keyspace : layouts.view->layout.keyspaces) {
    if (disk.never_held(keyspace.id)) facts.rows.try_emplace(keyspace.id);
  }
  return facts;
}

absl::Status ReadinessOf(const NodeNumbers& lane) {
  // The lane serves, and it hears of the layout after the state that all threads see.
  if (lane.steps.epoch == 0) return absl::UnavailableError("not in a cluster yet");
  if (!lane.confirmed) {
    return absl::UnavailableError(
        "no other member has confirmed yet that this node still belongs to the cluster: it has just started, "
        "or another process runs with the same node id");
  }
  // Whoever restarts nodes one after the other goes on with the next when this one is ready.
  if (lane.filling) {
    return absl::UnavailableError(
        "this node refills its store, and answers no reads in a range until it has caught up with the other "
        "replicas");
  }
  if (lane.closed)
    return absl::UnavailableError(
        "this node has no vote in linearizable keyspaces, because too many replicas have lost their stores: "
        "see gyre cluster accept-loss");
  if (lane.abstains)
    return absl::UnavailableError("this node has no vote in linearizable keyspaces until it has caught up");
  return absl::OkStatus();
}

}  // namespace gyre
