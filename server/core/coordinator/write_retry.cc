// The rules for a retried write.
#include "server/core/coordinator/write_retry.h"

#include <algorithm>
#include <cassert>

#include "server/core/coordinator/record_values.h"

namespace gyre {

absl::StatusOr<RetryAction> DecideRetry(const WriteRequest& request, const Gather::Recall& recall,
                                        uint64_t now_ms, Record& record) {
  assert(request.is_retry());
  const WriteId& id = request.write_id();
  // An empty record has been garbage-collected, and leaves nothing to replicate.
  if (recall.is_complete() && !record.empty()) return RetryAction::kKeepRecord;

  // Readers may have seen the put of an earlier process long ago, so it must not take effect twice.
  const bool is_resumed = !request.is_delete() && request.put()->begun_ms == 0;
  bool replaced = recall.is_complete() || (is_resumed && (recall.has_arrived || recall.held));
  if (request.is_plain()) {
    if (FindWrite(record, id) != nullptr) return RetryAction::kApply;
  } else {
    // One replica may still have the value, and another the write that replaced it.
    const bool dropped_by_merge = recall.held && !MayHaveLostToFloor(record.seen, *recall.held);
    if (dropped_by_merge) NoteSuperseded(record, {*recall.held, id});
    // A put that adds no value and replaces none needs no dot, which would look like a write after the put.
    const bool changes_nothing = !dropped_by_merge && request.context == CausalContext();
    if (IsSuperseded(record, id)) return changes_nothing ? RetryAction::kKeepRecord : RetryAction::kApply;
    replaced = replaced || recall.replaced || dropped_by_merge;
  }

  const uint64_t stamp_ms = std::visit([](const auto& call) { return call.stamp_ms; }, request.call);
  const uint64_t age_ms = stamp_ms == 0 ? 0 : now_ms - std::min(now_ms, stamp_ms);
  if (!replaced && age_ms <= recall.memory_ms) return RetryAction::kApply;
  return absl::UnknownError(
      "outcome unknown: the first attempt of this write was " + std::to_string(age_ms / 1000) +
      " s ago by its stamp, and the replicas no longer know what became of it. This attempt "
      "changed nothing. Read the key, and if need be write it again under a new write id");
}

std::optional<Timestamp> FloorOfRetry(const WriteRequest& request, const Record& record, uint64_t now_ms,
                                      uint64_t drift_ms) {
  const uint64_t floor_ms = request.timestamp_floor_ms();
  if (floor_ms == 0) return Timestamp();
  if (floor_ms >= std::max(now_ms, record.seen.Max().millis()) + drift_ms) return std::nullopt;
  return Timestamp::FromMillis(floor_ms + 1).Previous();
}

}  // namespace gyre
