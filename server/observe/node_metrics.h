// Which of a node's numbers are shown at /metrics, and by what name.
#pragma once

#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/inbox.h"
#include "server/lane/lane_stats.h"
#include "server/observe/metrics.h"
#include "server/datadir/occupied_space.h"
#include "server/front/admission.h"
#include "server/rpc/base/backend.h"
#include "server/rpc/peer/peer_links.h"
#include "server/front/rpc_counters.h"
#include "server/security/certificate_watch.h"
#include "server/datadir/store_damage.h"
#include "storage/engine.h"

namespace gyre {

// All of it must be there as long as the metrics are read.
struct MeasuredParts {
  RpcCounters& counters;
  LaneStats& lane;
  CommitThread& disk;
  Engine& engine;
  ClusterState& state;
  const Inbox<Input>& inbox;  // the lane's
  const Admission& admission;
  const PeerLinks& links;
  const OccupiedSpace& occupied;
  const StoreDamage& damage;
  const CertificateWatch* certificate;  // nullptr: TLS is off
  std::function<Outlook()> outlook;
};
void AddNodeMetrics(Metrics& metrics, MeasuredParts parts);

}  // namespace gyre
