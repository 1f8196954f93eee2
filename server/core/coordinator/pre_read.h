// The pre-read: a quorum read before a write, for the few writes that cannot rely on the coordinator's copy.
#pragma once

#include <absl/status/statusor.h>
#include <memory>
#include <optional>
#include <string_view>

#include "server/core/coordinator/gather.h"
#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/write_route.h"

namespace gyre {

enum class PreReadReason : uint8_t {
  // For these reasons, the write fails if the read does.
  kRestore,               // A value from a backup must not replace a live one.
  kRetry,                 // An earlier attempt may have reached other replicas.
  kDeleteWithoutContext,  // Fallbacks may have acknowledged the put that it deletes.
  kKeepsExpiry,           // The put inherits the expiry of the current value.
  kCopyIncomplete,        // This node is still fetching the key's range.
  kFutureContext,         // The context is valid only if another replica has seen its writes.
  kMissedWritersLastPut,  // Only a record with the writer's last put says what that put superseded.
  kFullPartition,         // The put is allowed only if another replica has the key.

  // This read is best effort, so that a write with W = 1 still works without any peer.
  kClockSkew,  // The local copy may lack a write with a future timestamp, and no majority would object.
};

// Why the write must read first, if it must. `local` is the coordinator's copy.
std::optional<PreReadReason> WhyPreRead(const Turn& turn, const OpEnv& env, const WriteRequest& request,
                                        const Record& local, const WriteRoute& route,
                                        bool coordinates_as_fallback);

struct PreReadResult {
  CutRecord merged;             // Its record is never nullptr once a pre-read has ended.
  Gather::Recall recall = {};   // For a retry: what the replicas remember of earlier attempts.
  Timestamp write_bound;        // For a restore: Watermarks::write_bound from before the read.
  bool without_values = false;  // The write must remove all versions of `merged`, which may lack values.
  bool has_majority = false;    // A majority of the primary replicas has answered.
};

// A part of WriteOp. It reads a majority of the quorum group. Before a delete, it consults the other replicas
// too if that majority still expects hints (fanout.h). For a restore it reads every replica that is up,
// because a write with W = 1 may be on any of them. It does no read repair, as the write replicates the
// merge.
class PreRead {
 public:
  // Sends the requests. Their replies and its alarms carry the id `op`. `request` must outlive it.
  PreRead(const Turn& turn, OpEnv& env, OpId op, const WriteRequest& request, std::string_view region,
          PreReadReason reason, Instant deadline);

  void OnReply(const Turn& turn, NodeId from, peer::FetchReply&& reply);
  void OnPeerLost(const Turn& turn, NodeId node) { gather_.Lost(turn, op_, node); }
  void OnAlarm(const Turn& turn);

  bool done() const;
  // Whether a delete that arrived at `arrived` should read again in a moment. Suppose that the replicas A and
  // B resume after a pause, in which C and a fallback have acknowledged a put. A may be linked with B before
  // it is linked with C, and a delete that relied on A and B would remove nothing. REQUIRES: done().
  bool ShouldAwaitLink(const Turn& turn, const ExpectedHints& expected_hints, Instant arrived,
                       Instant deadline) const;
  // Returns UNAVAILABLE if the write cannot continue. `w` is the size of its quorum. REQUIRES: done().
  absl::Status CheckEnoughAnswers(const Turn& turn, int w) const;
  // Set if a tombstone may have been garbage-collected between two answers. The write must then start over,
  // once its node has learnt this stable cut (Gather::MustAskAgain). REQUIRES: CheckEnoughAnswers has passed.
  std::optional<Timestamp> RestartAtCut() const;
  // Returns DATA_LOSS if an answer is corrupt. REQUIRES: CheckEnoughAnswers has passed.
  absl::StatusOr<PreReadResult> Result() const;

 private:
  // A best-effort read has failed or timed out, and the write continues without it.
  bool skipped() const { return timed_out_ || (skip_at_ && gather_.fanout().verdict() == Verdict::kLost); }

  OpTable& ops_;
  const OpId op_;
  const WriteRequest& request_;
  const std::shared_ptr<const View> view_;  // The layout that served reads at the start.
  const Timestamp write_bound_;
  Gather gather_;
  std::optional<Instant> skip_at_;  // The timeout of a best-effort read.
  bool timed_out_ = false;
  bool hedged_ = false;
};

}  // namespace gyre
