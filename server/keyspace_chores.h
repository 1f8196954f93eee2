// Tells the store what the layout says of keyspaces: which were dropped, and which have partitions.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"

namespace gyre {

// `disk` must have stopped before this ends.
class KeyspaceChores {
 public:
  // `configured`: how large a partition may be.
  KeyspaceChores(CommitThread& disk, RowTotals configured) : disk_(disk), configured_(configured) {}

  // Starts to erase the rows of dropped keyspaces. For any thread.
  void EraseDropped(const Layouts& layouts);
  bool erasing() const { return erasing_; }  // it stays so after a failure
  // For the control thread.
  void CountPartitions(const std::shared_ptr<const View>& view, const ClusterState::Known& known);

 private:
  CommitThread& disk_;
  const RowTotals configured_;
  std::atomic<bool> erasing_ = false;
  std::pair<std::shared_ptr<const View>, RowTotals> counted_;  // as the store was last told
};

}  // namespace gyre
