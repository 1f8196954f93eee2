// What one node knows of all others, as advice and decisions about members need it.
//
// A link shows only what two nodes see of each other. A heartbeat travels through any member. So a node whose
// heartbeat advances is alive, even if this node cannot reach it, and must not be treated as lost.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/layout/layouts.h"
#include "server/core/layout/plan.h"
#include "server/core/membership/base/messages.h"

namespace gyre {

// What a node sees of another one.
struct Sight {
  bool up = false;                     // linked both ways, and not suspected; a node sees itself up
  bool suspected = true;               // by the failure detector, which watches only members
  std::optional<Duration> silent_for;  // since gossip last brought news of it; nullopt: none in this life
};

// `known` and `steps`: as Membership has them. A pure function.
ClusterStatistics StatisticsFrom(const Layouts& layouts, const std::map<NodeId, NodeInfoValue>& known,
                                 const std::vector<control::MemberStep>& steps,
                                 const std::function<Sight(NodeId)>& sight_of);

}  // namespace gyre
