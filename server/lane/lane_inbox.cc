// Hands the turn back and forth between a lane's thread and those that bring its inputs.
#include "server/lane/lane_inbox.h"

#include <algorithm>
#include <ctime>
#include <iterator>
#include <utility>

#include "storage/time/steady_now.h"

namespace gyre {
namespace {

// Suppose that 300 peers each send single messages. Every turn is small, but one poller would take them all,
// and limit the node while the lane's core idles.
bool ThisThreadIsSaturated() {
  constexpr absl::Duration kMeasureEvery = absl::Milliseconds(20);  // a measurement is a system call
  constexpr double kShareOfCoreMax = 0.75;
  thread_local struct {
    absl::Time at = absl::InfinitePast();
    absl::Duration used;
    bool saturated = false;
  } last;
  if (const absl::Time now = SteadyNow(); now - last.at >= kMeasureEvery) {
    timespec time = {};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    const absl::Duration used = absl::DurationFromTimespec(time);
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
  const absl::Time now = SteadyNow();
  const absl::MutexLock lock(&mutex_);
  borrowed_ = false;
  borrowed_time_ += now - std::exchange(turn_begun_, absl::InfiniteFuture());
  // One deadline is a few microseconds earlier or later each time that it is converted.
  constexpr absl::Duration kSameDeadline = absl::Microseconds(100);
  if (now + next.within < wake_at_ - kSameDeadline) wake_at_ = now + next.within;
  if (!next.may_be_borrowed) lender_ = nullptr;
}

bool LaneInbox::Drain(absl::Duration timeout, std::vector<Input>& out, Lender* lender) {
  const absl::MutexLock lock(&mutex_);
  turn_begun_ = absl::InfiniteFuture();
  lender_ = lender;
  wake_at_ = SteadyNow() + timeout;
  while (!NeedsItsThread() && SteadyNow() < wake_at_) {
    const auto changed = [this, planned = wake_at_]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      return NeedsItsThread() || wake_at_ < planned;
    };
    mutex_.AwaitWithTimeout(absl::Condition(&changed), wake_at_ - SteadyNow());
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

void LaneInbox::DrainLate(absl::Duration timeout, std::vector<Input>& out) {
  const absl::MutexLock lock(&mutex_);
  mutex_.AwaitWithTimeout(absl::Condition(this, &LaneInbox::HasInputs), timeout);
  MoveInputsTo(out);
}

void LaneInbox::MoveInputsTo(std::vector<Input>& out) {
  turn_begun_ = SteadyNow();
  if (out.empty()) return out.swap(inputs_);
  std::ranges::move(inputs_, std::back_inserter(out));
  inputs_.clear();
}

size_t LaneInbox::size() const {
  const absl::MutexLock lock(&mutex_);
  return inputs_.size();
}

absl::Duration LaneInbox::turn_age() const {
  const absl::MutexLock lock(&mutex_);
  return std::max(SteadyNow() - turn_begun_, absl::ZeroDuration());
}

absl::Duration LaneInbox::borrowed_time() const {
  const absl::MutexLock lock(&mutex_);
  return borrowed_time_;
}

}  // namespace gyre
