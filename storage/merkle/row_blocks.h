// Sums of parts of a Merkle leaf.
//
// With a billion rows a leaf holds 15,000, and a large partition of keys puts millions into one. Two things
// need less than a whole leaf: a token range whose edge cuts it, and anti-entropy that looks for one row in
// it. So a leaf is cut into *blocks* of about 1,000 rows or 1 MiB. A block is read once, when it is first
// asked for. From then on commits keep its sum, until it is pushed out of memory.
//
// A block ends after a row whose key's hash meets a rare condition. So replicas with the same rows cut alike,
// and each finds the blocks that the other asks for in its memory.
//
// Threads: any; Committing and Committed from the one that commits. Errors: as Engine::Scan.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <cstdint>
#include <list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine.h"
#include "storage/row_write.h"

namespace gyre {

class RowBlocks {
 public:
  static constexpr uint64_t kBlockCost = 1024;      // on average, as CostOfRow counts
  static constexpr size_t kMemoryBytes = 32 << 20;  // some 150,000 blocks

  // The engine must outlive this.
  explicit RowBlocks(Engine& engine, size_t memory_bytes = kMemoryBytes)
      : engine_(engine), bytes_max_(memory_bytes) {}

  struct Block {
    std::string end;  // exclusive; it begins where the one before it ends
    RowHash sum;
    bool operator==(const Block&) const = default;
  };
  // The blocks from span.begin on. They reach span.end, unless there are more than `blocks_max`, or `budget`
  // is used up. Rows that have to be read are taken from `budget`, as CostOfRow counts them. Each sum is of
  // one moment during the call. INVALID_ARGUMENT when the span does not lie within one leaf.
  absl::StatusOr<std::vector<Block>> Cut(const KeyRange& span, size_t blocks_max, uint64_t& budget);
  // The sum of all blocks of the span. UNAVAILABLE when `budget` ends first; the next call gets further.
  absl::StatusOr<RowHash> Sum(const KeyRange& span, uint64_t& budget);

  // Before a batch goes to the engine, and after the engine has taken it.
  void Committing();
  void Committed(std::span<const RowWrite> rows);
  // Rows of the keyspace may have changed in some other way, or may be unreadable.
  void Forget(uint32_t keyspace);

 private:
  struct Kept {
    std::string end;
    RowHash sum;
    uint64_t cost = 0;
    uint64_t batch = 0;  // the last one that had begun when this was kept
    bool used = true;    // since Evict last came by
  };
  using KeptBlocks = absl::btree_map<std::string, Kept, std::less<>>;  // by their beginning
  // A scan that is under way. A commit that ends meanwhile may be in its snapshot or not.
  struct Reading {
    KeyRange span;
    std::vector<std::string> changed = {};  // row keys
    bool forgotten = false;
  };

  bool TakeKept(const KeyRange& rest, std::vector<Block>& blocks);
  absl::Status Read(const KeyRange& rest, size_t blocks_max, uint64_t& budget, std::vector<Block>& blocks);
  void Change(const RowWrite& row) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Keep(const std::string& begin, Kept block) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EraseOverlapping(const KeyRange& span) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  KeptBlocks::iterator Erase(KeptBlocks::iterator block) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Evict() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Engine& engine_;
  const size_t bytes_max_;
  absl::Mutex mutex_;
  KeptBlocks kept_ ABSL_GUARDED_BY(mutex_);
  // By keyspace and leaf: most rows of a commit lie in a leaf without blocks, and need no search.
  absl::flat_hash_map<uint64_t, size_t> blocks_of_leaf_ ABSL_GUARDED_BY(mutex_);
  std::list<Reading> readings_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t batch_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string hand_ ABSL_GUARDED_BY(mutex_);  // where Evict goes on
};

}  // namespace gyre
