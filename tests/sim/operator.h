// The operator of a simulated cluster: looks at the status now and then, and does what it advises.
//
// The operator knows one thing that the cluster cannot know: which machines are gone for good. Advice to give
// up a node that will return is not followed.
#pragma once

#include <map>

#include "server/core/layout/losses.h"
#include "tests/sim/cluster.h"

namespace gyre::sim {

class Operator {
 public:
  Operator(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

  // Looks now and then until `end`.
  void Watch(Instant end);
  // Asks one node for the status, unless a command still runs.
  void Look();
  // From now on every node that is given up runs again for a while, and not only some.
  void HauntAlways() { haunt_chance_ = 1; }

 private:
  bool GiveUp(SimNode& at, const Advice& advice, const ClusterStatistics& statistics);
  bool TakeOver(SimNode& at, const Advice& advice, const ClusterStatistics& statistics);
  bool Replace(SimNode& at, const Advice& advice, const ClusterStatistics& statistics);
  bool RemoveLostRegion(SimNode& at, const ClusterStatistics& statistics);
  bool Confirm(SimNode& at, const absl::StatusOr<Farewell>& farewell, LayoutChange::What what, Count count);
  void Run(SimNode& at, LayoutChange::What what, Count count, std::function<void()> done);

  World& world_;
  Cluster& cluster_;
  bool busy_ = false;
  double haunt_chance_ = 0.4;
  std::map<NodeId, NodeId> replacements_;  // the node that was started for one that is given up
};

}  // namespace gyre::sim
