// The numbers of a node's core, as one value that other threads may look at.
#pragma once

#include <absl/synchronization/mutex.h>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "ring/ring.h"
#include "ring/token_range.h"
#include "server/core/consensus/register_proposer.h"
#include "server/core/gc/blockers.h"
#include "server/core/layout/layouts.h"
#include "server/core/repair/exchange/exchange.h"
#include "server/core/watch/change_feed.h"

namespace gyre {

// Hints of one node for another.
struct HintStats {
  uint64_t hints = 0;
  uint64_t bytes = 0;
  uint64_t delivered = 0;  // since the start; rising
  bool operator==(const HintStats&) const = default;
};

// One range that this node fetches because the newest layout gives it, or because its store was lost.
struct MoveStats {
  enum class State : uint8_t { kWaiting, kRunning, kDone };
  NodeId from;
  uint32_t keyspace = 0;
  TokenRange range;
  uint64_t keys_done = 0;
  uint64_t bytes_done = 0;
  double fraction_done = 0;  // of the range's tokens
  State state = State::kWaiting;
  bool refill = false;
};

// All are of the end of one turn. Counts rise from the start of the node.
struct NodeNumbers {
  using Hints = std::map<NodeId, HintStats>;  // by the node that they are for
  using Blockers = std::vector<GcBlocker>;
  using Moves = std::vector<MoveStats>;
  // Never null. They seldom change, so the numbers of many turns share them.
  std::shared_ptr<const Hints> hints = std::make_shared<const Hints>();
  std::shared_ptr<const Blockers> cut_blockers = std::make_shared<const Blockers>();
  std::shared_ptr<const Moves> moves = std::make_shared<const Moves>();

  LaneSteps steps = {};
  bool confirmed = false;  // it has heard that this node belongs, and takes calls
  bool filling = false;
  bool dropping = false;                    // rows that the layout gives to this node no more
  bool released = false;                    // this node stops, and its peers need it no more
  std::vector<NodeId> stopping_peers = {};  // sorted; nearly always empty
  uint64_t calls_in_flight = 0;
  uint64_t peer_messages_refused = 0;  // well-formed nonsense

  // Where rows were found: in the row table, in memtables and the block cache, or by the readers.
  uint64_t row_cache_hits = 0;
  uint64_t cached_reads = 0;
  uint64_t disk_reads = 0;
  uint64_t disk_reads_waiting = 0;

  uint64_t hints_held = 0;
  uint64_t hints_refused = 0;
  bool hints_counted = false;  // those that were on disk at the start are in hints_held

  ExchangeCounters repair = {};
  bool repair_busy = false;
  uint64_t unequal_ranges = 0;
  uint64_t stable_cut_ms = 0;     // since 1970; the cut that all members hold
  int64_t clock_offset_ms = 0;    // ahead of the median of the members' clocks
  bool clock_is_off = false;      // by more than clocks may be apart
  bool clock_is_checked = false;  // as in AgreedClock
  // How far the newest known timestamp is in the future. 0 below a minute.
  uint64_t timestamps_ahead_ms = 0;
  // The same for the confirmed cut. 0 within the difference that clocks may have.
  uint64_t cut_ahead_ms = 0;
  bool cut_is_suspended = true;  // See IsCutSuspended.
  // The time of day that the core goes by, minus the steady clock. Unset before the first turn.
  std::optional<int64_t> time_of_day_offset_ms = {};
  uint64_t records_from_the_future = 0;
  uint64_t rows_healed = 0;  // that this full replica lacked below its cut, and took from another

  WatchNumbers watch = {};

  ConsensusCounters consensus = {};
  bool abstains = false;  // these two as in VoterRecovery
  bool closed = false;
  std::vector<NodeId> awaited_rebuilds = {};  // as in Node; nearly always empty

  uint64_t move_bytes_received = 0;
  uint64_t move_keys_received = 0;
  uint64_t refill_bytes_received = 0;
  uint64_t refill_keys_received = 0;
  // Rates as in Headroom: the operator's bound, TransferPace::Measured, and what clients leave.
  uint64_t move_bytes_per_second = 0;
  uint64_t taken_bytes_per_second = 0;
  uint64_t headroom_bytes_per_second = 0;
  bool moves_paused = false;
  bool moves_advance = false;  // nothing that is away keeps this node from fetching
};

// Where a lane leaves its numbers after each turn. Thread-safe.
class LaneStats {
 public:
  NodeNumbers Read() const {
    const absl::MutexLock lock(&mutex_);
    return numbers_;
  }
  // Milliseconds since 1970, as the core counts them. Unlike `now.wall_ms`, it is checked against the peers.
  uint64_t TimeOfDayMs(Now now) const {
    const absl::MutexLock lock(&mutex_);
    const std::optional<int64_t> offset_ms = numbers_.time_of_day_offset_ms;
    return offset_ms ? static_cast<uint64_t>(WholeMillis(now.steady.time_since_epoch()) + *offset_ms)
                     : now.wall_ms;
  }
  void Publish(const NodeNumbers& numbers) {
    const absl::MutexLock lock(&mutex_);
    numbers_ = numbers;
  }

 private:
  mutable absl::Mutex mutex_;
  NodeNumbers numbers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
