// Counts and times the calls that clients of this node made, as they are answered.
#pragma once

#include <array>
#include <span>

#include "server/core/message/message.h"
#include "server/metrics.h"

namespace gyre {

// As metrics: gyre_requests_total by operation, code and quorum, gyre_request_seconds by operation, and
// gyre_get_values, how many values a get found (more than one are siblings).
//
// Threads: one. Ownership: the metrics must outlive this.
class CallMeter {
 public:
  explicit CallMeter(Metrics& metrics);

  // `now`: of the clock by which calls arrive.
  void Note(std::span<const Outbox::Reply> replies, Micros now);

 private:
  static constexpr size_t kCodes = 17;   // of absl::StatusCode
  static constexpr size_t kQuorums = 5;  // what a call can ask for: a ReplicaCount::How, or nothing
  using ByCode = std::array<std::array<Counter*, kQuorums>, kCodes>;

  Counter& Requests(Operation operation, absl::StatusCode code, std::optional<ReplicaCount::How> quorum);

  Metrics& metrics_;
  std::array<ByCode, kOperations> requests_{};  // each made when there is something to count
  std::array<Histogram*, kOperations> seconds_{};
  Histogram* get_values_ = nullptr;
};

}  // namespace gyre
