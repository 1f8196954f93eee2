// The life of an actor: which counters it may use, and when a new incarnation replaces it.
#include "storage/causal/actor_clock.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {
namespace {

constexpr uint64_t kCountedStoresMax = uint64_t{1} << 32;  // no clock gives less
// After the year 4000. A higher counter stays with its key, or other keys could run out of counters, too.
constexpr Timestamp kTimesMax{kTimestampMax.bits() / 2};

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
  last_ = persisted->leased_counter.is_zero() ? Timestamp() : persisted->leased_counter.Previous();
}

std::optional<Dot> ActorClock::Mint(uint64_t wall_ms, Timestamp bound, uint64_t drift_ms) {
  assert(bound < kTimestampMax);
  RewindIfAhead(wall_ms, drift_ms);
  if (!usable_ || retire_pending_) return std::nullopt;
  if (bound > last_ && bound >= Timestamp::FromMillis(wall_ms + drift_ms)) return MintAhead(bound);
  const Timestamp counter = std::max({last_.Next(), bound.Next(), Timestamp::FromMillis(wall_ms)});
  if (counter >= durable_.leased_counter) return std::nullopt;
  last_ = counter;
  return Dot{actor(), counter};
}

std::optional<Dot> ActorClock::MintAhead(Timestamp bound) {
  if (!has_second_) {
    wants_second_ = true;
    Retire();
    return std::nullopt;
  }
  last_of_second_ = std::max(last_of_second_, bound).Next();
  const Dot dot = {second_actor(), last_of_second_};
  NoteCounter(dot.counter);
  if (dot.counter > kTimesMax) Retire();
  return dot;
}

void ActorClock::NoteCounter(Timestamp counter) {
  if (counter <= kTimesMax) newest_ = std::max(newest_, counter);
}

// Counters may be one drift ahead, and the lease adds to that. The margin keeps small corrections of the time
// from costing an incarnation each.
void ActorClock::RewindIfAhead(uint64_t wall_ms, uint64_t drift_ms) {
  if (after_crash_ && last_ < Timestamp::FromMillis(wall_ms + kLeaseMillis + 1)) {
    before_rewind_ = last_;
    rewinds_ = true;
    return;
  }
  after_crash_ = false;
  const Timestamp far = Timestamp::FromMillis(wall_ms + 2 * (drift_ms + kLeaseMillis));
  if (last_ <= far && durable_.leased_counter <= std::max(far, before_rewind_.Next())) return;
  before_rewind_ = std::max(before_rewind_, last_);
  NoteCounter(last_);
  rewinds_ = true;
  Retire();
}

bool ActorClock::NeedsPersist(uint64_t wall_ms) const {
  if (!usable_ || retire_pending_) return true;
  const Timestamp next = std::max(last_.Next(), Timestamp::FromMillis(wall_ms));
  return next.PlusMillis(kLeaseMillis / 2) > durable_.leased_counter;
}

ActorState ActorClock::StateToPersist(uint64_t wall_ms, Timestamp bound, uint64_t drift_ms) const {
  Timestamp next = std::max(rewinds_ ? Timestamp() : last_.Next(), Timestamp::FromMillis(wall_ms));
  // A bound that is further ahead is for the second actor, which needs no lease.
  if (bound >= next && bound < Timestamp::FromMillis(wall_ms + drift_ms)) next = bound.Next();
  const uint32_t new_actors = wants_second_ ? 2 : 1;
  return {.incarnation = durable_.incarnation + (retire_pending_ ? new_actors : 0),
          .leased_counter = std::max(rewinds_ ? before_rewind_.Next() : durable_.leased_counter,
                                     next.PlusMillis(kLeaseMillis)),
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
    last_of_second_ = Timestamp();
    has_second_ = state.incarnation == durable_.incarnation + 2;
    if (std::exchange(rewinds_, false)) last_ = Timestamp();
    if (std::exchange(after_crash_, false))
      before_rewind_ = Timestamp();  // No counter of the future was used.
  }
  durable_ = state;
  usable_ = true;
}

ActorState ActorClock::CleanState() const {
  return {.incarnation = durable_.incarnation + (retire_pending_ ? 1 : 0),
          .leased_counter = std::max(last_, before_rewind_).Next(),
          .clean = true};
}

}  // namespace gyre
