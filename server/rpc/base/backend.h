// What the services push into and ask from: the parts of the running node that rpc may see.
#pragma once

#include <absl/status/statusor.h>
#include <functional>

#include "proto/admin.pb.h"
#include "server/core/message/message.h"
#include "server/entry/admission.h"
#include "server/entry/calls.h"
#include "server/entry/entry.h"
#include "server/entry/rpc_counters.h"
#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/control_thread.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/node_numbers.h"
#include "server/rpc/base/access.h"
#include "server/rpc/base/liveness.h"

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
  LaneInbox& inbox;
  Entry& entry;
  Calls& calls;
  Admission& admission;  // between clients and the lane
  ClusterState& state;
  ControlThread& control;
  CommitThread& disk;
  RpcCounters& counters;
  const LaneStats& lane_stats;
  Access access;
  size_t calls_in_flight_max = 0;  // of one session
  uint64_t clock_drift_ms = 0;
  std::function<void(NodeId, bool open)> incoming_link;  // a peer's link to this node was opened or ended
  std::function<Liveness(NodeId)> liveness;              // what this node thinks of one
  std::function<void(const v1::NodeStatsRequest&, v1::NodeStatsReply&)> stats;  // what comes of the metrics
  // As Scrubber::Verify (server/datadir/scrubber.h).
  std::function<void(std::function<void(absl::StatusOr<Verifier::Findings>)> done,
                     std::function<absl::Status()> go_on)>
      verify = {};
  std::function<absl::Status(uint64_t made_at_ms)> note_backup = {};  // as LastBackup::Note
  std::function<absl::Status()> accept_damage = {};                   // as StoreDamage::Accept

  Outlook outlook() const { return {self, clock, state, lane_stats, liveness}; }
};

}  // namespace gyre
