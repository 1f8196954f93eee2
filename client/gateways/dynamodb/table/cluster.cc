// From the cluster's errors to DynamoDB's.
#include "client/gateways/dynamodb/table/cluster.h"

#include <memory>
#include <mutex>
#include <utility>

#include "client/gateways/base/caller.h"
#include "client/sdk/calls/internal_write.h"

namespace gyre::dynamodb {

Error CallerHasLeft(Cluster& cluster) {
  ++cluster.counts->abandoned_writes;
  return {Error::Kind::kUnavailable, gateway::kCallerHasLeft};
}

Error ErrorOf(const absl::Status& status, bool may_have_written) {
  using enum Error::Kind;
  const std::string said = " The cause: " + std::string(status.message());
  if (may_have_written && OutcomeUnknown(status)) {
    const LateAttempts late = LateAttemptsOf(status);
    return Error(kInternal, "The write may or may not have happened." + said)
        .WithLateAttempts(late.limit_ms, late.time_left);
  }
  switch (ReasonOf(status)) {
    case Reason::kNoSuchKeyspace:
      // The node's advice is to create the keyspace, which would not bring its rows back.
      return {
          kNoKeyspace,
          "A keyspace of this table is missing; nothing was changed. If this persists, someone has dropped "
          "it: see gyre keyspace list. For dynamodb-streams, stop the gateways, and run gyre-dynamodb "
          "--mend-indexes --new-streams. For an index, delete the index and create it again. Otherwise "
          "restore a backup."};
    case Reason::kPartitionFull:
      return {kCollectionFull,
              "Too many items have this partition key, in the table or in one of its indexes." + said};
    case Reason::kTooLate:
      return {kThrottled,
              "The write took too long to reach the cluster; nothing was changed. Send it again."};
    case Reason::kTooFewMembers:
      return {kTooFewMembers,
              "The cluster has too few nodes; run gyre-dynamodb with a lower --replicas." + said};
    case Reason::kForeignContext:
    case Reason::kNeedsZones:
    case Reason::kRelayFailed:
    case Reason::kDiskFull:
    case Reason::kReplicaExhausted:
    case Reason::kTooManySiblings:
    case Reason::kUntold:
      break;
  }
  if (absl::IsPermissionDenied(status))
    return {kAccessDenied, "The cluster does not allow the gateway to do this; nothing was changed." + said};
  if (absl::IsInvalidArgument(status))
    return {kValidation, "The cluster refuses this request; nothing was changed." + said};
  if (absl::IsResourceExhausted(status))
    return {kThrottled, "The cluster is at a limit; nothing was changed." + said};
  return {kUnavailable, "The cluster cannot serve this request now; nothing was changed." + said};
}

void CreateKeyspace(Cluster& cluster, KeyspaceInfo keyspace, uint32_t n) {
  keyspace.n = n;
  for (const KeyspaceInfo& each : OrThrow(cluster.keyspaces())) {
    if (each.name == kCatalogKeyspace) keyspace.copies = each.copies;
  }
  const absl::Status status = cluster.create_keyspace(keyspace);
  if (!status.ok() && !absl::IsAlreadyExists(status)) throw ErrorOf(status);
}

std::function<void(Failure)> AfterAll(size_t count, std::function<void(Failure)> done) {
  struct Waiting {
    size_t left;
    std::function<void(Failure)> done;
    Failure first = {};
    std::mutex mutex = {};
  };
  return [waiting = std::shared_ptr<Waiting>(new Waiting{count, std::move(done)})](Failure failure) {
    {
      const std::lock_guard lock(waiting->mutex);
      if (!waiting->first) waiting->first = std::move(failure);
      if (--waiting->left > 0) return;
    }
    waiting->done(std::move(waiting->first));
  };
}

}  // namespace gyre::dynamodb
