// Calls under way, counted by generation.
#include "client/sdk/calls/tracker.h"

#include <string>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

thread_local const Tracker::Ticket* ticket_answered = nullptr;

}  // namespace

Tracker::Ticket::Ticket(std::shared_ptr<Tracker> tracker) : tracker_(std::move(tracker)) {
  const bool follows = ticket_answered != nullptr && ticket_answered->tracker_ == tracker_;
  const std::lock_guard lock(tracker_->mutex_);
  generation_ = follows ? ticket_answered->generation_ : tracker_->generation_;
  ++tracker_->under_way_[generation_];
}

const Tracker::Ticket* Tracker::Ticket::Answering(const Ticket* ticket) {
  return std::exchange(ticket_answered, ticket);
}

void Tracker::Ticket::Leave() {
  const std::shared_ptr<Tracker> tracker = std::move(tracker_);
  if (tracker == nullptr) return;
  const std::lock_guard lock(tracker->mutex_);
  if (--tracker->under_way_[generation_] > 0 || generation_ == tracker->generation_) return;
  tracker->under_way_.erase(generation_);
  tracker->generation_ended_.notify_all();
}

absl::Status Tracker::Flush(TimePoint deadline) {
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
