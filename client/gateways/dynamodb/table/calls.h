// The calls to the cluster, as tasks. Reads throw Error. A write returns how it ended.
#pragma once

#include <optional>
#include <string>

#include "client/gateways/dynamodb/table/cluster.h"
#include "client/sdk/calls/internal_write.h"

namespace gyre::dynamodb {

struct Written {
  absl::Status status;
  uint64_t version = 0;

  bool ok() const { return status.ok(); }
  // The key has another version. A write that is past its deadline is also ABORTED, but proves nothing about
  // the key.
  bool outbid() const { return VersionFound(status).has_value() && ReasonOf(status) != Reason::kTooLate; }
  bool unknown() const { return OutcomeUnknown(status); }
};

// Puts `value`, or deletes the key if there is none.
Task<Written> WriteKey(Cluster& cluster, std::string key, std::optional<std::string> value,
                       PutOptions options, InternalWrite internal = {});
Task<GetResult> GetKey(Cluster& cluster, std::string keyspace, std::string key);
// One page each.
Task<absl::StatusOr<ScanPage>> ScanKeys(Cluster& cluster, ScanOptions options, std::string cursor);
Task<absl::StatusOr<ScanPage>> RangeOfKeys(Cluster& cluster, RangeOptions options, std::string cursor);

Task<> Pause(Cluster& cluster, std::chrono::microseconds time);
// For up to 4 ms, so that two fronts that have collided do not collide again.
Task<> PauseAtRandom(Cluster& cluster);

// The cluster's time at that reply. Throws Error if the node did not tell it.
uint64_t TimeOf(const GetResult& row);

}  // namespace gyre::dynamodb
