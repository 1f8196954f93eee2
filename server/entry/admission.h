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
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstddef>
#include <deque>
#include <list>
#include <span>
#include <string_view>
#include <vector>

#include "server/core/message/message.h"
#include "server/entry/calls.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/runtime.h"

namespace gyre {

// The mean size of recent replies of one kind. Thread-safe, but of two notes at a time one may be lost.
class GetSize {
 public:
  // So many replies had so many bytes together.
  void Note(size_t bytes, size_t replies);
  bool known() const { return notes_.load(std::memory_order_relaxed) != 0; }
  size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  std::atomic<size_t> bytes_ = 1 << 20;  // until it is known, a large one
  std::atomic<size_t> notes_ = 0;
};

inline std::string_view KeyspaceNameOf(const Call& call) {
  const auto name = std::visit([](const auto& each) { return std::string_view(each.keyspace); }, call);
  return name.empty() ? "default" : name;
}

// Threads: thread-safe. Calls the waiters of `calls`, so it must be called without their locks where it says
// so.
class Admission {
 public:
  struct Limits {
    size_t bytes = 128 << 20;
    size_t waiting_calls = 16384;
  };
  class Account;
  struct Waiting {
    Input call;
    size_t cost = 0;
    size_t bytes = 0;  // that it holds while it waits
    Instant give_up;
    Account* account = nullptr;
    size_t price = 0;  // What its share has charged, at most `cost`. 0: it has no limited share.
  };
  // What one session uses, or all unary calls. It must live until all that it was charged is given back.
  class Account {
   public:
    explicit Account(bool limited) : limited_(limited) {}

   private:
    friend class Admission;
    const bool limited_;  // to half of the memory
    std::atomic<size_t> used_ = 0;
    // Calls became so much cheaper while they waited. They will give back their old cost.
    std::atomic<size_t> uncharged_ = 0;
    std::deque<Waiting> waiting_;  // guarded by the admission's mutex
  };

  // What is given by reference must outlive this.
  Admission(Limits limits, Clock& clock, LaneInbox& inbox, Calls& calls)
      : limits_(limits), clock_(clock), inbox_(inbox), calls_(calls) {}

  // What `call` is charged until its reply is known.
  size_t CostOf(const Call& call) const { return CostOf(call, get_size_.bytes(), page_size_.bytes()); }
  // The same, if a row and a page are expected to have so many bytes.
  static size_t CostOf(const Call& call, size_t row_bytes, size_t page_bytes = peer::FetchPage::kBytesMax);
  // The memory that `call` holds while it waits.
  static size_t WaitingBytesOf(const Call& call);
  // Hands ClientCalls to the lane, now or later; `costs` are theirs, by CostOf. Whoever is answered gives the
  // cost back by Answered. REQUIRES: the waiter's lock is not held.
  void Submit(Account& account, std::vector<Input> calls, std::span<const size_t> costs);
  // As Submit, for calls that their share has let in. It calls no waiter, so the caller must deliver what it
  // appends to `refusals`.
  void Admit(std::list<Waiting> calls, std::vector<Outbox::Reply>& refusals);
  // A call that was never submitted is about to be answered, and its waiter will give `cost` back.
  static void Waive(Account& account, size_t cost) { account.uncharged_ += cost; }

  // A call that cost so much was answered, with a reply of so many bytes.
  void Answered(Account& account, size_t cost, size_t reply_bytes);
  // Replies of so many bytes have left, or nobody takes them any more.
  void Left(Account& account, size_t reply_bytes);
  // So many replies to gets had so many bytes together: what the next gets are charged for.
  void NoteGets(size_t bytes, size_t replies) { get_size_.Note(bytes, replies); }
  // The same for the pages of scans and ranges.
  void NotePages(size_t bytes, size_t replies) { page_size_.Note(bytes, replies); }
  // False where so many replies wait for their clients to read them that no large one may be added.
  bool HasRoomForReply() const { return reply_bytes_.load(std::memory_order_relaxed) <= limits_.bytes; }

  // Refuses what has waited too long. To be called some times a second, without a waiter's lock.
  void Tick();
  // Refuses all that waits of one whose client is gone. REQUIRES: its lock is not held.
  void Drop(Account& account);
  // Ends a watcher's long poll whose client is gone, if it still waits in the lane. REQUIRES: as for Drop.
  void CancelPoll(Ticket ticket);
  // From now on nobody waits: the lane is about to refuse whatever comes.
  void End();

  // `visit` runs under this object's lock.
  void ForEachWaiting(absl::FunctionRef<void(const Waiting&)> visit) const;
  const Limits& limits() const { return limits_; }
  size_t used() const { return used_.load(std::memory_order_relaxed); }
  size_t waiting() const { return waiting_.load(std::memory_order_relaxed); }  // calls
  uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }
  bool tight() const { return used() > limits_.bytes / 4; }

 private:
  void Charge(Account& account, size_t cost);
  void GiveBack(Account& account, size_t bytes);
  // Whether the account may use more, whatever the others do.
  bool Allows(const Account& account) const { return !account.limited_ || account.used_ < limits_.bytes / 2; }
  // False, and `call` stays as it is, if the waiting room is full.
  bool Enqueue(Waiting& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Outbox::Reply RefusalOf(const Waiting& call);
  void Pump() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  template <typename Chosen>
  std::vector<Waiting> TakeIf(Account& account, Chosen chosen) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Refuse(std::vector<Waiting> calls);

  const Limits limits_;
  Clock& clock_;
  LaneInbox& inbox_;
  Calls& calls_;
  std::atomic<size_t> used_ = 0;         // may be above the limit: what is there is counted
  std::atomic<size_t> reply_bytes_ = 0;  // of used_
  GetSize get_size_;
  GetSize page_size_;
  std::atomic<bool> ended_ = false;
  std::atomic<size_t> waiting_ = 0;
  std::atomic<uint64_t> refused_ = 0;

  mutable absl::Mutex mutex_;
  std::deque<Account*> line_ ABSL_GUARDED_BY(mutex_);  // who waits; the first is next
  size_t queue_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace gyre
