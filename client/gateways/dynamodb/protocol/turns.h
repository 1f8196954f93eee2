// Lets one gateway's transactions on the same item take turns.
//
// If 100 transactions raced for the lock of one item, 99 would abort, poll and race again. So they wait here,
// without calls to the cluster. Turns only save work: the locks alone keep transactions apart.
//
// A transaction gets all its items at once or none, so waiters cannot deadlock. Threads: any.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <deque>
#include <functional>
#include <list>
#include <vector>

#include "client/gateways/dynamodb/table/table.h"
#include "client/gateways/dynamodb/table/task.h"

namespace gyre::dynamodb {

class Turns {
 public:
  struct Use {
    size_t item = 0;      // A hash of table and key. A collision only makes somebody wait.
    bool writes = false;  // Readers of an item share their turn.
  };
  using Uses = std::vector<Use>;
  enum class Standing : uint8_t {
    kTaken,    // The caller has its turn, and must call Leave.
    kNext,     // Only running transactions are in its way.
    kInCrowd,  // Another waiter is in its way.
  };

  // Changes nothing unless it returns kTaken.
  Standing TryToTake(const Uses& uses);
  // True when the caller has its turn. False if Leave or Expire finds it still waiting at `until`.
  Task<bool> Await(const Uses& uses, Instant until);
  // These two may resume waiters before they return.
  void Leave(const Uses& uses, Instant now);
  void Expire(Instant now) { Leave({}, now); }

 private:
  class Tally {
   public:
    bool Conflicts(const Uses& uses) const;
    void Add(const Uses& uses, int count);

   private:
    struct Users {
      int readers = 0;
      int writers = 0;
    };
    absl::flat_hash_map<size_t, Users> items_;
  };
  struct Waiter {
    const Uses* uses;
    Instant until;
    std::function<void(bool)> wake;
  };

  Standing Take(const Uses& uses, bool will_wait) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool TakeOrQueue(Waiter waiter);
  std::function<void()> NextWake();

  absl::Mutex mutex_;
  Tally running_ ABSL_GUARDED_BY(mutex_);
  // The items of the waiters that are next. Nobody overtakes those, so the oldest waiter cannot starve. A
  // waiter in a crowd claims nothing, or a rush on one item would hold up all other items of its buyers.
  Tally claimed_ ABSL_GUARDED_BY(mutex_);
  std::list<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);  // The oldest is first. Admission bounds their number.
  std::deque<std::function<void()>> wakes_ ABSL_GUARDED_BY(mutex_);
  bool is_waking_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace gyre::dynamodb
