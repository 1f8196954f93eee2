// Shares out the memory of one gateway's transactions.
//
// Half of it is seats for the transactions that work, three eighths are for steps on large rows, and an
// eighth is for the transactions that wait. Nobody waits for a turn or a pending lock while it has a seat or
// room for a large row. So both become free as fast as the cluster answers.
#pragma once

#include <absl/synchronization/mutex.h>
#include <functional>

#include "client/gateways/dynamodb/protocol/turns.h"
#include "client/gateways/dynamodb/table/turnstile.h"

namespace gyre::dynamodb {

// A seat has room for a row of this size for each action, with the copies that a step makes.
inline constexpr size_t kSmallRowBytes = 32 << 10;

// Threads: any.
class Admission {
 public:
  explicit Admission(size_t bytes)
      : seats_(bytes / 2), large_rows_(bytes / 8 * 3), waiting_bytes_max_(bytes / 8) {}

  Turnstile& seats() { return seats_; }
  Turns& turns() { return turns_; }

  // Runs `step` once there is room for the copies of a row of that size; at once if that is 0.
  // REQUIRES: `step` waits for no transaction.
  Task<> WithRoomFor(size_t row_bytes, Task<> step);

 private:
  friend class Seat;

  bool AddWaiter(size_t bytes, bool is_in_crowd);
  void RemoveWaiter(size_t bytes);

  Turnstile seats_;
  Turnstile large_rows_;
  Turns turns_;
  const size_t waiting_bytes_max_;
  absl::Mutex mutex_;
  size_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

// One request's part of an Admission, which outlives it. Its owner enters `admission.seats()` with `bytes()`
// before the transaction begins, and leaves when it has ended. Threads: one at a time.
class Seat {
 public:
  // `request_bytes`: an estimate of the memory of the parsed request.
  Seat(Admission& admission, size_t actions, size_t request_bytes);

  Admission& admission() const { return admission_; }
  size_t bytes() const { return bytes_; }
  // Tells the size of all its row keys. A waiter keeps only those; the HTTP server counts the request's text.
  void Weigh(size_t key_bytes);

  // Frees the seat while `wait` runs, and takes it again before it returns or throws. If the waiters have no
  // memory left, it throws a ThrottlingException, and does not run `wait`.
  Task<> StepAside(Task<> wait, bool is_in_crowd = false) const;

 private:
  Admission& admission_;
  size_t actions_;
  size_t bytes_;
  size_t waiting_bytes_ = 0;
};

}  // namespace gyre::dynamodb
