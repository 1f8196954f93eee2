// Calls under way, counted by generation.
#include "client/calls/watch.h"

#include <string>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

thread_local const Watch::Ticket* ticket_answered = nullptr;

}  // namespace

Watch::Ticket::Ticket(std::shared_ptr<Watch> watch) : watch_(std::move(watch)) {
  const bool follows = ticket_answered != nullptr && ticket_answered->watch_ == watch_;
  const std::lock_guard lock(watch_->mutex_);
  generation_ = follows ? ticket_answered->generation_ : watch_->generation_;
  ++watch_->under_way_[generation_];
}

const Watch::Ticket* Watch::Ticket::Answering(const Ticket* ticket) {
  return std::exchange(ticket_answered, ticket);
}

void Watch::Ticket::Leave() {
  const std::shared_ptr<Watch> watch = std::move(watch_);
  if (watch == nullptr) return;
  const std::lock_guard lock(watch->mutex_);
  if (--watch->under_way_[generation_] > 0 || generation_ == watch->generation_) return;
  watch->under_way_.erase(generation_);
  watch->generation_ended_.notify_all();
}

absl::Status Watch::Flush(TimePoint deadline) {
  std::unique_lock lock(mutex_);
  const uint64_t last = generation_++;
  if (under_way_[last] == 0) under_way_.erase(last);
  const auto left = [&] {
    size_t calls = 0;
    for (const auto& [generation, count] : under_way_) calls += generation <= last ? count : 0;
    return calls;
  };
  if (generation_ended_.wait_until(lock, deadline, [&] { return left() == 0; })) return absl::OkStatus();
  return absl::DeadlineExceededError(
      std::to_string(left()) + " call(s) are still under way; they go on, and Flush may be called again");
}

}  // namespace sdk_v1
}  // namespace gyre
