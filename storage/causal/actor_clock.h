// The clock that mints dots: a hybrid logical clock under a lease, and the life of its actor.
//
// It is told the time; it owns no clock. The counters of an actor rise strictly: a lease (an upper bound) is
// made durable before any counter below it is used. An actor whose node may lack something it minted is
// retired: the next mint uses a new incarnation, durable before use.
//
// After a crash, the lease can still be up to a second ahead. Counters from there would win against later
// writes of other nodes. So the new incarnation begins at the time of day. It begins above the lease only if
// that is further ahead, because then the clock is behind counters that this node has used. Neither case
// waits.
//
// A wrong clock leaves counters in the future. Two rules keep them from spreading:
// - If the own counters are far ahead, the actor is retired, and its successor begins at the time of day.
// - A write on top of such a counter must be higher still. A second actor mints those, so the first one stays
//   with the time. It has the incarnation before the first one's, and needs no lease, because it ends with
//   the process.
// Source: Kulkarni et al., "Logical Physical Clocks", 2014.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "storage/causal/dot.h"

namespace gyre {

// What must be durable. Written through storage/format/meta_codec.h.
struct ActorState {
  uint32_t incarnation = 0;
  Timestamp leased_counter;  // exclusive: every counter that followed the clock is below it
  bool clean = false;        // true only between a clean drain and the next start
  bool operator==(const ActorState&) const = default;
};

// The number of a node's next store, after `stores` were lost. Mostly the next number. But where the data
// directory was `set_back`, the count went back with it, and later numbers may have been used. From then on
// the clock gives the numbers.
uint64_t NextStoreNumber(uint64_t stores, bool set_back, uint64_t wall_ms);
// The first incarnation of that store. A counted store has 2^20 of its own. One that the clock numbered
// begins at its millisecond, in a range that no counted store uses and that repeats after twelve days. An
// incarnation lasts at least one sync of the disk, so earlier stores have not got that far.
uint32_t FirstIncarnationOf(uint64_t store);

class ActorClock {
 public:
  static constexpr uint64_t kLeaseMillis = 1000;

  // `persisted` is what the last life left (nullopt: a first start). A start without a clean drain retires
  // the actor. Nothing may be minted before Persisted(StateToPersist(...)) was called once.
  ActorClock(uint64_t node, std::optional<ActorState> persisted);

  // Mints a dot above `bound` (the highest counter in the record and context it is added to), above all that
  // its actor minted before, and at or above the wall clock. nullopt: the lease or the new incarnation is
  // not durable yet; persist StateToPersist() and try again.
  // The second actor mints if `bound` is more than `drift_ms` ahead.
  // REQUIRES: bound < kTimestampMax.
  std::optional<Dot> Mint(uint64_t wall_ms, Timestamp bound, uint64_t drift_ms);
  // Retires the actor if its counters or its lease are far ahead of `wall_ms`. The first call after a crash
  // also gives back the unused part of the lease. Mint does both, too.
  void RewindIfAhead(uint64_t wall_ms, uint64_t drift_ms);

  // The highest counter that this node has minted or was told of. A restart keeps the first actor's.
  Timestamp newest() const { return std::max(newest_, last_); }
  void NoteCounter(Timestamp counter);

  // True when StateToPersist() should be made durable: a lease under half of which is left, or a retirement.
  bool NeedsPersist(uint64_t wall_ms) const;
  // What to make durable now; `bound` and `drift_ms`: those of the mint that waits for it, if one does. Does
  // not change the clock; call Persisted with the same value afterwards. Several may be on their way to disk,
  // if Persisted is called in their order.
  ActorState StateToPersist(uint64_t wall_ms, Timestamp bound = {}, uint64_t drift_ms = 0) const;
  void Persisted(const ActorState& state);

  // The node may lack something this actor minted: the next mint uses a new incarnation, once that is
  // durable.
  void Retire() { retire_pending_ = true; }
  bool retire_pending() const { return retire_pending_; }

  // To be made durable after a clean drain: nothing is minted any more, and the next start may go on with
  // this actor (or, if it was to be retired, with its successor).
  ActorState CleanState() const;

  Actor actor() const { return {node_, durable_.incarnation}; }
  // The actor for counters in the future. Until one is needed, it is the same as actor().
  Actor second_actor() const { return {node_, durable_.incarnation - (has_second_ ? 1 : 0)}; }
  Timestamp last_counter() const { return last_; }

 private:
  std::optional<Dot> MintAhead(Timestamp bound);

  uint64_t node_;
  ActorState durable_;  // incarnation and lease that may be used
  bool usable_ = false;
  bool retire_pending_ = false;
  bool after_crash_ = false;  // `last_` is only the bound that the lease gives.
  bool rewinds_ = false;      // The next incarnation begins at the time of day.
  bool wants_second_ = false;
  bool has_second_ = false;
  Timestamp last_;           // the highest counter that followed the clock
  Timestamp before_rewind_;  // The highest one that a rewind has left behind. Leases stay above it.
  Timestamp last_of_second_;
  Timestamp newest_;
};

}  // namespace gyre
