// Counts and times the calls that clients of this node made, as they are answered.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <array>
#include <span>

#include "server/core/message/message.h"
#include "server/lane/cluster_state.h"
#include "server/observe/metrics.h"

namespace gyre {

// As metrics: gyre_requests_total by operation, code and quorum, gyre_request_seconds by operation,
// gyre_successful_request_seconds (the same without calls that failed), gyre_keyspace_calls_total, and
// gyre_get_values, how many values a get found (more than one are siblings).
//
// Threads: one. Ownership: both must outlive this, and the metrics not be read after it.
class CallMeter {
 public:
  CallMeter(Metrics& metrics, const ClusterState& state);

  // `now`: of the clock by which calls arrive.
  void Note(std::span<const Outbox::Reply> replies, Instant now);

 private:
  static constexpr size_t kCodes = 17;   // of absl::StatusCode
  static constexpr size_t kQuorums = 5;  // what a call can ask for: a ReplicaCount::How, or nothing
  using ByCode = std::array<std::array<Counter*, kQuorums>, kCodes>;

  Counter& Requests(Operation operation, absl::StatusCode code, std::optional<ReplicaCount::How> quorum);

  Metrics::Samples ByKeyspace(const Layouts& layouts);

  Metrics& metrics_;
  std::array<ByCode, kOperations> requests_{};  // each made when there is something to count
  std::array<Histogram*, kOperations> seconds_{};
  std::array<Histogram*, kOperations> successful_seconds_{};
  Histogram* get_values_ = nullptr;
  absl::Mutex mutex_;
  absl::flat_hash_map<uint32_t, std::array<uint64_t, kOperations>> by_keyspace_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
