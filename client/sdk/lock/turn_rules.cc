// When a waiter takes the lock, joins the queue, skips dead waiters, and looks again.
#include "client/sdk/lock/turn_rules.h"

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

// Any waiter may be the only living one, so the pauses between its looks follow from kDelayMax. After a held
// lock, one look notices a stall. In a moving queue it takes two, which find the same front.
constexpr milliseconds kFirstSkipBy = TurnRules::kDelayMax - TurnRules::kSingleSkips * TurnRules::kShortTurn;
constexpr milliseconds kPauseWhileHeld = kFirstSkipBy - TurnRules::kTurn;
constexpr milliseconds kPauseWhileMoving = (kFirstSkipBy - TurnRules::kShortTurn) / 2;
constexpr milliseconds kPauseOfFirst{1000};

// A waiter also reads the queue to learn its own rank. Without a watch, nothing else tells it of its turn.
constexpr milliseconds kQueuePausePerTicket{25};
constexpr milliseconds kQueuePauseMin{50};
constexpr milliseconds kQueuePauseMax{5000};

// `now` if the node has not sent its time.
TimePoint ExpiryOfLock(TimePoint now, const GetResult& held) {
  const uint64_t expires_ms = held.values.front().expires_at_ms;
  if (expires_ms == 0) return TimePoint::max();
  return now + milliseconds(held.now_ms == 0 ? 0 : expires_ms - std::min(expires_ms, held.now_ms));
}

}  // namespace

bool TurnRules::MayRest(TimePoint now) const {
  return role_ == Role::kQueued && !stall_.free_since && !QueueIsDue(now);
}

bool TurnRules::StartsWithQueue(TimePoint now) const {
  return role_ == Role::kQueued && (!was_held_ || stall_.holders >= kHoldersMax || QueueIsDue(now));
}

bool TurnRules::QueueIsDue(TimePoint now) const { return now >= queue_read_at_ + QueuePause(); }

milliseconds TurnRules::QueuePause() const {
  if (watched_) return kQueuePauseMax;
  return std::clamp(kQueuePausePerTicket * (ticket_ - front_), kQueuePauseMin, kQueuePauseMax);
}

TimePoint TurnRules::TurnEnds() const {
  return stall_.free_since ? *stall_.free_since + kTurn - stall_.used : TimePoint::max();
}

bool TurnRules::NeedsLock(const std::optional<LockTickets>& queue) const {
  return was_held_ || !queue || queue->front == front_ || ticket_ >= queue->end ||
         ticket_ - queue->front <= kNearFront;
}

TurnRules::Step TurnRules::Decide(TimePoint now, const LockSight& sight) {
  if (sight.queue) {
    queue_read_at_ = now;
    Follow(*sight.queue);
    if (!sight.lock) stall_.unread_since = now;
  }
  NoteLock(now, sight);
  if (role_ == Role::kFirst) return sight.is_free() ? Step::kTake : Step::kWait;
  // The queue gives only order, so the lock must work without it.
  const Step without_queue = sight.is_free() ? Step::kTake : Step::kWait;
  if (!sight.queue) return without_queue;
  if (role_ == Role::kOutside) {
    if (now < join_at_) return without_queue;
    return sight.is_free() && sight.queue->empty() ? Step::kTake : Step::kJoin;
  }
  if (now < TurnEnds() && stall_.holders <= kHoldersMax) return Step::kWait;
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
  if (!sight.lock) return;
  was_held_ = sight.is_held();
  const std::optional<TimePoint> unread_since = std::exchange(stall_.unread_since, std::nullopt);
  if (sight.is_free()) {
    if (stall_.free_since) return;
    stall_.free_since = now;
    // It may have been free all that time, or only for a moment.
    if (unread_since) stall_.used = std::min<TimePoint::duration>(now - *unread_since, kTurn - kShortTurn);
    return;
  }
  // A holder that has jumped the queue only interrupts the turn.
  stall_.used += now - std::exchange(stall_.free_since, std::nullopt).value_or(now);
  expires_at_ = ExpiryOfLock(now, *sight.lock);
  const std::string& holder = sight.lock->values.front().bytes;
  if (std::exchange(stall_.holder, holder) != holder) ++stall_.holders;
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

int64_t TurnRules::to_skip() const { return stall_.skips < kSingleSkips ? 1 : ticket_ - front_; }

void TurnRules::Skipped(TimePoint now, const std::optional<LockTickets>& queue) {
  const Stall before = stall_;
  if (queue) {
    Follow(*queue);
    // With this head start the next skip is this waiter's, too. Only it knows how many there have been.
    stall_ = {.holders = kHoldersMax / 2, .skips = before.skips + 1};
    // If the skip's calls were slow, those of the waiter that it has woken will be slow, too.
    if (before.free_since) stall_.used = kTurn - kShortTurn - (now - queue_read_at_);
  } else {
    stall_ = {.skips = before.skips, .failed_skips = before.failed_skips + 1};
  }
  if (before.free_since) stall_.free_since = now;
}

std::optional<int64_t> TurnRules::IdleFront(TimePoint now) const {
  if (role_ != Role::kQueued || now - stall_.free_since.value_or(now) < kTurn / 10) return std::nullopt;
  return front_;
}

TimePoint TurnRules::NextLook(TimePoint now, bool watched, uint64_t random) {
  const TimePoint poll_at = now + milliseconds(50 + random % 200);
  if (role_ == Role::kOutside) return poll_at;
  watched_ = watched && times_skipped_ == 0;  // it may have missed its turn because its watch is late
  if (role_ == Role::kFirst) {
    // An expiry makes no event, and neither does a put of this waiter that has failed.
    return watched_ && !stall_.free_since ? std::clamp(expires_at_, poll_at, now + kPauseOfFirst) : poll_at;
  }
  milliseconds pause = was_held_ ? kPauseWhileHeld : kPauseWhileMoving;
  // Waiters that came together should not look together.
  pause = std::min(pause - milliseconds(random % 64), QueuePause());
  const TimePoint turn_ends = TurnEnds();
  return std::min(now + pause, turn_ends > now ? turn_ends : poll_at);
}

}  // namespace sdk_v1
}  // namespace gyre
