// The errors that several kinds of call share.
#include "server/core/coordinator/call_errors.h"

#include <bit>

#include "server/core/coordinator/acks.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

Acks CountsOf(const Quorum& quorum) { return {quorum.acks(), quorum.need()}; }

std::string CountText(const Quorum& quorum) {
  return std::to_string(quorum.acks()) + " of " + std::to_string(quorum.need()) + " replicas ";
}

}  // namespace

absl::Status OutcomeUnknown(const std::string& why) {
  return absl::UnknownError("outcome unknown: " + why +
                            "; the write may still take effect. Read the key to see");
}

absl::Status WriteTimedOut(const Quorum& quorum) {
  return WithAcks(OutcomeUnknown(CountText(quorum) + "confirmed the write in time"), CountsOf(quorum));
}

absl::Status WriteLost(const Quorum& quorum, NodeId exhausted) {
  std::string why = CountText(quorum) + "confirmed the write and too many of the others failed";
  if (exhausted) why += " (node " + ToString(exhausted) + " has a full disk, or is overloaded)";
  return WithFailureReason(WithAcks(OutcomeUnknown(why), CountsOf(quorum)),
                           exhausted ? FailureReason::kReplicaExhausted : FailureReason::kUntold);
}

absl::Status SecondRoundFailed(absl::StatusCode why) {
  return OutcomeUnknown(
      "a replica has a write with a later timestamp, and this attempt could not get a higher one (" +
      absl::StatusCodeToString(why) + ")");
}

absl::Status ShutsDown() {
  return WithAcks(absl::UnavailableError("this node is shutting down; nothing was changed. Ask another node"),
                  {0, 1});
}

absl::Status GroupIsUnknown() {
  return WithAcks(absl::UnavailableError("the keyspace has local quorums, and the node that was asked is no "
                                         "member; nothing was changed. Ask a member in your region"),
                  {0, 1});
}

absl::Status DiskIsOverloaded(NodeId node) {
  // The reason lets the client try another coordinator.
  return WithFailureReason(
      absl::ResourceExhaustedError(
          "the disk of node " + ToString(node) +
          " cannot keep up with its writes; nothing was changed. Send fewer or smaller ones at a time"),
      FailureReason::kDiskFull);
}

absl::Status WriteNotBegun(int need) {
  return WithAcks(absl::UnavailableError("the write could not start in time; nothing was changed. Try again"),
                  {0, need});
}

absl::Status AttemptTooLate(int need) {
  const absl::Status late = absl::UnavailableError(
      "this attempt of the write was delayed beyond its timestamp limit; nothing was changed. Try again");
  return WithFailureReason(WithAcks(late, {0, need}), FailureReason::kTooLate);
}

absl::Status FloorTooHigh(int need) {
  return WithAcks(
      absl::UnavailableError("the timestamp floor of this retry is too far ahead of the node's clock; this "
                             "attempt changed nothing. Try again once that time has come"),
      {0, need});
}

absl::Status ReadTimedOut(const Quorum& quorum) {
  return WithAcks(absl::UnavailableError(CountText(quorum) + "answered the read in time"), CountsOf(quorum));
}

absl::Status ReadLost(const Turn& turn, const ReplicaSet& readers, const Quorum& quorum) {
  return WithAcks(absl::UnavailableError(DescribeMissing(turn, readers, quorum.need())), CountsOf(quorum));
}

absl::Status WriteBackFailed(const Quorum& quorum) {
  return WithAcks(absl::UnavailableError("the replicas of this key differ, and " + CountText(quorum) +
                                         "stored its latest state, so a later read could be older. Check for "
                                         "full or hung disks with gyre cluster status, or read with R = 1"),
                  CountsOf(quorum));
}

absl::Status NotSeenYet() {
  return absl::UnavailableError(
      "no reachable replica is as new as the context of this read; try again when more replicas are up, or "
      "read without the context");
}

absl::Status NodesDisagree() {
  return absl::UnavailableError(
      "the nodes disagree for the moment on which of them hold this key or are up. "
      "Nothing was changed; try again");
}

absl::Status TooManyAnswersHeld(size_t bytes) {
  return absl::ResourceExhaustedError(
      "this node holds " + std::to_string(bytes >> 20) +
      " MiB of rows for gets and scans that wait for more replicas, its limit; "
      "read fewer large values at a time");
}

absl::Status PartitionIsFull() {
  const absl::Status full = absl::ResourceExhaustedError(
      "the partition of this key is full (limits.partition_rows, limits.partition_bytes), and takes no new "
      "keys; nothing was changed. Use another partition, or delete keys. Deleted and expired keys can fill "
      "it too, at ten times these limits, while a member that is down blocks garbage collection");
  return WithFailureReason(full, FailureReason::kPartitionFull);
}

std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, int need) {
  return DescribeMissing(
      turn, replicas, {static_cast<Quorum::Slots>((1u << replicas.size()) - 1), static_cast<uint8_t>(need)});
}

std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, Quorum::Group group) {
  const int need = group.need;
  const std::string size = std::to_string(std::popcount(group.slots));
  int reachable = 0;
  int fallbacks = 0;
  std::string missing;
  for (int slot = 0; slot < replicas.size(); ++slot) {
    if ((group.slots >> slot & 1) == 0) continue;
    const NodeId node = replicas.primary(slot);
    if (turn.Up(node)) {
      ++reachable;
      continue;
    }
    if (replicas.hint_for(slot) && turn.Up(replicas[slot])) ++fallbacks;
    missing += (missing.empty() ? "" : ", ") + ToString(node);
  }
  if (reachable >= need) {
    return std::to_string(need) + " of " + size +
           " replicas are needed, and too few of the reachable ones could answer: a node answers no reads if "
           "its disk fails, or while it refills a lost store, which needs the key's other replicas to be up" +
           (missing.empty() ? std::string() : " (down: " + missing + ")");
  }
  return std::to_string(need) + " of " + size + " replicas are needed but only " + std::to_string(reachable) +
         " can be reached" +
         (fallbacks > 0 ? ", and " + std::to_string(fallbacks) + " fallback node(s)" : std::string()) +
         " (down: " + missing + ")" +
         (turn.layouts.machines != nullptr ? ", and no two copies may count on one machine" : "");
}

}  // namespace gyre
