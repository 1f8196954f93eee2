// When the cluster can spare a node whose store is damaged.
//
// A rebuild takes the node out of reads, and costs its vote in linearizable keyspaces. So it waits for every
// other recovery that needs the node. Those recoveries go on past the damage
// (repair/exchange/unread_spans.h). One that cannot do that says so, and then the rebuild goes first. So the
// two never wait for each other.
//
// Where a keyspace has no second replica, a rebuild turns "cannot be read" into "not found". So it needs an
// operator's consent. The node asks for that only when nothing else is in the way, and the consent lapses at
// the next obstacle. Otherwise it could lie unused for days, and cover damage that the operator never saw.
#pragma once

#include <optional>
#include <string>

#include "server/core/base/time.h"
#include "server/core/layout/layouts.h"
#include "server/core/layout/plan.h"

namespace gyre {

// Why rows that are lost on `node` are lost; empty: others have them, too.
std::string NoOtherReplica(const View& view, NodeId node);
// The same by either active layout. REQUIRES: layouts.view.
std::string NoOtherReplica(const Layouts& layouts, NodeId node);

struct RebuildObstacle {
  std::string why = {};  // a clause for people, which says what ends the wait; empty: there is no obstacle
  bool awaits_consent = false;  // only an operator's consent is missing

  bool empty() const { return why.empty(); }
  bool ends_consent() const { return !empty() && !awaits_consent; }
};

// Why `self` must not rebuild its store now; empty: it may. A pure function.
// `hands_over`: as in its LaneSteps. `consent`: an operator has accepted the damage.
RebuildObstacle ClusterObstacleToRebuild(NodeId self, const Layouts& layouts,
                                         const ClusterStatistics& statistics, bool hands_over = false,
                                         bool consent = false);

std::string CommandToAcceptDamage(NodeId node);

// Two nodes may find damage at the same moment, and each would count on the other. So a node announces its
// rebuild (NodeStatistics::rebuilds_next), and begins only when gossip has had time to bring an obstacle.
class RebuildNotice {
 public:
  // To be called at least once a second. `free`: there is no obstacle, and the node announces that. True: it
  // may begin.
  bool HasRunOut(Instant now, bool free, const Layouts& layouts);

 private:
  std::optional<Instant> given_at_;
};

}  // namespace gyre
