// What a waiter for a lock does next: a pure policy, without a clock or I/O. Internal to the SDK.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// The tickets of a queue: from `front` up to, but without, `end`. The owners of some may have left.
struct LockTickets {
  int64_t front = 0;
  int64_t end = 0;
  bool empty() const { return front == end; }
};

// What one look at a lock has found.
struct LockSight {
  std::optional<GetResult> lock = {};     // unset: it was not read
  std::optional<LockTickets> queue = {};  // unset: it was not read, or cannot be
  bool old_waiters = false;               // waiters of 0.4 stand in their own line
  // In a keyspace that is not linearizable nothing has a version. The put then says what is wrong.
  bool is_free() const { return lock && lock->version() == 0; }
  bool is_held() const { return lock && lock->version() != 0; }
};

// docs/design/locks.md has the reasons for the rules. A value, for one thread at a time.
class TurnRules {
 public:
  // The first waiter counts as dead if it leaves the lock free for so long, or loses it to so many others.
  static constexpr std::chrono::milliseconds kTurn{500};
  static constexpr int kHoldersMax = 4;
  // A waiter that was skipped so often acts as a first one. Otherwise a slow one could starve.
  static constexpr int kSkippedMax = 3;
  // A free lock is left to waiters of 0.4 for so long, once.
  static constexpr std::chrono::milliseconds kOldWaitersTurn{250};

  enum class Role : uint8_t {
    kOutside,  // has no ticket, and polls
    kQueued,   // watches its place
    kFirst,    // watches the lock, and stays first until it ends
  };
  enum class Step : uint8_t {
    kWait,
    kTake,
    kTakeFromOldWaiters,  // they have not used their turn, so their line is to be removed
    kJoin,                // report the result by Joined
    kSkip,                // the first to_skip() tickets; report the result by Skipped
  };

  // Whether a look that has found `queue` must read the lock, too.
  bool NeedsLock(const std::optional<LockTickets>& queue) const;
  Step Decide(TimePoint now, const LockSight& sight);
  // `queue`: the queue after the step; nullopt if the step failed. A joiner has its last ticket.
  void Joined(TimePoint now, const std::optional<LockTickets>& queue);
  void Skipped(TimePoint now, const std::optional<LockTickets>& queue);
  // The lock cannot be read. The first waiter cannot take it either, so this time does not count against it.
  void LookFailed() { stall_ = {}; }

  // When to look again, unless a watch reports a change before. `watched`: the watch is known to work.
  TimePoint NextLook(TimePoint now, bool watched, uint64_t random) const;

  Role role() const { return role_; }
  int64_t to_skip() const;
  // The front ticket, if it has left the lock free for a good part of its turn.
  std::optional<int64_t> IdleFront(TimePoint now) const;

 private:
  // What was seen since another waiter last moved the front.
  struct Stall {
    std::optional<TimePoint> free_since = {};
    std::string holder = {};
    int holders = 0;
    int skips = 0;  // by this waiter, without a holder between them
    int failed_skips = 0;
  };

  void Follow(const LockTickets& queue);
  void NoteLock(TimePoint now, const LockSight& sight);
  Step DecideAsFirst(TimePoint now, const LockSight& sight);

  Role role_ = Role::kOutside;
  int64_t ticket_ = 0;  // above front_ while it is queued
  int64_t front_ = 0;
  Stall stall_;
  int times_skipped_ = 0;
  TimePoint join_at_ = TimePoint::min();
  TimePoint expires_at_ = TimePoint::max();  // the holder's key
  bool has_yielded_ = false;                 // to waiters of 0.4
  std::optional<TimePoint> yields_until_;
};

}  // namespace sdk_v1
}  // namespace gyre
