// The life of an actor: which counters it may use, and when a new incarnation replaces it.
#include "storage/causal/actor_clock.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {
namespace {

constexpr uint64_t kCountedStoresMax = uint64_t{1} << 32;  // no clock gives less
// After the year 4000. A higher counter stays with its key, or other keys could run out of counters, too.
constexpr uint64_t kTimesMax = kCounterMax / 2;

}  // namespace

uint64_t NextStoreNumber(uint64_t stores, bool set_back, uint64_t wall_ms) {
  if (!set_back && stores < kCountedStoresMax) return stores + 1;
  // If the clock is behind, the next number would begin among the incarnations of the last store.
  const uint64_t number = wall_ms > stores ? wall_ms : stores + (uint64_t{1} << 20);
  return std::max(number, kCountedStoresMax);
}

uint32_t FirstIncarnationOf(uint64_t store) {
  if (store < kCountedStoresMax) return static_cast<uint32_t>(store << 20);
  return static_cast<uint32_t>((uint64_t{1} << 31) + store % (uint64_t{1} << 30));
}

ActorClock::ActorClock(uint64_t node, std::optional<ActorState> persisted) : node_(node) {
  assert(node != 0);
  if (!persisted) return;
  durable_ = *persisted;
  durable_.clean = false;
  retire_pending_ = after_crash_ = !persisted->clean;
  last_ = persisted->leased_counter == 0 ? 0 : persisted->leased_counter - 1;
}

std::optional<Dot> ActorClock::Mint(uint64_t wall_ms, uint64_t floor, uint64_t drift_ms) {
  assert(floor < kCounterMax);
  RewindIfAhead(wall_ms, drift_ms);
  if (!usable_ || retire_pending_) return std::nullopt;
  if (floor > last_ && floor >= CounterOfMillis(wall_ms + drift_ms)) return MintAhead(floor);
  const uint64_t counter = std::max({last_ + 1, floor + 1, CounterOfMillis(wall_ms)});
  if (counter >= durable_.leased_counter) return std::nullopt;
  last_ = counter;
  return Dot{actor(), counter};
}

std::optional<Dot> ActorClock::MintAhead(uint64_t floor) {
  if (!has_second_) {
    wants_second_ = true;
    Retire();
    return std::nullopt;
  }
  last_of_second_ = std::max(last_of_second_, floor) + 1;
  const Dot dot = {second_actor(), last_of_second_};
  NoteCounter(dot.counter);
  if (dot.counter > kTimesMax) Retire();
  return dot;
}

void ActorClock::NoteCounter(uint64_t counter) {
  if (counter <= kTimesMax) newest_ = std::max(newest_, counter);
}

// Counters may be one drift ahead, and the lease adds to that. The margin keeps small corrections of the time
// from costing an incarnation each.
void ActorClock::RewindIfAhead(uint64_t wall_ms, uint64_t drift_ms) {
  if (after_crash_ && last_ < CounterOfMillis(wall_ms + kLeaseMillis + 1)) {
    before_rewind_ = last_;
    rewinds_ = true;
    return;
  }
  after_crash_ = false;
  const uint64_t far = CounterOfMillis(wall_ms + 2 * (drift_ms + kLeaseMillis));
  if (last_ <= far && durable_.leased_counter <= std::max(far, before_rewind_ + 1)) return;
  before_rewind_ = std::max(before_rewind_, last_);
  NoteCounter(last_);
  rewinds_ = true;
  Retire();
}

bool ActorClock::NeedsPersist(uint64_t wall_ms) const {
  if (!usable_ || retire_pending_) return true;
  const uint64_t next = std::max(last_ + 1, CounterOfMillis(wall_ms));
  return next + CounterOfMillis(kLeaseMillis / 2) > durable_.leased_counter;
}

ActorState ActorClock::StateToPersist(uint64_t wall_ms, uint64_t floor, uint64_t drift_ms) const {
  const uint64_t lease = CounterOfMillis(kLeaseMillis);
  uint64_t next = std::max(rewinds_ ? 0 : last_ + 1, CounterOfMillis(wall_ms));
  // A floor that is further ahead is for the second actor, which needs no lease.
  if (floor >= next && floor < CounterOfMillis(wall_ms + drift_ms)) next = floor + 1;
  const uint32_t new_actors = wants_second_ ? 2 : 1;
  return {.incarnation = durable_.incarnation + (retire_pending_ ? new_actors : 0),
          .leased_counter = std::max(rewinds_ ? before_rewind_ + 1 : durable_.leased_counter, next + lease),
          .clean = false};
}

void ActorClock::Persisted(const ActorState& state) {
  assert(!state.clean);
  assert(state.incarnation >= durable_.incarnation);
  assert(state.incarnation <= durable_.incarnation + 2);
  assert(state.leased_counter > last_);
  // A state taken before the retirement began does not end it.
  if (state.incarnation > durable_.incarnation) {
    retire_pending_ = false;
    last_of_second_ = 0;
    has_second_ = state.incarnation == durable_.incarnation + 2;
    if (std::exchange(rewinds_, false)) last_ = 0;
    if (std::exchange(after_crash_, false)) before_rewind_ = 0;  // No counter of the future was used.
  }
  durable_ = state;
  usable_ = true;
}

ActorState ActorClock::CleanState() const {
  return {.incarnation = durable_.incarnation + (retire_pending_ ? 1 : 0),
          .leased_counter = std::max(last_, before_rewind_) + 1,
          .clean = true};
}

}  // namespace gyre
