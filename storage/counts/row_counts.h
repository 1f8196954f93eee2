// How many rows and bytes each keyspace has, and which of its partitions are large.
//
// Commits keep the counts up to date. After a start they are read from the disk, in one of two ways:
//
//   keyspace      counted by                                          saved
//   ordinary      a RowCensus, which estimates from a sample          no
//   partitioned   a PartitionCensus, since a sample would miss a      in one batch with the Merkle tree,
//                 large partition, or count it a thousand times       and valid where its sums are the same
//
// Both read by Merkle leaf, and skip the leaves that the tree knows to be empty.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "storage/counts/partition_census.h"
#include "storage/counts/row_census.h"
#include "storage/merkle/merkle_index.h"
#include "storage/merkle/range_sum.h"

namespace gyre {

struct LargePartition {
  TokenTotals place;    // its keyspace, token and size
  std::string key;      // a row key that it has or had, as an example
  double fullness = 0;  // 1 at the nearest limit
};

// It reads from the engine, and leaves all writing to the store. Invariant: it has a census for each tree of
// the index, and for no other keyspace. Any thread may call the first three methods; the rest is not
// thread-safe.
class RowCounts {
 public:
  // Starts to count the keyspaces of `merkle`. Both arguments must outlive this.
  RowCounts(Engine& engine, const MerkleIndex& merkle);

  // By keyspace. One that has not been counted yet is missing.
  std::map<uint32_t, RowTotals> totals() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether all known keyspaces are in totals(), and none is an estimate.
  bool totals_are_exact() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether a keyspace is missing in totals() because it has no rows, and not for want of a count.
  bool never_held(uint32_t keyspace) const ABSL_LOCKS_EXCLUDED(mutex_);

  // Partitions.
  // From now on, rows that have expired by `now_ms`, in milliseconds since 1970, make no partition full.
  void PassTime(uint64_t now_ms);
  // Whether RecountSome has partitions to read.
  bool CountsPartitions() const;
  // The partitions at a limit, each as the RowKeyFloor of its token, sorted. Returns nullopt if they are the
  // same as at the last call.
  std::optional<std::vector<std::string>> TakeFullPartitions();
  // Up to 16, with the fullest first.
  std::vector<LargePartition> LargestPartitions() const;
  // As KnownTokenSums. It spares anti-entropy the reading of large partitions, even after a start.
  std::vector<TokenSum> SumsOfLargePartitions(uint32_t keyspace, TokenInterval tokens) const;

  // The store's events. Each follows the same event of the index.
  void OnKeyspaceAdded(uint32_t keyspace);
  // If it was partitioned already, only the limits change, as in PartitionCensus::SetLimits.
  void OnPartitioned(uint32_t keyspace, RowTotals limits);
  void OnCommit(const CommitChange& change);
  // The rows of the leaf may have changed without a successful commit.
  void OnLeafDoubted(uint32_t keyspace, uint32_t leaf);
  void OnEngineResumed();
  void OnDropBegun(uint32_t keyspace);
  void OnDropFailed(uint32_t keyspace);
  void OnDropped(uint32_t keyspace);

  // Adds the keyspace's census, if it is one that is saved, to the batch of its tree's snapshot. Its
  // unreadable leaves then get another attempt.
  void AddSnapshot(uint32_t keyspace, std::vector<EngineWrite>& batch);
  static EngineWrite ErasureOfSnapshot(uint32_t keyspace);

  // Reads rows that are not counted yet, for about `cost_max` (row_cost.h), of which `cost` is spent already.
  // Returns whether more are left.
  bool RecountSome(uint64_t cost_max, uint64_t cost);

 private:
  using Census = std::variant<RowCensus, PartitionCensus>;

  // Returns the cost.
  uint64_t SampleRows(uint32_t keyspace, RowCensus& census, uint64_t cost_max);
  // Copies the keyspace's totals to where other threads read them.
  void Publish(uint32_t keyspace) ABSL_LOCKS_EXCLUDED(mutex_);

  Engine& engine_;
  const MerkleIndex& merkle_;
  std::map<uint32_t, Census> censuses_;  // by keyspace

  mutable absl::Mutex mutex_;
  std::map<uint32_t, RowTotals> totals_ ABSL_GUARDED_BY(mutex_);
  std::set<uint32_t> inexact_ ABSL_GUARDED_BY(mutex_);  // keyspaces that are estimated, or not counted yet
};

}  // namespace gyre
