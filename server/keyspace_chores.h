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
  explicit KeyspaceChores(CommitThread& disk) : disk_(disk) {}

  // How large a partition may be, by the settings. For any thread.
  void Configure(RowTotals limits) {
    rows_max_ = limits.rows;
    bytes_max_ = limits.bytes;
  }
  // Starts to erase the rows of dropped keyspaces. On a full disk it stops early, and the next call
  // continues. For any thread.
  void EraseDropped(const Layouts& layouts);
  bool erasing() const { return erasing_; }  // it stays so after a failure other than a full disk
  // For the control thread.
  void CountPartitions(const std::shared_ptr<const View>& view);

 private:
  CommitThread& disk_;
  std::atomic<uint64_t> rows_max_ = 0;
  std::atomic<uint64_t> bytes_max_ = 0;
  std::atomic<bool> erasing_ = false;
  std::pair<std::shared_ptr<const View>, RowTotals> counted_;  // as the store was last told
};

}  // namespace gyre
