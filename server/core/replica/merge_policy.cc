// Which records a replica accepts.
#include "server/core/replica/merge_policy.h"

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

bool IsOutdated(const Turn& turn, const RowCuts& local, std::string_view row_key, const RecordBytes& own,
                const CutRecord& theirs) {
  if (theirs.cut >= local.cuts().forgotten || theirs.record == nullptr) return false;
  if (local.orphans() != nullptr && local.orphans()->spans.Contain(row_key)) return false;
  const Timestamp cut = local.ForIntake(turn, row_key);
  if (theirs.cut >= cut || IsEmptyRecord(theirs.record)) return false;
  if (NewestCounter(*theirs.record) <= cut) return DecodeRecord(*theirs.record).ok();
  return LacksOldValue(own, theirs.record, cut, local.cuts().confirmed);
}

absl::StatusOr<Intake> JudgeAndMerge(const Turn& turn, const RowCuts& local, std::string_view row_key,
                                     const RecordBytes& own, const CutRecord& theirs, ConflictRule rule) {
  if (IsOutdated(turn, local, row_key, own, theirs)) return Intake{Intake::kOutdated, own};
  absl::StatusOr<RecordBytes> merged = MergeBytes(own, theirs.record, rule);
  if (!merged.ok()) return merged.status();
  if (own != nullptr && local.state.MayHoldDeletedValue(row_key)) {
    absl::StatusOr<RecordBytes> verified = VerifiedRow(own, theirs, rule);
    if (!verified.ok()) return verified.status();
    if (!HaveSameValues(*merged, *verified)) return Intake{Intake::kDisputed, own};
    return Intake{Intake::kTaken, *std::move(verified)};
  }
  const bool healed = *merged != own && local.state.IsComplete(row_key) &&
                      LacksOldValue(own, *merged, local.cuts().cut, local.cuts().confirmed) &&
                      IsReplicaOf(turn, row_key);
  return Intake{healed ? Intake::kHealed : Intake::kTaken, *std::move(merged)};
}

// An older copy of a disk may hold a write that the other replicas never got, and that lies below their cut
// by now. They refuse it. If it still counted here, it would supersede the values that they have kept.
absl::StatusOr<RecordBytes> VerifiedRow(const RecordBytes& own, const CutRecord& complete,
                                        ConflictRule rule) {
  const bool void_here = own != nullptr && NewestCounter(*own) <= complete.cut;
  absl::StatusOr<CutRecord> merged = MergeAtCuts({void_here ? nullptr : own}, complete, rule);
  if (!merged.ok()) return merged.status();
  return SameRecord(merged->record, own) ? own : merged->record;
}

}  // namespace gyre
