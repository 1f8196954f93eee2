// Holds back a layout that no operator has planned, if it would put replicas on one machine
// (layout/colocation.h).
//
// Those are the first layout, and the ones of cluster.auto_join. Choosing tokens is slow, and the question
// returns with each message, so the answers are kept until a node says something else of itself.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "server/core/layout/plan.h"
#include "server/core/membership/base/messages.h"

namespace gyre {

// Not thread-safe.
class MachineGate {
 public:
  using Known = std::map<NodeId, NodeInfoValue>;

  // Sentences that say why these nodes may not form a cluster, and what to do. Empty if they may.
  // REQUIRES: their weights make a ring.
  const std::string& ObstacleToForming(const Known& known);
  // REQUIRES: `changes` adds one node of `known`, as that describes itself.
  bool MayJoin(const View& base, const MemberChanges& changes, const Known& known);
  // Why MayJoin has said no, once for each refusal.
  std::vector<std::string> TakeWarnings() { return std::exchange(warnings_, {}); }

 private:
  void ForgetIfChanged(uint64_t base_digest, const Known& known);

  uint64_t base_digest_ = 0;
  std::vector<std::tuple<NodeId, uint64_t, MachineLabel>> processes_;  // with their generations
  std::map<NodeId, std::string> obstacles_;                            // by newcomer; id 0: to forming
  std::vector<std::string> warnings_;
};

}  // namespace gyre
