// What a node's cuts mean for one row.
#include "server/core/replica/holdings.h"

#include <utility>

#include "server/core/layout/replica_set.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

bool HaveSameValues(const RecordBytes& a, const RecordBytes& b) {
  return a == b || PutsOf(a ? *a : *EmptyRecord()) == PutsOf(b ? *b : *EmptyRecord());
}

// The newcomer of an aborted rebalance still gets writes for a moment, and never had the old rows.
bool IsReplicaOf(const Turn& turn, std::string_view row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const KeyspaceSpec* const keyspace = turn.reads()->Keyspace(parts.keyspace);
  return keyspace != nullptr &&
         ReplicaSet::Of(*turn.reads(), *keyspace, Token{parts.token}).SlotOf(turn.self) >= 0;
}

}  // namespace

// The highest cut of the row's replicas that do not fill. This node gets from that replica whatever lies
// below it. Another one that fills may be an older copy, and bring a value that was deleted.
uint64_t Holdings::CutOfReplicas(const Turn& turn, std::string_view row_key) const {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const KeyspaceSpec* const keyspace = turn.reads()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return 0;
  uint64_t cut = filling_ ? 0 : cuts_.cut;
  const ReplicaSet replicas = ReplicaSet::Of(*turn.reads(), *keyspace, Token{parts.token});
  for (const NodeId node : replicas.ids()) {
    const auto said = peer_cuts_.find(node);
    if (said != peer_cuts_.end() && !turn.layouts.GaveUp(node)) cut = std::max(cut, said->second);
  }
  return cut;
}

uint64_t Holdings::CutToMeet(const Turn& turn, std::string_view row_key) const {
  // What this node held of its own when it lost its store says nothing.
  if (filling_) return std::max(cuts_.full, CutOfReplicas(turn, row_key));
  return std::max({cuts_.cut, cuts_.forgotten, filling(row_key) ? cuts_.full : 0});
}

// A sender that holds the cut of all has seen every delete that anybody has forgotten. Of another sender, not
// even the new values are taken: the version vector would cover the old one, and act as its delete.
bool Holdings::IsOutdated(const Turn& turn, std::string_view row_key, const RecordBytes& own,
                          const CutRecord& theirs) const {
  if (theirs.cut >= cuts_.forgotten || theirs.record == nullptr) return false;
  if (orphans() != nullptr && orphans_.spans.Contain(row_key)) return false;
  const uint64_t cut = CutToMeet(turn, row_key);
  if (theirs.cut >= cut || IsEmptyRecord(theirs.record)) return false;
  if (NewestCounter(*theirs.record) <= cut) return DecodeRecord(*theirs.record).ok();
  return LacksOldValue(own, theirs.record, cut);
}

absl::StatusOr<Intake> Holdings::Take(const Turn& turn, std::string_view row_key, const RecordBytes& own,
                                      const CutRecord& theirs, ConflictRule rule) const {
  if (IsOutdated(turn, row_key, own, theirs)) return Intake{Intake::kOutdated, own};
  absl::StatusOr<RecordBytes> merged = MergeBytes(own, theirs.record, rule);
  if (!merged.ok()) return merged.status();
  if (own != nullptr && doubts(row_key)) {
    absl::StatusOr<RecordBytes> vetted = Vetted(own, theirs, rule);
    if (!vetted.ok()) return vetted.status();
    if (!HaveSameValues(*merged, *vetted)) return Intake{Intake::kDisputed, own};
    return Intake{Intake::kTaken, *std::move(vetted)};
  }
  const bool healed = *merged != own && !filling(row_key) && LacksOldValue(own, *merged, cuts_.cut) &&
                      IsReplicaOf(turn, row_key);
  return Intake{healed ? Intake::kHealed : Intake::kTaken, *std::move(merged)};
}

// An older copy of a disk may hold a write that the other replicas never got, and that lies below their cut
// by now. They refuse it. If it still counted here, it would supersede the values that they have kept.
absl::StatusOr<RecordBytes> Holdings::Vetted(const RecordBytes& own, const CutRecord& full,
                                             ConflictRule rule) {
  const bool void_here = own != nullptr && NewestCounter(*own) <= full.cut;
  absl::StatusOr<CutRecord> merged = MergeAtCuts({void_here ? nullptr : own}, full, rule);
  if (!merged.ok()) return merged.status();
  return SameRecord(merged->record, own) ? own : merged->record;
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
  room_for_deletes_ = health.takes < StoreHealth::Takes::kDeletes ? room_ : absl::OkStatus();
  takes_tombstones_ = room_.ok() || health.takes >= StoreHealth::Takes::kTombstones;
  takes_repairs_ = room_.ok() || health.takes == StoreHealth::Takes::kRepairs;
}

}  // namespace gyre
