// Dots and version vectors: the names of writes, and sets of them.
// Source: Preguica et al., "Dotted Version Vectors", 2012; the gap-free vector is our restriction.
#pragma once

#include <absl/container/inlined_vector.h>
#include <compare>
#include <cstdint>
#include <string>

#include "storage/causal/timestamp.h"

namespace gyre {

// Who mints dots: one life of one node. The incarnation rises whenever the node may lack something it minted.
struct Actor {
  uint64_t node = 0;
  uint32_t incarnation = 0;
  auto operator<=>(const Actor&) const = default;
};

// The name of one write.
struct Dot {
  Actor actor;
  Timestamp counter;
  // By counter first, so that the order of dots is the order of their clocks; ties by actor.
  friend std::strong_ordering operator<=>(const Dot& a, const Dot& b) {
    if (auto order = a.counter <=> b.counter; order != 0) return order;
    return a.actor <=> b.actor;
  }
  bool operator==(const Dot&) const = default;
};

// Per actor the highest counter known. An entry claims every dot of that actor up to and including it.
class VersionVector {
 public:
  struct Entry {
    Actor actor;
    Timestamp counter;
    bool operator==(const Entry&) const = default;
  };
  using Entries = absl::InlinedVector<Entry, 4>;

  bool Covers(const Dot& dot) const { return dot.counter <= CounterOf(dot.actor); }
  bool Covers(const VersionVector& other) const;
  // 0 when the actor is unknown. Counters start at 1.
  Timestamp CounterOf(const Actor& actor) const;
  // The highest counter of all actors; 0 when empty.
  Timestamp Max() const;
  // The entry with the highest counter, ties by actor, as a dot; counter 0 when empty.
  Dot Highest() const;
  bool empty() const { return entries_.empty(); }

  void Add(const Dot& dot);               // raises the entry of dot.actor to dot.counter if it is lower
  void Join(const VersionVector& other);  // entry by entry the maximum
  const Entries& entries() const { return entries_; }  // sorted by actor

  bool operator==(const VersionVector&) const = default;

 private:
  Entries entries_;
};

std::string ToString(const Dot& dot);               // "00000000000009fe.3@1234" (node, incarnation, counter)
std::string ToString(const VersionVector& vector);  // "{dot, dot}", each entry as its highest dot

}  // namespace gyre
