// The rules for a retried put.
#include "server/core/coordinator/put_retry.h"

#include <algorithm>
#include <cassert>

namespace gyre {

absl::StatusOr<RetryAction> DecideRetry(const PutCall& put, ConflictRule rule, const Gather::Recall& recall,
                                        uint64_t now_ms, Record& record) {
  assert(put.retry);
  bool replaced = recall.replaced;
  if (recall.held) {  // One replica still has the value, and another has the write that replaced it.
    replaced = true;
    if (rule == ConflictRule::kSiblings) NoteSuperseded(record, {*recall.held, put.write_id});
  }
  if (std::ranges::count(record.superseded, put.write_id, &SupersededWrite::write_id) > 0)
    return RetryAction::kApply;
  if (replaced && rule == ConflictRule::kLastWriteWins && !record.empty()) return RetryAction::kKeepRecord;

  const uint64_t age_ms = put.stamp_ms == 0 ? 0 : now_ms - std::min(now_ms, put.stamp_ms);
  const bool never_arrived = !replaced && age_ms <= recall.memory_ms;
  if (never_arrived) return RetryAction::kApply;
  return absl::UnknownError(
      "outcome unknown: the first attempt of this put was " + std::to_string(age_ms / 1000) +
      " s ago by its stamp, and the replicas no longer know what became of it. This attempt "
      "changed nothing. Read the key, and if need be put it again under a new write id");
}

CausalContext ContextOfRetry(const PutCall& put, const Record& record, uint64_t now_ms, uint64_t drift_ms) {
  CausalContext context;
  if (put.begun_ms <= drift_ms || put.begun_ms > now_ms + drift_ms) return context;
  // A version's timestamp is never below the clock of its coordinator.
  const uint64_t before = CounterOfMillis(put.begun_ms - drift_ms) - 1;
  for (const VersionVector::Entry& each : record.seen.entries())
    context.seen.Add({each.actor, std::min(each.counter, before)});
  return context;
}

std::optional<uint64_t> FloorOfRetry(const PutCall& put, const Record& record, uint64_t now_ms,
                                     uint64_t drift_ms) {
  if (put.timestamp_floor_ms == 0) return 0;
  if (put.timestamp_floor_ms >= std::max(now_ms, MillisOfCounter(record.seen.Max())) + drift_ms)
    return std::nullopt;
  return CounterOfMillis(put.timestamp_floor_ms + 1) - 1;
}

}  // namespace gyre
