// A lane's inputs, and which thread has the turn.
//
// Waking the lane's thread costs more than a turn with one small input. So while that thread sleeps, the
// thread that brings such an input may borrow the turn. Turns never overlap, and each sees all that the one
// before it did.
#pragma once

#include <absl/synchronization/mutex.h>
#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "server/core/message/message.h"

namespace gyre {

// Bounded by what the pushers may have under way. Threads: Drain and DrainLate from the lane's thread; the
// rest from any, and without waiting for a turn to end.
class LaneInbox {
 public:
  // A borrower has sockets or a disk to return to, so larger turns are left to the lane's thread.
  static constexpr size_t kBorrowedInputsMax = 4;
  static constexpr size_t kBorrowedBytesMax = 16 << 10;

  struct NextTurn {
    Duration within = {};  // it is due then, even without inputs
    bool may_be_borrowed = false;
  };
  class Lender {
   public:
    virtual ~Lender() = default;
    // Runs on the borrower's thread. Leaves `inputs` empty.
    virtual NextTurn TakeBorrowedTurn(std::vector<Input>& inputs) = 0;
  };

  // While one holds the turn, a push wakes nobody. Its destructor takes one turn with what was pushed.
  // REQUIRES: its thread does not block while it lives, and holds no lock when it ends.
  class [[nodiscard]] BorrowedTurn {
   public:
    ~BorrowedTurn() {
      if (inbox_ != nullptr) inbox_->TakeTurnAndReturnIt();
    }
    BorrowedTurn(const BorrowedTurn&) = delete;
    BorrowedTurn& operator=(const BorrowedTurn&) = delete;
    bool held() const { return inbox_ != nullptr; }

   private:
    friend class LaneInbox;
    explicit BorrowedTurn(LaneInbox* inbox) : inbox_(inbox) {}
    LaneInbox* const inbox_;
  };

  void Push(Input input);
  void PushAll(std::vector<Input> inputs);
  // For a thread that is about to push so many calls, messages or rows, of so many bytes together. If the
  // result does not hold the turn, the push wakes the lane's thread as usual.
  BorrowedTurn Borrow(size_t count, size_t bytes);

  // Appends all that waits to `out`. Waits for an input for up to `timeout`, or until a borrowed turn's next
  // one is due. Turns are borrowed only during this call, and only with a `lender`. False after Close.
  bool Drain(Duration timeout, std::vector<Input>& out, Lender* lender = nullptr);
  // From now on nobody borrows, and Drain waits only for a borrowed turn to end. Later inputs are still kept.
  void Close();
  // Waits for those later inputs.
  void DrainLate(Duration timeout, std::vector<Input>& out);

  size_t size() const;
  // How long the current turn has lasted; zero between turns.
  std::chrono::nanoseconds turn_age() const;
  // The elapsed time of all borrowed turns. Their processor time would cost two system calls each.
  std::chrono::nanoseconds borrowed_time() const;

 private:
  void TakeTurnAndReturnIt();
  void MoveInputsTo(std::vector<Input>& out) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasInputs() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return !inputs_.empty(); }
  bool IsReturned() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return !borrowed_; }
  bool NeedsItsThread() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return !borrowed_ && (closed_ || HasInputs());
  }

  mutable absl::Mutex mutex_;
  std::vector<Input> inputs_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool borrowed_ ABSL_GUARDED_BY(mutex_) = false;
  Lender* lender_ ABSL_GUARDED_BY(mutex_) = nullptr;                       // null: no borrowed turn may begin
  std::chrono::steady_clock::time_point wake_at_ ABSL_GUARDED_BY(mutex_);  // only falls during a Drain
  std::optional<std::chrono::steady_clock::time_point> turn_begun_ ABSL_GUARDED_BY(mutex_);
  std::chrono::nanoseconds borrowed_time_ ABSL_GUARDED_BY(mutex_) = {};
};

}  // namespace gyre
