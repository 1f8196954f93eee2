// Keeps a write that its client has abandoned from undoing that client's next write.
//
// Suppose that an application puts `milk`, gives up after 500 ms, and then puts `tea`. A simple proxy would
// still be retrying `milk`, which could then replace `tea`. So a write takes these steps before it is sent:
//
//   1. It waits for the running writes of its key whose callers have left. Writes whose callers are still
//      waiting are concurrent with it, and need no order.
//   2. If a write of its key has ended with an unknown outcome, a hung node may still hold that one. It waits
//      until that write's timestamp limit has passed, and then gets a timestamp above the limit.
//   3. It is dropped if its own caller has left. After a pause of the gateway, the requests of several
//      connections are read in any order, and only this shows which of them are old.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "client/gateways/base/caller.h"
#include "client/sdk/calls/internal_write.h"

namespace gyre::gateway {

// Threads: any.
class WriteOrder {
 public:
  using Instant = std::chrono::steady_clock::time_point;
  using After = std::function<void(std::chrono::microseconds, std::function<void()>)>;

  static constexpr size_t kWritesMax = 1000;  // running or waiting, of one key
  // An unknown outcome is remembered for so long, unless so many further ones follow.
  static constexpr std::chrono::minutes kMemory{1};
  static constexpr size_t kUnknownMax = 100'000;

  struct Write {
    uint64_t key = 0;      // A hash. A collision only makes a write wait without need.
    uint64_t request = 0;  // A hash of the whole request, for IsInDoubt; 0: none
    Caller caller = {};
  };
  enum class Verdict : uint8_t { kSend, kCallerHasLeft, kWaitedTooLong, kTooMany };
  struct Turn {
    Verdict verdict = Verdict::kSend;
    uint64_t floor_ms = 0;  // for InternalWrite::timestamp_floor_ms
    uint64_t key = 0;
    uint64_t id = 0;
  };
  using Start = std::function<void(const Turn&)>;
  enum class Outcome : uint8_t { kApplied, kRefused, kUnknown };

  // `after` runs a task once, after that time. This must outlive those tasks.
  WriteOrder(std::function<Instant()> now, After after) : now_(std::move(now)), after_(std::move(after)) {}

  // Calls `start` once, by `start_by` at the latest, and normally before it returns. After Verdict::kSend,
  // End must be called before the request is answered.
  void Begin(const Write& write, Instant start_by, Start start);
  void End(const Turn& turn, Outcome outcome, LateAttempts late = {});

  // Whether an earlier copy of this request was abandoned and is still running, or has an unknown outcome.
  bool IsInDoubt(const Write& write);
  // How many writes step 3 has dropped.
  uint64_t dropped() const { return dropped_; }

 private:
  struct Running {
    uint64_t id = 0;
    Write write;
    bool is_abandoned = false;
  };
  struct Waiting {
    uint64_t id = 0;
    uint64_t last_awaited = 0;  // the highest id that was abandoned when it arrived
    Write write;
    Instant start_by;
    Start start;
  };
  struct Key {
    std::vector<Running> running;  // by rising ids
    std::vector<Waiting> waiting;
  };
  // Of a key or of a request.
  struct Unknown {
    uint64_t limit_ms = 0;
    Instant limit_at;
    Instant ended_at;
  };

  static uint64_t MarkAbandoned(Key& key);
  void Expire(uint64_t key, uint64_t id);
  void AwaitLimit(const Write& write, Instant start_by, Start start);
  void Run(const Write& write, uint64_t floor_ms, const Start& start);
  void Remember(uint64_t hash, LateAttempts late) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetOld() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::function<Instant()> now_;
  const After after_;
  std::atomic<uint64_t> dropped_ = 0;
  absl::Mutex mutex_;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::flat_hash_map<uint64_t, Key> keys_ ABSL_GUARDED_BY(mutex_);  // those that have a running write
  absl::flat_hash_map<uint64_t, Unknown> unknown_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::pair<Instant, uint64_t>> unknown_in_order_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::gateway
