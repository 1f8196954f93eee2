// Delays small writes that replace large records, so that they cannot exhaust the node's memory.
//
// Admission charges a call for the size of its request. But a delete of a few bytes keeps the megabyte that
// it replaces in memory until the delete is durable. So such a write first reserves the size of that record.
// If the reservations and the replica's unsynced changes together are too large, the write waits for its
// turn.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "server/core/coordinator/held_bytes.h"
#include "server/core/replica/replica.h"

namespace gyre {

// Invariants: writes pass in the order in which they came. While the disk is idle and nothing is reserved, a
// record of any size passes. Not thread-safe.
class ReplaceGate {
 public:
  // A write that shrinks its record by less needs no reservation: limits.calls_in_flight bounds those.
  static constexpr size_t kFreeBytes = 4 << 10;
  // Well below the amount at which a replica refuses its peers' writes, which also count here.
  static constexpr size_t kBytesMax = 32 << 20;

  // The replica must outlive this.
  explicit ReplaceGate(const Replica& replica) : replica_(replica) {}

  // An empty reservation, which must not outlive this.
  HeldBytes NewReservation() { return HeldBytes(&reserved_); }
  // Whether a write that has just come may reserve its bytes at once. If not, it must call Enqueue.
  bool is_open() const { return waiting_.empty() && has_room(); }
  void Enqueue(OpId op) { waiting_.push_back(op); }
  // Whether TakeNext would return a write.
  bool has_next() const { return !waiting_.empty() && has_room(); }
  // The write that may reserve its bytes now. It may have ended meanwhile.
  std::optional<OpId> TakeNext() {
    if (!has_next()) return std::nullopt;
    const OpId op = waiting_.front();
    waiting_.pop_front();
    return op;
  }
  // Removes writes from the front while `has_ended` is true, so that a hung disk cannot make the queue grow.
  void DropEnded(const auto& has_ended) {
    while (!waiting_.empty() && has_ended(waiting_.front())) waiting_.pop_front();
  }

 private:
  bool has_room() const { return reserved_ + replica_.bytes_on_the_way() < kBytesMax; }

  const Replica& replica_;
  size_t reserved_ = 0;
  std::deque<OpId> waiting_;
};

}  // namespace gyre
