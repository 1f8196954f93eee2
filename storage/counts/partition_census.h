// How large the partitions of one keyspace are: exact for the large ones, without a number for each.
//
// Commits keep the rows and bytes of every Merkle leaf, and an upper bound for its largest token that has no
// numbers of its own. Where that bound gets high the leaf is read, in steps, and each large token of it gets
// its own, which commits keep from then on. A token stands for its partition; two that share one count
// together.
//
// Only rows with a value count towards the limits. A queue would else be full while it is empty, because its
// tombstones stay for as long as any member is down. Dead rows have a far higher bound of their own.
//
// Threads: one at a time. Memory: some 60 bytes a leaf with rows, and a key and 100 bytes a large partition.
// One with a 32nd of a limit takes up to 8 KiB more if its rows expire.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/counts/dead_rows.h"
#include "storage/engine.h"
#include "storage/format/row_totals.h"
#include "storage/merkle/merkle.h"
#include "storage/row_cost.h"

namespace gyre {

// Of some rows, or of a change of them: then numbers may wrap, as sums do.
struct RowTally {
  uint64_t rows = 0;
  uint64_t bytes = 0;
  RowHash sum;

  static RowTally Of(std::string_view row_key, std::string_view record) {
    return {1, row_key.size() + record.size(), HashRow(row_key, record)};
  }
  // nullptr: no row.
  static RowTally OfChange(std::string_view row_key, const RecordBytes& before, const RecordBytes& after) {
    RowTally change;
    if (after) change += Of(row_key, *after);
    if (before) change -= Of(row_key, *before);
    return change;
  }
  void operator+=(const RowTally& other) {
    rows += other.rows;
    bytes += other.bytes;
    sum += other.sum;
  }
  void operator-=(const RowTally& other) {
    rows -= other.rows;
    bytes -= other.bytes;
    sum -= other.sum;
  }
};

// The largest partition that 0.2 allows: it lists all rows of a partition to repair one.
inline constexpr RowTotals kLimitsOfRelease02 = {.rows = 100'000, .bytes = 1 << 30};

class PartitionCensus {
 public:
  struct Large : RowTally {
    std::string key;  // one that it has, or had
    // Of these rows. nullopt: it is too far from the limits for that to matter, or has yet to be read again.
    std::optional<DeadRows> dead = {};
  };

  // `saved`: of Encode, or anything else. Of it the leaves count whose sums are still those of `tree`; the
  // others are stale until they are read. REQUIRES: both limits are at least 32.
  PartitionCensus(uint32_t keyspace, RowTotals limits, const MerkleTree& tree, std::string_view saved);
  std::string Encode(const MerkleTree& tree) const;

  // REQUIRES: as in the constructor, and they differ from those only above kLimitsOfRelease02.
  void SetLimits(RowTotals limits);
  // Rows that have expired by `now_ms`, in milliseconds since 1970, count as dead from now on.
  void PassTime(uint64_t now_ms);

  // What a commit did to one row. nullptr: no row.
  void Apply(std::string_view row_key, const RecordBytes& before, const RecordBytes& after);
  // Rows of the leaf may have changed without that.
  void Doubt(uint32_t leaf);

  // Reads rows for about `cost_max`, and returns what it cost. A leaf that cannot be read stays stale until
  // Retry.
  uint64_t CountSome(Engine& engine, const MerkleTree& tree, uint64_t cost_max);
  bool counting() const { return walk_ || !grown_.empty() || !due_.empty(); }
  void Retry() { due_ = stale_; }

  // Numbers of a stale leaf are estimates, and its sums mean nothing.
  const LeafSet& stale() const { return stale_; }
  RowTotals totals() const;
  // By token. All that have half of a limit, once nothing is being counted, and most that have an eighth.
  // Here dead rows count too, and no limit is above kLimitsOfRelease02.
  const std::map<uint64_t, Large>& large() const { return large_; }
  double FullnessOf(const Large& partition) const;  // 1: at the nearest limit
  const std::set<uint64_t>& full() const { return full_; }
  bool TakeFullChanged() { return std::exchange(full_changed_, false); }

 private:
  static constexpr double kLarge = 1.0 / 16;  // from this weight on a token that is read gets its numbers

  // Of its tokens that are not large.
  struct Leaf {
    RowTotals all;
    RowTotals most;  // none of them has more
  };
  // A leaf that is being read: what lies before `next`, as commits have left it.
  struct Walk {
    uint32_t leaf = 0;
    std::string next;
    Leaf small;
    std::map<uint64_t, Large> large;  // and last the token that is being read
  };

  void Decode(std::string_view saved, const MerkleTree& tree);
  static void Change(Leaf& leaf, const RowTally& change);
  static void Absorb(Leaf& leaf, const RowTally& token);
  bool HasGrown(const Leaf& leaf) const;
  double WeightOf(uint64_t rows, uint64_t bytes) const;
  void Judge(uint64_t token, const Large& large);
  bool IsUnreadable(uint32_t leaf) const { return stale_.Contains(leaf) && !due_.Contains(leaf); }
  void SetFull(uint64_t token, bool full);
  void EndToken(Walk& walk) const;
  void Finish(Walk walk);

  const uint32_t keyspace_;
  RowTotals limits_;
  uint64_t now_ms_ = 0;  // as the dead rows know it
  absl::flat_hash_map<uint32_t, Leaf> leaves_;
  std::map<uint64_t, Large> large_;
  RowTally totals_;
  std::set<uint64_t> full_;
  bool full_changed_ = false;
  LeafSet stale_;
  LeafSet due_;    // of those, that are to be read
  LeafSet grown_;  // to be read first
  uint32_t last_read_ = 0;
  std::optional<Walk> walk_;
};

}  // namespace gyre
