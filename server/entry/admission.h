// Admission: as many calls of clients at a time as there is memory for.
//
// A call is charged for what it will take: a write for its copies on the way to disk and to replicas, a read
// for the answers that it gathers. Where its reply is known it is charged for that, until it has left. Calls
// that find no room wait: those of one session in the order in which they came, and sessions in turn. One
// that uses half of the memory gets no more. Who waited for half of its time is refused with
// RESOURCE_EXHAUSTED, so that it hears of it before it gives up by itself; it had no effect. Small calls do
// not wait: all that a node works on at a time have room beside others.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstddef>
#include <deque>
#include <span>
#include <vector>

#include "server/core/message/message.h"
#include "server/entry/calls.h"
#include "server/lane/lanes.h"
#include "server/lane/runtime.h"

namespace gyre {

// Threads: thread-safe. Calls the waiters of `calls`, so it must be called without their locks where it says
// so.
class Admission {
 public:
  struct Limits {
    size_t bytes = 128 << 20;
    size_t waiting_calls = 16384;
  };
  struct Waiting {
    Input call;
    size_t cost = 0;
    size_t bytes = 0;  // that it holds while it waits
    Micros give_up;
  };
  // What one session uses, or all unary calls. It must live until all that it was charged is given back.
  class Share {
   public:
    explicit Share(bool limited) : limited_(limited) {}

   private:
    friend class Admission;
    const bool limited_;  // to half of the memory
    std::atomic<size_t> used_ = 0;
    // Calls became so much cheaper while they waited. They will give back their old cost.
    std::atomic<size_t> uncharged_ = 0;
    std::deque<Waiting> waiting_;  // guarded by the admission's mutex
  };

  // What is given by reference must outlive this.
  Admission(Limits limits, Clock& clock, Lanes& lanes, Calls& calls)
      : limits_(limits), clock_(clock), lanes_(lanes), calls_(calls) {}

  // What `call` is charged until its reply is known.
  size_t CostOf(const Call& call) const;
  // Hands ClientCalls to the lane, now or later; `costs` are theirs, by CostOf. Whoever is answered gives the
  // cost back by Answered. REQUIRES: the waiter's lock is not held.
  void Submit(Share& share, std::vector<Input> calls, std::span<const size_t> costs);

  // A call that cost so much was answered, with a reply of so many bytes.
  void Answered(Share& share, size_t cost, size_t reply_bytes);
  // Replies of so many bytes have left, or nobody takes them any more.
  void Left(Share& share, size_t reply_bytes);
  // So many replies to gets had so many bytes together: what the next gets are charged for.
  void NoteGets(size_t bytes, size_t replies);
  // False where so many replies wait for their clients to read them that no large one may be added.
  bool HasRoomForReply() const { return reply_bytes_.load(std::memory_order_relaxed) <= limits_.bytes; }

  // Refuses what has waited too long. To be called some times a second, without a waiter's lock.
  void Tick();
  // Refuses all that waits of one whose client is gone. REQUIRES: its lock is not held.
  void Drop(Share& share);
  // Ends a watcher's long poll whose client is gone, if it still waits in the lane. REQUIRES: as for Drop.
  void CancelPoll(Ticket ticket);
  // From now on nobody waits: the lane is about to refuse whatever comes.
  void End();

  size_t used() const { return used_.load(std::memory_order_relaxed); }
  size_t waiting() const { return waiting_.load(std::memory_order_relaxed); }  // calls
  uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }
  bool tight() const { return used() > limits_.bytes / 4; }

 private:
  void Charge(Share& share, size_t cost);
  void GiveBack(Share& share, size_t bytes);
  // Whether the share may use more, whatever the others do.
  bool Allows(const Share& share) const { return !share.limited_ || share.used_ < limits_.bytes / 2; }
  void Pump() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  template <typename Chosen>
  std::vector<Waiting> TakeIf(Share& share, Chosen chosen) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Refuse(Share& share, std::vector<Waiting> calls);

  const Limits limits_;
  Clock& clock_;
  Lanes& lanes_;
  Calls& calls_;
  std::atomic<size_t> used_ = 0;             // may be above the limit: what is there is counted
  std::atomic<size_t> reply_bytes_ = 0;      // of used_
  std::atomic<size_t> get_bytes_ = 1 << 20;  // the mean reply lately; until it is known, a large one
  std::atomic<size_t> get_notes_ = 0;
  std::atomic<bool> ended_ = false;
  std::atomic<size_t> waiting_ = 0;
  std::atomic<uint64_t> refused_ = 0;

  absl::Mutex mutex_;
  std::deque<Share*> line_ ABSL_GUARDED_BY(mutex_);  // who waits; the first is next
  size_t queue_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace gyre
