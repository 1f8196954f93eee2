// How a restore slows down while the cluster refuses its calls as too many. Threads: one at a time.
#pragma once

#include <absl/status/status.h>
#include <absl/time/clock.h>
#include <algorithm>
#include <functional>
#include <optional>

namespace gyre::backup {

struct BusyWait {
  // The restore fails when its pauses add up to this, and no call has succeeded in between.
  absl::Duration limit = absl::Minutes(5);
  // Sleeps. `why` is the cluster's refusal.
  std::function<void(absl::Duration time, const absl::Status& why)> pause =
      [](absl::Duration time, const absl::Status&) { absl::SleepFor(time); };
};

// As in TCP, the window shrinks fast and grows slowly. So applications get most of a cluster that is busy.
class Throttle {
 public:
  static constexpr absl::Duration kPauseMax = absl::Seconds(1);

  explicit Throttle(absl::Duration limit) : limit_(limit) {}

  // How many calls may be in flight; at least 1.
  int window() const { return credit_ / kSuccessesPerStep; }

  void Succeeded() {
    credit_ = std::min(credit_ + 1, kWindowMax * kSuccessesPerStep);
    waited_ = absl::ZeroDuration();
  }
  // Counts once for calls that were in flight together. Returns how long to pause, or nullopt at the limit.
  std::optional<absl::Duration> Refused() {
    if (waited_ >= limit_) return std::nullopt;
    credit_ = std::max(credit_ / 4, kSuccessesPerStep);
    const absl::Duration pause = std::min(std::clamp(waited_, kPauseMin, kPauseMax), limit_ - waited_);
    waited_ += pause;
    return pause;
  }

 private:
  // The more puts are in flight, the more of them share a message and a sync. Beyond this nothing is gained.
  static constexpr int kWindowMax = 4096;
  static constexpr int kSuccessesPerStep = 32;
  static constexpr absl::Duration kPauseMin = absl::Milliseconds(20);

  const absl::Duration limit_;
  int credit_ = kWindowMax * kSuccessesPerStep;
  absl::Duration waited_;
};

}  // namespace gyre::backup
