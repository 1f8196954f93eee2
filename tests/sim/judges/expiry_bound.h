// The bound that docs/using/linearizable.md gives for expiry: a lock ends by the time of most members, give
// or take twice the allowed drift. That holds if each node which has checked its clock is within one drift of
// that time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "tests/sim/world/node.h"

namespace gyre::sim {

class ExpiryBound {
 public:
  explicit ExpiryBound(World& world) : world_(world) {}

  // The invariant: a checked clock is within one drift of a time that most members had, or have.
  void TurnEnded(SimNode& node);
  // How much shorter than its time to live a lock may have been so far. That is twice the drift, and as
  // much as the time of most members has moved.
  int64_t EarlyMsMax();

 private:
  // Milliseconds ahead of the true time.
  struct Offsets {
    int64_t least = INT64_MAX;
    int64_t most = INT64_MIN;
  };
  void Widen();

  World& world_;
  int64_t drift_ms_ = 0;
  std::map<NodeId, Offsets> of_node_;  // all that it ever had
  std::map<NodeId, uint64_t> layouts_seen_;
  std::set<std::vector<NodeId>> members_;  // by each layout that any node went by
  Offsets of_most_;
};

}  // namespace gyre::sim
