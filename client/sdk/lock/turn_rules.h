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
  // In a keyspace that is not linearizable nothing has a version. The put then says what is wrong.
  bool is_free() const { return lock && lock->version() == 0; }
  bool is_held() const { return lock && lock->version() != 0; }
};

// docs/design/locks.md and README.md have the reasons for the rules. A value, for one thread at a time.
class TurnRules {
 public:
  // Dead waiters leave the lock free for at most so long, plus the time of the calls that skip them.
  static constexpr std::chrono::milliseconds kDelayMax{2000};
  // The first waiter counts as dead if it leaves the lock free for so long, or loses it to so many others.
  static constexpr std::chrono::milliseconds kTurn{500};
  static constexpr int kHoldersMax = 4;
  // So many waiters are skipped one by one, and each next one has a short turn. Then all ahead are skipped.
  static constexpr int kSingleSkips = 3;
  static constexpr std::chrono::milliseconds kShortTurn{125};
  // A waiter that was skipped so often acts as a first one. Otherwise a slow one could starve.
  static constexpr int kSkippedMax = 3;

  enum class Role : uint8_t {
    kOutside,  // has no ticket, and polls
    kQueued,   // watches its place
    kFirst,    // watches the lock, and stays first until it ends
  };
  enum class Step : uint8_t {
    kWait,
    kTake,
    kJoin,  // report the result by Joined
    kSkip,  // the first to_skip() tickets; report the result by Skipped
  };

  // Whether a look may read nothing, provided that a waiter ahead is known to be alive.
  bool MayRest(TimePoint now) const;
  // Whether a look reads the queue before the lock.
  bool StartsWithQueue(TimePoint now) const;
  // Whether a look that has found `queue` must read the lock, too.
  bool NeedsLock(const std::optional<LockTickets>& queue) const;
  Step Decide(TimePoint now, const LockSight& sight);
  // `queue`: the queue after the step; nullopt if the step failed. A joiner has its last ticket.
  void Joined(TimePoint now, const std::optional<LockTickets>& queue);
  void Skipped(TimePoint now, const std::optional<LockTickets>& queue);
  // The lock cannot be read. The first waiter cannot take it either, so this time does not count against it.
  void LookFailed() { stall_ = {}; }
  // The waiter may have been called, so its next look must read the queue.
  void Woken() { queue_read_at_ = TimePoint::min(); }

  // When to look again, unless a watch reports a change before. `watched`: the watch is known to work.
  TimePoint NextLook(TimePoint now, bool watched, uint64_t random);

  Role role() const { return role_; }
  int64_t to_skip() const;
  // The front ticket, if it has left the lock free for a good part of its turn.
  std::optional<int64_t> IdleFront(TimePoint now) const;

 private:
  // What was seen since another waiter last moved the front.
  struct Stall {
    std::optional<TimePoint> free_since = {};
    TimePoint::duration used = {};               // of the turn, before free_since
    std::optional<TimePoint> unread_since = {};  // the front was seen then, and the lock not yet
    std::string holder = {};
    int holders = 0;
    int skips = 0;  // by this waiter
    int failed_skips = 0;
  };

  bool QueueIsDue(TimePoint now) const;
  std::chrono::milliseconds QueuePause() const;
  TimePoint TurnEnds() const;
  void Follow(const LockTickets& queue);
  void NoteLock(TimePoint now, const LockSight& sight);

  Role role_ = Role::kOutside;
  int64_t ticket_ = 0;  // above front_ while it is queued
  int64_t front_ = 0;
  Stall stall_;
  bool was_held_ = false;  // when the lock was last read
  bool watched_ = false;
  TimePoint queue_read_at_ = TimePoint::min();
  int times_skipped_ = 0;
  TimePoint join_at_ = TimePoint::min();
  TimePoint expires_at_ = TimePoint::max();  // the holder's key
};

}  // namespace sdk_v1
}  // namespace gyre
