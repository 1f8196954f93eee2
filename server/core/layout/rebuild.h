// When the cluster can spare a node whose store is damaged.
//
// A rebuild takes the node out of reads, and costs its vote in linearizable keyspaces. So it waits for every
// other recovery that needs the node. Those recoveries go on past the damage
// (repair/exchange/unread_spans.h). One that cannot do that says so, and then the rebuild goes first. So the
// two never wait for each other.
#pragma once

#include <optional>
#include <string>

#include "server/core/base/time.h"
#include "server/core/layout/layouts.h"
#include "server/core/layout/plan.h"

namespace gyre {

// Why rows that are lost on one node are lost; empty: others have them, too.
std::string NoOtherReplica(const View& view);

// Why `self` must not rebuild its store now, and what ends the wait; empty: it may. A pure function.
// `hands_over`: as in its LaneSteps.
std::string ClusterObstacleToRebuild(NodeId self, const Layouts& layouts, const ClusterStatistics& statistics,
                                     bool hands_over = false);

// Two nodes may find damage at the same moment, and each would count on the other. So a node announces its
// rebuild (NodeStatistics::rebuilds_next), and begins only when gossip has had time to bring an obstacle.
class RebuildNotice {
 public:
  // To be called at least once a second. `free`: there is no obstacle, and the node announces that. True: it
  // may begin.
  bool HasRunOut(Micros now, bool free, const Layouts& layouts);

 private:
  std::optional<Micros> given_at_;
};

}  // namespace gyre
