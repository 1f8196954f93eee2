// Hands the turn back and forth between a lane's thread and those that bring its inputs.
#include "server/lane/lane_inbox.h"

#include <absl/time/time.h>
#include <algorithm>
#include <ctime>
#include <iterator>
#include <utility>

namespace gyre {
namespace {

using std::chrono::nanoseconds;
using std::chrono::steady_clock;

// Suppose that 300 peers each send single messages. Every turn is small, but one poller would take them all,
// and limit the node while the lane's core idles.
bool ThisThreadIsSaturated() {
  constexpr Duration kMeasureEvery = Millis(20);  // a measurement is a system call
  constexpr double kShareOfCoreMax = 0.75;
  thread_local struct {
    steady_clock::time_point at;
    nanoseconds used = {};
    bool saturated = false;
  } last;
  if (const steady_clock::time_point now = steady_clock::now(); now - last.at >= kMeasureEvery) {
    timespec time = {};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    const nanoseconds used = Seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
    last = {now, used, used - last.used > kShareOfCoreMax * (now - last.at)};
  }
  return last.saturated;
}

}  // namespace

void LaneInbox::Push(Input input) {
  const absl::MutexLock lock(&mutex_);
  inputs_.push_back(std::move(input));
}

void LaneInbox::PushAll(std::vector<Input> inputs) {
  const absl::MutexLock lock(&mutex_);
  if (inputs_.empty()) {
    inputs_ = std::move(inputs);
  } else {
    std::ranges::move(inputs, std::back_inserter(inputs_));
  }
}

LaneInbox::BorrowedTurn LaneInbox::Borrow(size_t count, size_t bytes) {
  if (count > kBorrowedInputsMax || bytes > kBorrowedBytesMax) return BorrowedTurn(nullptr);
  const absl::MutexLock lock(&mutex_);
  if (lender_ == nullptr || borrowed_ || NeedsItsThread()) return BorrowedTurn(nullptr);
  if (ThisThreadIsSaturated()) return BorrowedTurn(nullptr);  // last, so that a busy node never measures
  borrowed_ = true;
  return BorrowedTurn(this);
}

// Inputs that are left, or arrive meanwhile, wake the lane's thread as soon as borrowed_ is false.
void LaneInbox::TakeTurnAndReturnIt() {
  std::vector<Input> inputs;
  Lender* lender = nullptr;
  {
    const absl::MutexLock lock(&mutex_);
    if (lender_ == nullptr || inputs_.empty() || inputs_.size() > kBorrowedInputsMax) {
      borrowed_ = false;
      return;
    }
    lender = lender_;
    MoveInputsTo(inputs);
  }
  const NextTurn next = lender->TakeBorrowedTurn(inputs);
  const steady_clock::time_point now = steady_clock::now();
  const absl::MutexLock lock(&mutex_);
  borrowed_ = false;
  borrowed_time_ += now - std::exchange(turn_begun_, std::nullopt).value_or(now);
  // One deadline is a few microseconds earlier or later each time that it is converted.
  constexpr Duration kSameDeadline(100);
  if (now + next.within < wake_at_ - kSameDeadline) wake_at_ = now + next.within;
  if (!next.may_be_borrowed) lender_ = nullptr;
}

bool LaneInbox::Drain(Duration timeout, std::vector<Input>& out, Lender* lender) {
  const absl::MutexLock lock(&mutex_);
  turn_begun_.reset();
  lender_ = lender;
  wake_at_ = steady_clock::now() + timeout;
  while (!NeedsItsThread() && steady_clock::now() < wake_at_) {
    const auto changed = [this, planned = wake_at_]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      return NeedsItsThread() || wake_at_ < planned;
    };
    mutex_.AwaitWithTimeout(absl::Condition(&changed), absl::FromChrono(wake_at_ - steady_clock::now()));
  }
  lender_ = nullptr;
  // If a borrowed turn hangs, the lane's thread stops here, and the watchdog reports it.
  mutex_.Await(absl::Condition(this, &LaneInbox::IsReturned));
  MoveInputsTo(out);
  return !closed_;
}

void LaneInbox::Close() {
  const absl::MutexLock lock(&mutex_);
  closed_ = true;
}

void LaneInbox::DrainLate(Duration timeout, std::vector<Input>& out) {
  const absl::MutexLock lock(&mutex_);
  mutex_.AwaitWithTimeout(absl::Condition(this, &LaneInbox::HasInputs), absl::FromChrono(timeout));
  MoveInputsTo(out);
}

void LaneInbox::MoveInputsTo(std::vector<Input>& out) {
  turn_begun_ = steady_clock::now();
  if (out.empty()) return out.swap(inputs_);
  std::ranges::move(inputs_, std::back_inserter(out));
  inputs_.clear();
}

size_t LaneInbox::size() const {
  const absl::MutexLock lock(&mutex_);
  return inputs_.size();
}

nanoseconds LaneInbox::turn_age() const {
  const absl::MutexLock lock(&mutex_);
  return turn_begun_ ? steady_clock::now() - *turn_begun_ : nanoseconds();
}

nanoseconds LaneInbox::borrowed_time() const {
  const absl::MutexLock lock(&mutex_);
  return borrowed_time_;
}

}  // namespace gyre
