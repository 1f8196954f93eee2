// Watches the store of a running node: whether it is still there, and when a damaged one may be rebuilt.
#pragma once

#include <absl/status/status.h>
#include <atomic>
#include <functional>
#include <string>
#include <utility>

#include "server/core/layout/rebuild.h"
#include "server/datadir/node_store.h"
#include "server/datadir/occupied_space.h"
#include "server/datadir/surveyor.h"
#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/node_numbers.h"

namespace gyre {

// For the thread that started the node.
class StoreWatch {
 public:
  // All of these must outlive this.
  struct Parts {
    Identity& identity;
    NodeStore& opened;
    Engine& engine;
    StoreDamage& damage;
    const OccupiedSpace& occupied;
    const CommitThread& disk;
    const LaneStats& lane_stats;
    const ClusterState& state;
    std::function<ClusterStatistics()> statistics;
    Clock& clock;
    uint64_t disk_reserve_bytes = 0;
  };
  explicit StoreWatch(Parts parts) : parts_(std::move(parts)) {}

  // As Gyred::WantsNewStart.
  bool WantsNewStart();
  // For gossip. Any thread.
  bool rebuilds_next() const { return rebuilds_next_; }
  // DATA_LOSS once WantsNewStart has found the store gone, and no other replica to refill it from.
  const absl::Status& end() const { return end_; }
  // Removes the damaged store of an earlier start, when the new one is full or needs the room.
  void LetGoOfSetAside();

 private:
  bool StoreIsLost();
  bool DiskIsFull() const;

  const Parts parts_;
  Surveyor surveyor_{parts_.identity.store_dir(), parts_.damage};
  std::string obstacle_;  // to rebuilding a damaged store, as last told
  RebuildNotice notice_;
  std::atomic<bool> rebuilds_next_ = false;
  absl::Status end_;
};

}  // namespace gyre
