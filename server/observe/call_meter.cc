// Counts and times the calls that clients of this node made, as they are answered.
#include "server/observe/call_meter.h"

#include <string>

namespace gyre {
namespace {

constexpr const char* kQuorumNames[] = {"quorum", "one", "all", "count", "default"};  // by ReplicaCount::How
constexpr double kValueBounds[] = {1, 2, 3, 4, 8, 16, 32, 64};

}  // namespace

CallMeter::CallMeter(Metrics& metrics, const ClusterState& state) : metrics_(metrics) {
  for (int i = 0; i < kOperations; ++i) {
    seconds_[static_cast<size_t>(i)] =
        &metrics.AddHistogram("gyre_request_seconds", "Time from a call's arrival to its answer.",
                              LatencyBuckets(), {{"operation", kOperationNames[i]}});
    successful_seconds_[static_cast<size_t>(i)] = &metrics.AddHistogram(
        "gyre_successful_request_seconds", "Time from a successful call's arrival to its answer.",
        LatencyBuckets(), {{"operation", kOperationNames[i]}});
    Requests(static_cast<Operation>(i), absl::StatusCode::kOk,
             std::nullopt);  // so that it shows from the start
  }
  get_values_ = &metrics.AddHistogram(
      "gyre_get_values",
      "Number of values returned when an existing key is read; more than one means siblings.", kValueBounds);
  metrics.AddFamily(Metrics::Kind::kCounter, "gyre_keyspace_calls_total",
                    "Calls answered, by keyspace and operation.",
                    [this, &state] { return ByKeyspace(state.layouts()); });
}

Metrics::Samples CallMeter::ByKeyspace(const Layouts& layouts) {
  if (layouts.view == nullptr) return {};
  absl::ReleasableMutexLock lock(&mutex_);
  absl::erase_if(by_keyspace_, [&](const auto& each) { return layouts.HasDropped(each.first); });
  auto calls = by_keyspace_;
  lock.Release();  // the lane waits for it
  Metrics::Samples samples;
  for (const KeyspaceSpec& keyspace : layouts.view->layout.keyspaces) {
    for (size_t i = 0; i < kOperations; ++i) {
      samples.push_back({{{"keyspace", keyspace.name}, {"operation", kOperationNames[i]}},
                         static_cast<double>(calls[keyspace.id][i])});
    }
  }
  return samples;
}

void CallMeter::Note(std::span<const Outbox::Reply> replies, Instant now) {
  for (const Outbox::Reply& reply : replies) {
    if (!reply.operation) continue;
    Requests(*reply.operation, reply.result.status.code(), reply.quorum).Add();
    const auto operation = static_cast<size_t>(*reply.operation);
    const double seconds = FractionalSeconds(now - reply.arrived);
    seconds_[operation]->Observe(seconds);
    if (reply.result.status.ok()) successful_seconds_[operation]->Observe(seconds);
    const auto* const got = std::get_if<GetResult>(&reply.result.result);
    if (got != nullptr && !got->values.empty()) get_values_->Observe(static_cast<double>(got->values.size()));
  }
  const absl::MutexLock lock(&mutex_);
  for (const Outbox::Reply& reply : replies) {
    if (reply.operation) ++by_keyspace_[reply.keyspace][static_cast<size_t>(*reply.operation)];
  }
}

Counter& CallMeter::Requests(Operation operation, absl::StatusCode code,
                             std::optional<ReplicaCount::How> quorum) {
  const size_t asked = quorum ? static_cast<size_t>(*quorum) : kQuorums - 1;
  Counter*& counter = requests_[static_cast<size_t>(operation)][static_cast<size_t>(code)][asked];
  if (counter == nullptr) {
    counter = &metrics_.AddCounter("gyre_requests_total",
                                   "Calls answered, by operation, status code and requested quorum. The "
                                   "quorum is \"default\" if the call names none.",
                                   {{"operation", kOperationNames[static_cast<size_t>(operation)]},
                                    {"code", absl::StatusCodeToString(code)},
                                    {"quorum", kQuorumNames[asked]}});
  }
  return *counter;
}

}  // namespace gyre
