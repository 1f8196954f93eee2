// Moves a transaction between its seat and the waiters.
#include "client/gateways/dynamodb/protocol/admission.h"

#include <algorithm>
#include <utility>

namespace gyre::dynamodb {
namespace {

// The row that was read, the plan, the stream's slot, and what the SDK and gRPC hold while they send those.
constexpr size_t kCopiesOfRow = 8;
constexpr size_t kCopiesOfKey = 4;
constexpr size_t kWaitingRequestBytes = 2 << 10;
constexpr size_t kWaitingActionBytes = 2 << 10;

}  // namespace

Task<> Admission::WithRoomFor(size_t row_bytes, Task<> step) {
  if (row_bytes == 0) co_return co_await step;
  Awaited<bool> entered;
  large_rows_.Enter(kCopiesOfRow * row_bytes, std::bind_front(entered.Callback(), true));
  co_await entered;
  const Failure failure = co_await Try(std::move(step));
  large_rows_.Leave(kCopiesOfRow * row_bytes);
  if (failure) throw Error(*failure);
}

// A rush on one item leaves a quarter for the transactions that meet an ordinary conflict.
bool Admission::AddWaiter(size_t bytes, bool is_in_crowd) {
  const absl::MutexLock lock(&mutex_);
  if (waiting_bytes_ + bytes > (is_in_crowd ? waiting_bytes_max_ / 4 * 3 : waiting_bytes_max_)) return false;
  waiting_bytes_ += bytes;
  return true;
}

void Admission::RemoveWaiter(size_t bytes) {
  const absl::MutexLock lock(&mutex_);
  waiting_bytes_ -= bytes;
}

Seat::Seat(Admission& admission, size_t actions, size_t request_bytes)
    : admission_(admission),
      actions_(actions),
      bytes_(actions * kCopiesOfRow * kSmallRowBytes + request_bytes) {
  Weigh(0);
}

// However small --memory-mib is, one transaction can wait.
void Seat::Weigh(size_t key_bytes) {
  waiting_bytes_ = std::min(kWaitingRequestBytes + actions_ * kWaitingActionBytes + kCopiesOfKey * key_bytes,
                            admission_.waiting_bytes_max_ / 2 + 1);
}

Task<> Seat::StepAside(Task<> wait, bool is_in_crowd) const {
  if (!admission_.AddWaiter(waiting_bytes_, is_in_crowd))
    throw Error(Error::Kind::kThrottled,
                "too many transactions wait for busy items at this gateway; nothing was changed. Send fewer "
                "at a time, or raise --memory-mib");
  wait.Begin();  // Otherwise the request that gets this seat could overtake it.
  admission_.seats_.Leave(bytes_);
  const Failure failure = co_await Try(std::move(wait));
  Awaited<bool> seated;
  admission_.seats_.Reenter(bytes_, std::bind_front(seated.Callback(), true));
  co_await seated;
  admission_.RemoveWaiter(waiting_bytes_);
  if (failure) throw Error(*failure);
}

}  // namespace gyre::dynamodb
