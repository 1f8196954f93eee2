// What the services push into and ask from: the parts of the running node that rpc may see.
#pragma once

#include <absl/status/statusor.h>
#include <functional>

#include "proto/admin.pb.h"
#include "server/core/message/message.h"
#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/control_thread.h"
#include "server/lane/inbox.h"
#include "server/lane/lane_stats.h"
#include "server/rpc/base/access.h"
#include "server/front/admission.h"
#include "server/front/calls.h"
#include "server/rpc/base/liveness.h"
#include "server/front/rpc_counters.h"

namespace gyre {

// The part of a Backend from which it tells what the cluster looks like.
struct Outlook {
  NodeId self;
  Clock& clock;
  const ClusterState& state;
  const LaneStats& lane_stats;
  const std::function<Liveness(NodeId)>& liveness;
};

// All of it outlives the services.
struct Backend {
  NodeId self;
  Clock& clock;
  Inbox<Input>& lane;
  Calls& calls;
  Admission& admission;  // between clients and the lane
  ClusterState& state;
  ControlThread& control;
  CommitThread& disk;
  RpcCounters& counters;
  LaneStats& lane_stats;
  Access access;
  size_t calls_in_flight_max = 0;                        // of one session
  std::function<void(NodeId, bool open)> incoming_link;  // a peer's link to this node was opened or ended
  std::function<Liveness(NodeId)> liveness;              // what this node thinks of one
  std::function<void(const v1::NodeStatsRequest&, v1::NodeStatsReply&)> stats;  // what comes of the metrics

  Outlook outlook() const { return {self, clock, state, lane_stats, liveness}; }
};

// FAILED_PRECONDITION for a call that a member of the release before would carry out wrongly.
inline absl::Status CheckMembersKnow(const ClusterState& state, const Call& call) {
  const auto* const put = std::get_if<PutCall>(&call);
  if (put == nullptr || !put->keep_expiry) return absl::OkStatus();
  const std::shared_ptr<const View> view = state.view();
  if (view == nullptr || !AnyMemberRuns02(*view, *state.known())) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "keep_expiry needs version 0.3.0 on every member, but one runs 0.2; nothing was changed. Upgrade it, "
      "or read the "
      "key and give its expiry");
}

}  // namespace gyre
