// The cuts that depend on a row's other replicas.
#include "server/core/replica/row_cuts.h"

#include <utility>

#include "server/core/layout/replica_set.h"
#include "storage/format/row_key.h"

namespace gyre {

Timestamp RowCuts::OfReplicas(const Turn& turn, std::string_view row_key) const {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const KeyspaceSpec* const keyspace = turn.reads()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return Timestamp();
  Timestamp cut = state.refilling() ? Timestamp() : cuts().cut;
  const ReplicaSet replicas = ReplicaSet::Of(*turn.reads(), *keyspace, Token{parts.token});
  for (const NodeId node : replicas.ids()) {
    if (!turn.layouts.GaveUp(node)) cut = std::max(cut, watermarks.CutOfPeer(node).value_or(Timestamp()));
  }
  return cut;
}

Timestamp RowCuts::ForIntake(const Turn& turn, std::string_view row_key) const {
  // The cut of the lost store says nothing about the new one.
  if (state.refilling()) return std::max(cuts().full, OfReplicas(turn, row_key));
  return std::max({cuts().cut, cuts().forgotten, state.IsComplete(row_key) ? Timestamp() : cuts().full});
}

// Most records hold nothing to collect, and then the row's own cut need not be looked up.
RecordBytes RowCuts::WithoutCollectible(const Turn& turn, std::string_view row_key,
                                        RecordBytes record) const {
  if (record == nullptr || CollectibleFrom(*record) > std::max(cuts().gc_watermark, cuts().expired))
    return record;
  return Collected(std::move(record), ForCollection(turn, row_key), cuts().expired);
}

}  // namespace gyre
