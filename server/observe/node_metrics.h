// Which of a node's numbers are shown at /metrics, and by what name.
#pragma once

#include "server/datadir/occupied_space.h"
#include "server/datadir/scrubber.h"
#include "server/datadir/store_damage.h"
#include "server/entry/admission.h"
#include "server/entry/rpc_counters.h"
#include "server/entry/shares.h"
#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/node_numbers.h"
#include "server/observe/metrics.h"
#include "server/rpc/base/backend.h"
#include "server/rpc/peer/peer_links.h"
#include "server/security/certificate_watch.h"
#include "storage/engine.h"

namespace gyre {

// All of it must be there as long as the metrics are read.
struct MeasuredParts {
  RpcCounters& counters;
  const LaneStats& lane;
  CommitThread& disk;
  Engine& engine;
  ClusterState& state;
  const LaneInbox& inbox;
  const Admission& admission;
  const PeerLinks& links;
  const OccupiedSpace& occupied;
  const StoreDamage& damage;
  const Scrubber& scrubber;
  const CertificateWatch* certificate;  // nullptr: TLS is off
  std::function<Outlook()> outlook;
};
void AddNodeMetrics(Metrics& metrics, MeasuredParts parts);
// The part of AddNodeMetrics that is in region_metrics.cc.
void AddRegionMetrics(Metrics& metrics, const MeasuredParts& parts);
// `shares` must outlive `metrics`, or its last scrape.
void AddShareMetrics(Metrics& metrics, const Shares& shares);

}  // namespace gyre
