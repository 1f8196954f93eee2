// The errors that several kinds of call share.
//
// A failed write is either UNKNOWN, because it may still take effect, or it has changed nothing. Errors about
// quorums also carry their counts as Acks (acks.h). An UNAVAILABLE with counts tells the SDK that the call
// had no effect.
#pragma once

#include <absl/status/status.h>
#include <string>

#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

// UNKNOWN: the write was sent, but has not reached its quorum.
absl::Status OutcomeUnknown(const std::string& why);
absl::Status WriteTimedOut(const Quorum& quorum);
absl::Status WriteLost(const Quorum& quorum, NodeId exhausted = {});  // Too many replicas have failed.
absl::Status SecondRoundFailed(absl::StatusCode why);                 // It could not begin; see objections.h.

// UNAVAILABLE with counts.
absl::Status ShutsDown();
absl::Status GroupIsUnknown();          // See KnowsGroup.
absl::Status WriteNotBegun(int need);   // The deadline passed before anything was stored or sent.
absl::Status AttemptTooLate(int need);  // See timestamp_limit_ms in kv.proto.
absl::Status FloorTooHigh(int need);    // See timestamp_floor_ms there.
absl::Status ReadTimedOut(const Quorum& quorum);
// Too many of `readers` are down, or have failed.
absl::Status ReadLost(const Turn& turn, const ReplicaSet& readers, const Quorum& quorum);

// Too few replicas have stored what a read has found; see write_back.h.
absl::Status WriteBackFailed(const Quorum& quorum);

// UNAVAILABLE: no replica that answers is as recent as the context of a read.
absl::Status NotSeenYet();
// UNAVAILABLE: a write was forwarded to a node that would forward it again.
absl::Status NodesDisagree();

// RESOURCE_EXHAUSTED.
absl::Status PartitionIsFull();
absl::Status DiskIsOverloaded(NodeId node);
absl::Status TooManyAnswersHeld(size_t bytes);  // See NodeLimits::answer_bytes.

// Explains a missed quorum, as in "2 of 3 replicas are needed but only 1 can be reached (down: …)".
std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, Quorum::Group group);
// The same if all of `replicas` count.
std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, int need);

}  // namespace gyre
