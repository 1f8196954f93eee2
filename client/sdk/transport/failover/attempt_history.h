// What one call remembers of its attempts, so that the next one is safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "client/sdk/transport/failover/retry_safety.h"

namespace gyre {
inline namespace sdk_v1 {

struct ClientStatistics;

// An attempt that the client has abandoned may still be applied, long after its retry and the caller's next
// write. So every attempt of a write carries a *timestamp limit*, and its coordinator refuses it rather than
// give it a higher timestamp. A retry gets a timestamp above the limits of the attempts before it.
//
// Times in milliseconds are the cluster's. It belongs to the transport while an attempt is outstanding, and
// otherwise to the call.
struct AttemptHistory {
  // How far ahead the limit of a put or delete usually is. A retry's timestamp is at most this far in the
  // future.
  static constexpr std::chrono::milliseconds kPlainWindow{250};

  // Of the last attempt that was sent.
  RetrySafety safety = RetrySafety::kUnsafe;
  uint64_t limit_ms = 0;
  TimePoint limit_at;       // When the cluster's time reaches `limit_ms`.
  bool is_trial = false;    // See node_health.h.
  bool was_slow = false;    // It was a trial, and its answer was slow (slow_answers.h).
  bool is_excused = false;  // It has failed, but that says little about its node. See CallFaults::Add.
  ClientStatistics* statistics = nullptr;  // Of the gRPC connection, and valid as long as that is.

  // The highest limit of the attempts whose outcome is unknown.
  uint64_t floor_ms = 0;
  TimePoint floor_at;
  uint64_t given_floor_ms = 0;  // InternalWrite::timestamp_floor_ms

  // Attempts that were refused for their limit, and the timestamp that the last would have needed.
  int refusals = 0;
  uint64_t needed_ms = 0;

  // A client's first call is made before it knows the cluster's time. So a first attempt is stamped again
  // when it is sent, and its retries repeat that stamp. It is 0 if the connection has left the stamp as it
  // was.
  bool may_stamp = false;
  uint64_t stamp_ms = 0;

  bool failed_over_early = false;

  void NoteLost() {
    floor_ms = std::max(floor_ms, limit_ms);
    floor_at = std::max(floor_at, limit_at);
  }
  void NoteRefused(uint64_t timestamp_ms) {
    ++refusals;
    needed_ms = timestamp_ms;
  }
  // The earliest time for the next attempt.
  TimePoint retry_at() const {
    if (safety == RetrySafety::kAboveLimit) return floor_at - kPlainWindow;
    return safety == RetrySafety::kAfterLimit ? floor_at : TimePoint();
  }
};

// timestamp_floor_ms, timestamp_limit_ms and stamp_ms of kv.proto.
struct TimestampBounds {
  uint64_t floor_ms = 0;
  uint64_t limit_ms = 0;
  uint64_t stamp_ms = 0;  // 0: that of the request
  bool operator==(const TimestampBounds&) const = default;
};

// The exchanges that the gRPC connection takes. Other connections leave the history as it is.
class ExchangeWithHistory : public Exchange {
 public:
  AttemptHistory& history() { return history_; }

 private:
  AttemptHistory history_;
};

}  // namespace sdk_v1
}  // namespace gyre
