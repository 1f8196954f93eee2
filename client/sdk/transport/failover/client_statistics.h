// What the failover policies of all nodes of one client share: the observed latency, the budget, and the
// nodes' health.
//
// Thread-safe, except that one of two simultaneous samples or earnings may be lost.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "client/sdk/transport/failover/node_health.h"
#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// A moving estimate of the slower answers. It rises quickly, so that overload is not taken for a failure. But
// one sample can only double it, so that the answers after a pause do not delay the next failover.
class ObservedLatency {
 public:
  using Duration = TimePoint::duration;

  Duration value() const { return value_.load(std::memory_order_relaxed); }
  // Has no effect once there is an estimate.
  void Seed(Duration guess) {
    Duration none{};
    value_.compare_exchange_strong(none, guess, std::memory_order_relaxed);
  }
  void RaiseTo(Duration sample) { value_.store(std::max(value(), sample), std::memory_order_relaxed); }
  void Add(Duration sample) {
    const Duration old = value();
    const Duration raised = std::min(sample, 2 * old + std::chrono::milliseconds(1));
    value_.store(sample > old ? raised : old - (old - sample) / 16, std::memory_order_relaxed);
  }

 private:
  std::atomic<Duration> value_{};
};

// The measure by which slow_answers.h judges all nodes, for one Access.
struct UsualLatency {
  static constexpr TimePoint::duration kToBeLearned = TimePoint::duration::max();

  bool IsSlow(TimePoint::duration latency) const {
    return latency > std::chrono::milliseconds(50) && latency / 10 > value.load(std::memory_order_relaxed);
  }

  std::atomic<TimePoint::duration> value{};
  std::atomic<TimePoint> last_fast_at{};
  std::atomic<PeerId> last_slow_node{};
};

// A token bucket for early failovers, and for retries after a final error. Only answers refill it, so an
// overloaded cluster earns few.
class FailoverBudget {
 public:
  static constexpr int64_t kAnswersPerFailover = 16;
  static constexpr int64_t kInitialFailovers = 100;
  static constexpr int64_t kSavedFailoversMax = 1000;
  // Retries after errors leave so many, because a node may hang while all disks are full.
  static constexpr int64_t kReservedForHangs = 50;

  void Earn(int64_t answers) {
    if (answers_.load(std::memory_order_relaxed) < kSavedFailoversMax * kAnswersPerFailover)
      answers_ += answers;
  }
  // Returns false, and takes nothing, if fewer than `reserve` failovers would be left.
  bool Spend(int64_t reserve = 0) {
    if (answers_.fetch_sub(kAnswersPerFailover) >= (reserve + 1) * kAnswersPerFailover) return true;
    answers_ += kAnswersPerFailover;
    return false;
  }

 private:
  std::atomic<int64_t> answers_ = kInitialFailovers * kAnswersPerFailover;
};

struct ClientStatistics {
  ObservedLatency read_latency;
  ObservedLatency write_latency;
  UsualLatency usual_read;
  UsualLatency usual_write;
  FailoverBudget budget;
  NodeHealth health;
};

}  // namespace sdk_v1
}  // namespace gyre
