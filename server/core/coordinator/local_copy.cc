// Loads and stores the coordinator's own copy of a key.
#include "server/core/coordinator/local_copy.h"

#include <cassert>
#include <span>
#include <utility>
#include <vector>

#include "storage/format/failure_reason.h"
#include "storage/format/row_key.h"

namespace gyre {

LocalCopy::LocalCopy(Replica& replica, const WriteRequest& request, NodeId hint_for)
    : replica_(replica),
      request_(request),
      hint_key_(hint_for ? MakeHintKey(hint_for.value, request.row_key) : std::string()) {}

absl::Status LocalCopy::CheckWritable(const Turn& turn) const {
  const absl::Status& health =
      request_.is_delete() ? replica_.disk().room_for_deletes() : replica_.disk().room();
  if (health.ok()) return absl::OkStatus();
  const std::string why = "node " + ToString(turn.self) + " refuses writes: " + std::string(health.message());
  return WithFailureReason({health.code(), why}, FailureReasonOf(health));
}

absl::StatusOr<LocalCopy::Load> LocalCopy::LoadBase(const Turn& turn, OpId op, const ReplicaSet& replicas,
                                                    const CutRecord& pre_read, WriteBase& base) const {
  base.row = replica_.rows().Find(key());
  if (base.row == nullptr) {  // It is not cached. A key that is known to be absent has an entry, too.
    replica_.rows().Park(key(), ResumeWrite{op}, turn.out);
    return Load::kPending;
  }
  RecordBytes bytes = base.row->latest;
  if (pre_read.record != nullptr) {
    absl::StatusOr<Load> merged = MergePreRead(turn, pre_read, bytes);
    if (!merged.ok() || *merged != Load::kDone) return merged;
  }
  if (is_hint()) {
    absl::StatusOr<Load> merged = MergeOtherCopies(turn, op, replicas, bytes);
    if (!merged.ok() || *merged != Load::kDone) return merged;
  }
  base.bytes = replica_.row_cuts().WithoutCollectible(turn, request_.row_key, std::move(bytes));
  if (base.bytes == nullptr) return Load::kDone;
  absl::StatusOr<Record> decoded = DecodeRecord(*base.bytes);
  if (!decoded.ok()) return decoded.status();
  base.record = *std::move(decoded);
  return Load::kDone;
}

absl::StatusOr<LocalCopy::Load> LocalCopy::MergePreRead(const Turn& turn, const CutRecord& pre_read,
                                                        RecordBytes& bytes) const {
  const absl::StatusOr<Intake> intake =
      replica_.Take(turn, key(), bytes, pre_read, request_.keyspace->conflict);
  if (!intake.ok()) return intake.status();
  // The local row must first be verified against the other replicas (repair/vetter.h).
  if (intake->verdict == Intake::kDisputed) return Load::kNotMergeable;
  // The pre-read predates a garbage collection. It can be ignored only if the local row has seen all of it.
  if (!intake->taken() && NewestCounter(*pre_read.record) > replica_.cuts().cut) return Load::kNotMergeable;
  bytes = intake->row;
  return Load::kDone;
}

// A fallback may hold the key several times: as a hint for each replica, and as a row from when it was a
// replica itself.
absl::StatusOr<LocalCopy::Load> LocalCopy::MergeOtherCopies(const Turn& turn, OpId op,
                                                            const ReplicaSet& replicas,
                                                            RecordBytes& bytes) const {
  std::vector<std::string> keys = {hint_key_, request_.row_key};
  for (int slot = 0; slot < replicas.size(); ++slot)
    keys.push_back(MakeHintKey(replicas.primary(slot).value, request_.row_key));
  for (size_t i = 1; i < keys.size(); ++i) {
    const RowTable::Entry* const copy = replica_.rows().Find(keys[i]);
    if (copy == nullptr) {
      replica_.rows().Park(keys[i], ResumeWrite{op}, turn.out, /*kept=*/std::span(keys).first(i));
      return Load::kPending;
    }
    absl::StatusOr<RecordBytes> merged = MergeBytes(bytes, copy->latest, request_.keyspace->conflict);
    if (!merged.ok()) return merged.status();
    bytes = *std::move(merged);
  }
  return Load::kDone;
}

absl::Status LocalCopy::CheckHintFits(const Turn& turn, const WriteBase& base,
                                      const RecordBytes& record) const {
  assert(is_hint());
  if (replica_.HintFits(turn, hint_key_, *base.row, record)) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "no replica of the key can be reached, and the fallback node has no room for more hints "
      "(limits.hint_bytes, or its disk); nothing was changed. Start the nodes that are down");
}

// This node has promised to hold no hint with a value up to `confirmed`. Such a hint could bring the value
// back after its tombstone has been garbage-collected.
absl::Status LocalCopy::CheckHintIsRecent(const RecordBytes& record) const {
  assert(is_hint());
  if (OldestCounter(*record) > replica_.cuts().confirmed) return absl::OkStatus();
  return absl::UnavailableError(
      "no replica of the key can be reached, and the key holds a value too old for a fallback node to keep; "
      "nothing was changed. Try again");
}

void LocalCopy::Store(const Turn& turn, OpId op, const WriteBase& base, RecordBytes record) const {
  replica_.Write(turn, op, key(), *base.row, std::move(record));
}

}  // namespace gyre
