// What a node's cuts mean for one row.
#include "server/core/replica/holdings.h"

#include <utility>

#include "server/core/layout/replica_set.h"
#include "storage/format/row_key.h"

namespace gyre {

// The highest cut of the row's replicas that do not fill. This node gets from that replica whatever lies
// below it. Another one that fills may be an older copy, and bring a value that was deleted.
uint64_t Holdings::CutOfReplicas(const Turn& turn, std::string_view row_key) const {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const KeyspaceSpec* const keyspace = turn.reads()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return 0;
  uint64_t cut = filling_ ? 0 : cuts_.held;
  const ReplicaSet replicas = ReplicaSet::Of(*turn.reads(), *keyspace, Token{parts.token});
  for (const NodeId node : replicas.ids()) {
    const auto said = peer_cuts_.find(node);
    if (said != peer_cuts_.end() && !turn.layouts.GaveUp(node)) cut = std::max(cut, said->second);
  }
  return cut;
}

uint64_t Holdings::CutToMeet(const Turn& turn, std::string_view row_key) const {
  // What this node held of its own when it lost its store says nothing. What it holds beside what it gains
  // does.
  const bool borrows = filling_ || (lacks_cut_of_all() && !filling(row_key));
  const uint64_t held = borrows ? CutOfReplicas(turn, row_key) : cuts_.held;
  return filling(row_key) ? std::max(cuts_.full, held) : held;
}

// All of it was known or superseded when this node's cut rose, though there may be nothing left that says so.
bool Holdings::IsBelowCut(const Turn& turn, const peer::StoreRow& store) const {
  // CutToMeet is at most this, and looks up the row's replicas. Nearly all rows of a stream can skip that.
  if (store.cut >= std::max({cuts_.held, cuts_.full, highest_peer_cut_})) return false;
  const uint64_t cut = CutToMeet(turn, store.row_key);
  if (store.cut >= cut || IsEmptyRecord(store.record)) return false;
  return NewestCounter(*store.record) <= cut && DecodeRecord(*store.record).ok();
}

// An older copy of a disk may hold a write that the other replicas never got, and that lies below their cut
// by now. They refuse it. If it still counted here, it would supersede the values that they have kept.
absl::StatusOr<CutRecord> Holdings::Merge(const CutRecord& own, const CutRecord& theirs,
                                          ConflictRule rule) const {
  const bool void_here = filling_ && own.record != nullptr && NewestCounter(*own.record) <= theirs.cut;
  return MergeAtCuts(void_here ? CutRecord{nullptr, own.cut} : own, theirs, rule);
}

// Most records hold nothing to collect, and then the row's own cut need not be looked up.
RecordBytes Holdings::WithoutCollectible(const Turn& turn, std::string_view row_key,
                                         RecordBytes record) const {
  if (record == nullptr || CollectibleFrom(*record) > cuts_.all) return record;
  return Collected(std::move(record), collect_cut(turn, row_key));
}

void Holdings::SetHealth(StoreHealth health) {
  hints_yield_ = health.hints_yield;
  room_ = std::move(health.status);
  health_ = health.takes == StoreHealth::Takes::kNothing ? room_ : absl::OkStatus();
  takes_repairs_ = room_.ok() || health.takes == StoreHealth::Takes::kRepairs;
}

}  // namespace gyre
