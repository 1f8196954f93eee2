// Delays small writes that replace large records, so that they cannot exhaust the node's memory.
//
// Admission charges a call for the size of its request. But a delete of a few bytes keeps the megabyte that
// it replaces in memory until the delete is durable. So such a write first reserves the size of that record.
// If the reservations are too large, the write waits for its turn. Other writes do not count, or a steady
// load on a slow disk would starve the very writes that free space.
//
// Linearizable writes have their own gate, whose reservations end with their calls. They need no sync of this
// node, so a hung disk, which closes the gate of the other writes, must not hold them up.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "server/core/coordinator/held_bytes.h"
#include "server/core/replica/replica.h"

namespace gyre {

// Invariants: retries pass in the order in which they came, and so do the other writes. While nothing is
// reserved, a record of any size passes. Not thread-safe.
class ReplaceGate {
 public:
  // A write that shrinks its record by less needs no reservation: limits.calls_in_flight bounds those.
  static constexpr size_t kFreeBytes = 4 << 10;
  // Well below the amount at which a replica refuses its peers' writes.
  static constexpr size_t kBytesMax = 32 << 20;

  // What a linearizable write reserves until its row has been read. So 64 such reads can be under way.
  static constexpr size_t kUnreadRowBytes = kBytesMax / 64;

  // The replica must outlive this.
  explicit ReplaceGate(const Replica& replica) : replica_(replica) {}

  // An empty reservation, which must not outlive this.
  HeldBytes NewReservation() { return HeldBytes(&reserved_); }
  // Keeps the bytes of a reservation until the change that the replica has just begun is durable.
  void KeepUntilDurable(size_t bytes) {
    while (!stored_.empty() && stored_.front().commit <= replica_.commits_ended()) stored_.pop_front();
    stored_.push_back({replica_.commits_begun(), stored_bytes_});
    stored_bytes_ += bytes;
  }
  // Whether a write that has just come may reserve its bytes at once. If not, it must call Enqueue.
  bool is_open() const { return waiting_.empty() && has_room(); }
  void Enqueue(OpId op) { waiting_.push_back(op); }
  // A linearizable retry overtakes first attempts, because the register soon forgets its own first attempt.
  void EnqueueRetry(OpId op) { waiting_.insert(waiting_.begin() + waiting_retries_++, op); }
  // Whether TakeNext would return a write.
  bool has_next() const { return !waiting_.empty() && has_room(); }
  // The write that may reserve its bytes now. It may have ended meanwhile.
  std::optional<OpId> TakeNext() {
    if (!has_next()) return std::nullopt;
    return PopFront();
  }
  // Removes writes from the front while `has_ended` is true, so that a hung disk cannot make the queue grow.
  void DropEnded(const auto& has_ended) {
    while (!waiting_.empty() && has_ended(waiting_.front())) PopFront();
  }

 private:
  struct Stored {
    uint64_t commit = 0;        // Its number. Commits end in the order in which they began.
    uint64_t bytes_before = 0;  // The value of stored_bytes_ without it.
  };

  OpId PopFront() {
    const OpId op = waiting_.front();
    waiting_.pop_front();
    if (waiting_retries_ > 0) --waiting_retries_;
    return op;
  }
  bool has_room() const {
    const auto unsynced = std::ranges::upper_bound(stored_, replica_.commits_ended(), {}, &Stored::commit);
    return reserved_ + (unsynced == stored_.end() ? 0 : stored_bytes_ - unsynced->bytes_before) < kBytesMax;
  }

  const Replica& replica_;
  size_t reserved_ = 0;  // by writes that have not stored their record yet
  std::deque<Stored> stored_;
  uint64_t stored_bytes_ = 0;  // ever
  std::deque<OpId> waiting_;
  ptrdiff_t waiting_retries_ = 0;  // They are at the front of waiting_.
};

}  // namespace gyre
