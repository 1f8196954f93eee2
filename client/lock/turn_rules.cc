// When a waiter takes the lock, joins the queue, skips dead waiters, and looks again.
#include "client/lock/turn_rules.h"

#include <algorithm>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

// So many waiters after the first always check on it. The others do so only if the queue stands still.
constexpr int64_t kNearFront = 8;
constexpr milliseconds kJoinAgainAfter{1000};
// A queue that can be read but not written must not keep everybody from a free lock.
constexpr int kFailedSkipsMax = 2;

// The pause between two looks grows with the tickets ahead, so that a long queue costs little more than a
// short one.
struct LookPace {
  milliseconds per_ticket;
  milliseconds least;
  milliseconds most;
  milliseconds After(int64_t tickets) const { return std::clamp(per_ticket * tickets, least, most); }
};
constexpr LookPace kWatchingPace = {milliseconds(125), milliseconds(1000), milliseconds(5000)};
constexpr LookPace kPollingPace = {milliseconds(25), milliseconds(50), milliseconds(5000)};

// `now` if the node has not sent its time.
TimePoint ExpiryOfLock(TimePoint now, const GetResult& held) {
  const uint64_t expires_ms = held.values.front().expires_at_ms;
  if (expires_ms == 0) return TimePoint::max();
  return now + milliseconds(held.now_ms == 0 ? 0 : expires_ms - std::min(expires_ms, held.now_ms));
}

}  // namespace

bool TurnRules::NeedsLock(const std::optional<LockTickets>& queue) const {
  return role_ != Role::kQueued || !queue || queue->front == front_ || ticket_ >= queue->end ||
         ticket_ - queue->front <= kNearFront;
}

TurnRules::Step TurnRules::Decide(TimePoint now, const LockSight& sight) {
  if (sight.queue) Follow(*sight.queue);
  NoteLock(now, sight);
  if (role_ == Role::kFirst) return DecideAsFirst(now, sight);
  // The queue gives only order, so the lock must work without it.
  const Step without_queue = sight.is_free() ? Step::kTake : Step::kWait;
  if (!sight.queue) return without_queue;
  if (role_ == Role::kOutside) {
    if (now < join_at_) return without_queue;
    return sight.is_free() && sight.queue->empty() && !sight.old_waiters ? Step::kTake : Step::kJoin;
  }
  const bool turn_is_over = now - stall_.free_since.value_or(now) >= kTurn || stall_.holders > kHoldersMax;
  if (!turn_is_over) return Step::kWait;
  return stall_.failed_skips < kFailedSkipsMax || !sight.is_free() ? Step::kSkip : Step::kTake;
}

void TurnRules::Follow(const LockTickets& queue) {
  if (std::exchange(front_, queue.front) != queue.front) stall_ = {};
  if (role_ != Role::kQueued) return;
  if (ticket_ < queue.front || ticket_ >= queue.end) {
    role_ = ++times_skipped_ < kSkippedMax ? Role::kOutside : Role::kFirst;
  } else if (ticket_ == queue.front) {
    role_ = Role::kFirst;
  }
}

void TurnRules::NoteLock(TimePoint now, const LockSight& sight) {
  if (sight.is_free() && !stall_.free_since) stall_.free_since = now;
  if (!sight.is_held()) return;
  expires_at_ = ExpiryOfLock(now, *sight.lock);
  const std::string& holder = sight.lock->values.front().bytes;
  stall_ = {.holder = holder, .holders = stall_.holders + (holder == stall_.holder ? 0 : 1)};
  yields_until_.reset();
}

TurnRules::Step TurnRules::DecideAsFirst(TimePoint now, const LockSight& sight) {
  if (!sight.is_free()) return Step::kWait;
  if (sight.old_waiters && !std::exchange(has_yielded_, true)) yields_until_ = now + kOldWaitersTurn;
  if (!yields_until_) return Step::kTake;
  if (now < *yields_until_) return Step::kWait;
  yields_until_.reset();
  return Step::kTakeFromOldWaiters;
}

void TurnRules::Joined(TimePoint now, const std::optional<LockTickets>& queue) {
  if (!queue) {
    join_at_ = now + kJoinAgainAfter;
    return;
  }
  role_ = Role::kQueued;
  ticket_ = queue->end - 1;
  Follow(*queue);
}

// 1, 1, 4, 16 and so on, because a process can die with hundreds of waiters.
int64_t TurnRules::to_skip() const {
  return std::min(ticket_ - front_, int64_t{1} << 2 * std::clamp(stall_.skips - 1, 0, 5));
}

void TurnRules::Skipped(TimePoint now, const std::optional<LockTickets>& queue) {
  const Stall before = stall_;
  if (queue) Follow(*queue);
  stall_ = queue ? Stall{.skips = before.skips + 1} : Stall{.failed_skips = before.failed_skips + 1};
  if (before.free_since) stall_.free_since = now;
}

std::optional<int64_t> TurnRules::IdleFront(TimePoint now) const {
  if (role_ != Role::kQueued || now - stall_.free_since.value_or(now) < kTurn / 10) return std::nullopt;
  return front_;
}

TimePoint TurnRules::NextLook(TimePoint now, bool watched, uint64_t random) const {
  const TimePoint poll_at = now + milliseconds(50 + random % 200);
  if (role_ == Role::kOutside) return poll_at;
  watched = watched && times_skipped_ == 0;  // it may have missed its turn because its watch is late
  if (role_ == Role::kFirst) {
    if (yields_until_ > now) return *yields_until_;
    // An expiry makes no event, and neither does a put of this waiter that has failed.
    return watched && !stall_.free_since ? std::clamp(expires_at_, poll_at, now + kWatchingPace.least)
                                         : poll_at;
  }
  milliseconds pause = (watched ? kWatchingPace : kPollingPace).After(ticket_ - front_);
  // Waiters that came together should not look together, or nobody would notice a stall in between.
  if (watched) pause -= pause * static_cast<int>(random % 256) / 1024;
  if (!stall_.free_since) return now + pause;
  const TimePoint turn_ends = *stall_.free_since + kTurn;
  return std::min(now + pause, turn_ends > now ? turn_ends : poll_at);
}

}  // namespace sdk_v1
}  // namespace gyre
