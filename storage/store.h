// The rows of a node together with the Merkle sums over them: what a lane commits to.
//
// Threads:   ReadRow, ReadCachedRow, FetchRow and blocks from any thread. Everything else is called by one
// thread at
//            a time (the lane's commit thread), so that sums and rows change in one order.
// Errors:    as Engine.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine.h"
#include "storage/merkle.h"
#include "storage/partition_census.h"
#include "storage/row_blocks.h"
#include "storage/row_census.h"
#include "storage/row_write.h"
#include "storage/sums_codec.h"

namespace gyre {

// Keys of Table::kMeta that hold the saved sums: this and the keyspace as eight hexadecimal digits.
constexpr std::string_view kMetaSums = "sums/";

struct LargePartition {
  TokenTotals place;
  std::string key;      // one that it has, or had
  double fullness = 0;  // 1: at the nearest limit
};

class Store {
 public:
  // Opens the sums of the last life: the saved snapshot plus the notes of the log after it. Where that cannot
  // be proven complete, the leaves are in doubt and RecountSome() settles them while the node serves. Returns
  // quickly either way. The engine must outlive the store. Nobody else may change Table::kRows,
  // Table::kCollect or the keys kMetaSums of Table::kMeta.
  explicit Store(Engine& engine);

  // One batch, its Merkle deltas included, as durable as asked. On failure nothing is applied (and the
  // touched leaves are in doubt until recounted), but a crash or Resume may bring it back.
  // REQUIRES: row keys are whole (ParseRowKey); each `before` is what the row holds at that moment; `others`
  // are not rows.
  absl::Status Commit(std::span<const RowWrite> rows, std::span<const EngineWrite> others,
                      Durability durability);

  // As Engine::Resume, which must not be called past the store: leaves that a failed commit touched are in
  // doubt again, though they were recounted, and RecountSome counts anew what else such a commit changes.
  absl::Status Resume();

  // A row or a hint as committed; nullptr when it is not there.
  absl::StatusOr<RecordBytes> ReadRow(std::string_view row_key);
  // The same without waiting for the disk. nullopt: what is in memory does not tell.
  std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(std::string_view row_key);
  // As ReadRow, by Engine::Fetch.
  struct FetchedRow {
    absl::StatusOr<RecordBytes> record;
    bool from_file = false;
  };
  FetchedRow FetchRow(std::string_view row_key, Engine::Blocks blocks);

  // How many rows hold something that a stable cut will collect: tombstones, values that expire, superseded
  // writes. For people: a failed batch that turns up after a crash may make it wrong until it is counted
  // anew, which RecountSome does after a start and after each SaveSums. Any thread.
  uint64_t collectible() const { return collectible_.load(std::memory_order_relaxed); }

  // How many rows each keyspace has, and their bytes. Kept by every commit; after a start counted from disk
  // by RecountSome, where a large keyspace is estimated (row_census.h), and missing here until it is. Any
  // thread.
  std::map<uint32_t, RowTotals> totals() const {
    absl::MutexLock lock(&totals_mutex_);
    return totals_;
  }
  // Whether totals() has all rows, and none of it is an estimate. Any thread.
  bool totals_are_exact() const {
    absl::MutexLock lock(&totals_mutex_);
    return inexact_.empty();
  }
  // Whether a keyspace is missing in totals() because it has no rows, and not for want of a count. Any
  // thread.
  bool never_held(uint32_t keyspace) const {
    absl::MutexLock lock(&totals_mutex_);
    return all_listed_ && !totals_.contains(keyspace) && !inexact_.contains(keyspace);
  }

  // From now on the partitions of this keyspace are counted (partition_census.h), by RecountSome and by
  // commits. To be said in each life, any number of times; later limits as in PartitionCensus::SetLimits.
  void CountPartitions(uint32_t keyspace, RowTotals limits);
  // Rows that have expired by `now_ms`, in milliseconds since 1970, make no partition full any more.
  void PassTime(uint64_t now_ms);
  bool CountsPartitions() const;  // RecountSome has some to read
  // Those at a limit, each as RowKeyFloor of its token, sorted; nullopt: the same as at the last call.
  std::optional<std::vector<std::string>> TakeFullPartitions();
  // Up to 16 of the large ones, the fullest first.
  std::vector<LargePartition> LargestPartitions() const;

  // Recounts leaves in doubt, and after a start what is collectible and how many rows there are, until about
  // `rows_max` rows were read. A seek counts as kCostOfSeek rows. True while more are left that can be read:
  // one that cannot stays in doubt, and is tried again after the next SaveSums or Verify.
  bool RecountSome(size_t rows_max);
  bool InDoubt(uint32_t keyspace) const;

  // Saves the sums, so that the next start replays little. Called now and then, before the engine's log has
  // grown beyond what it keeps, and at a clean end. The log before it is let go.
  absl::Status SaveSums();
  // Bytes of rows and sums committed since SaveSums last succeeded: a measure of the log to replay.
  uint64_t bytes_since_save() const { return bytes_since_save_; }

  // The sum of the rows with token in (begin, end] (begin == end: the whole ring). UNAVAILABLE while a leaf
  // that lies wholly in it is in doubt. It reads nothing, so that no commit waits. The caller adds the sums
  // of `edges`, which blocks() tells.
  struct RangeSum {
    RowHash inner;
    std::vector<KeyRange> edges;
  };
  absl::StatusOr<RangeSum> SumWithoutEdges(uint32_t keyspace, uint64_t begin, uint64_t end);
  // Moves rows from `sum.edges` into `sum.inner`, until no edge is left or `budget` is used up. The budget is
  // in rows, as CostOfRow and kCostOfSeek count them.
  absl::Status AddEdges(RangeSum& sum, uint64_t& budget);
  RowBlocks& blocks() { return blocks_; }

  // The sums of a keyspace, to be walked from the top; nullptr when no row of it is known. Lives until
  // DropKeyspace.
  const MerkleTree* Tree(uint32_t keyspace) const;

  // Recounts everything from disk and compares with the sums. Bounded memory. A leaf that cannot be read is
  // put in doubt, and the first error returned after all others were compared.
  struct Verification {
    uint64_t leaves = 0;       // compared
    uint64_t rows = 0;         // read
    uint64_t differences = 0;  // leaves whose sum was wrong (now corrected); those in doubt are not counted
  };
  absl::StatusOr<Verification> Verify();
  // The same in steps, so that commits may come in between: a leaf is compared as it is at its turn. Each
  // step reads about `rows_max` rows and returns whether more is left. What
  // Verify returns is then `first_error` or, without one, `found`.
  struct Verifying {
    Verification found;
    absl::Status first_error;
    bool begun = false;
    uint32_t keyspace = 0;  // where it is
    uint32_t leaf = 0;      // the next one of that
    uint64_t cost = 0;      // CostOfRow of all that was read
    KeyRange ahead = {};    // what the next step begins to read; empty: not known
    bool corrects = true;   // false: a wrong sum is only counted
  };
  bool VerifySome(Verifying& verifying, uint64_t rows_max);
  // For a verification that will not be finished. Otherwise the next one would skip the rows that this one
  // has read of its last leaf.
  void AbandonVerifying(const Verifying& verifying);

  // Keyspaces of which there may be rows.
  std::vector<uint32_t> keyspaces() const;

  // Forgets rows and sums of a keyspace, some at a time, so that commits may come in between. False: there
  // may be more. What is left is in doubt meanwhile; after a failure or a crash, the next call goes on.
  absl::StatusOr<bool> DropSome(uint32_t keyspace);
  // All of it.
  absl::Status DropKeyspace(uint32_t keyspace);

  // Engine::Tidy, which also learns how many bytes each keyspace has.
  void Tidy(Engine::Space space);

  Engine& engine() { return engine_; }

 private:
  // The sums of one keyspace, and what is known about the leaves beyond them.
  struct Sums {
    std::unique_ptr<MerkleTree> tree = std::make_unique<MerkleTree>();
    bool saved = false;   // a snapshot from which the log leads to this tree is on disk
    LeafSet unannounced;  // the next note must put these in doubt: the log alone would lead to wrong sums
    LeafSet
        suspect;  // touched by a failed commit, which may turn up after a crash: in doubt for the next life
    LeafSet unreadable;  // could not be recounted
    RowCensus census;
    std::unique_ptr<PartitionCensus> partitions;  // in its place
    // Leaves whose count has stopped within them: the sum of what lies before `next`, as commits have left
    // it.
    struct Begun {
      std::string next;
      RowHash sum;
    };
    std::map<uint32_t, Begun> begun;

    void Doubt(uint32_t leaf);
  };
  using SumsMap = std::map<uint32_t, std::unique_ptr<Sums>>;

  // What is still to be erased of a keyspace.
  struct Drop {
    KeyRange collect;
    KeyRange rows;
  };

  struct Delta {
    uint32_t keyspace = 0;
    uint32_t leaf = 0;
    RowHash sum;
    RowCensus::Change change;
  };

  // By keyspace, the number up to which its snapshot holds all commits.
  using SnapshotNumbers = std::map<uint32_t, uint64_t>;

  SnapshotNumbers LoadSnapshots(SumsPosition& oldest);
  bool Replay(const SumsPosition& oldest, const SnapshotNumbers& numbers);
  absl::Status ListKeyspaces(absl::FunctionRef<void(uint32_t keyspace)> visit);
  Sums& SumsOf(uint32_t keyspace);

  // Keeps Table::kCollect beside the rows: what `rows` change in it goes to `batch`.
  static void AddCollectKeys(std::span<const RowWrite> rows, std::vector<EngineWrite>& batch);
  void CountCollectKeys(std::span<const EngineWrite> applied);
  bool CountCollectible(size_t rows_max);
  void CountCollectibleAnew();
  uint64_t CountRows(uint32_t keyspace, Sums& sums, uint64_t cost_max);
  void PublishTotals(uint32_t keyspace);
  absl::Status CommitBatch(std::span<const RowWrite> rows, std::span<const EngineWrite> others,
                           Durability durability);
  void KeepCounts(std::span<const RowWrite> rows);
  static std::string CensusKey(uint32_t keyspace);

  static std::vector<Delta> DeltasOf(std::span<const RowWrite> rows);
  SumsNote NoteOf(const std::vector<Delta>& deltas) const;
  void Committed(const std::vector<Delta>& deltas, const SumsNote& note);
  void Failed(const std::vector<Delta>& deltas);
  EngineWrite SnapshotOf(uint32_t keyspace, const Sums& sums) const;
  absl::Status ForgetSnapshot(uint32_t keyspace, Sums& sums);
  absl::StatusOr<bool> EraseSome(Drop& drop);

  struct Count {
    absl::Status status;
    uint64_t rows = 0;
    uint64_t cost = 0;  // CostOfRow of them
    uint32_t next = 0;  // the first leaf that was not counted
  };
  Count CountLeaves(uint32_t keyspace, LeafRange leaves, uint64_t rows_max,
                    absl::FunctionRef<void(uint32_t leaf, const RowHash& sum)> counted);
  uint64_t RecountRun(uint32_t keyspace, Sums& sums, uint32_t first, uint64_t rows_max);
  void VerifyLeaves(Sums& sums, Verifying& verifying, uint64_t rows_max);

  // Tokens, both ends included.
  struct TokenSpan {
    uint64_t first = 0;
    uint64_t last = UINT64_MAX;
  };
  absl::Status AddSpan(uint32_t keyspace, const MerkleTree& tree, TokenSpan span, RangeSum& sum) const;
  void AddEdge(uint32_t keyspace, TokenSpan span, RangeSum& sum) const;

  Engine& engine_;
  RowBlocks blocks_{engine_};
  SumsMap sums_;                         // by keyspace
  std::map<uint32_t, Drop> dropping_;    // by keyspace
  std::set<uint32_t> may_return_;        // dropped, but rows of a failed commit may turn up
  std::atomic<bool> all_listed_ = true;  // every keyspace with rows was found at the start
  uint64_t number_ = 0;                  // of the last commit, failed or not
  uint64_t applied_number_ = 0;          // of the last one that did not fail
  std::set<std::string> failed_rows_;    // of the batches that failed since the last one that did not
  uint64_t bytes_since_save_ = 0;
  std::atomic<uint64_t> collectible_ = 0;
  bool counting_ = true;    // what is collectible, from disk
  uint64_t counted_ = 0;    // so far
  std::string counted_to_;  // collect key up to which
  mutable absl::Mutex totals_mutex_;
  std::map<uint32_t, RowTotals> totals_ ABSL_GUARDED_BY(totals_mutex_);  // by keyspace
  std::set<uint32_t> inexact_ ABSL_GUARDED_BY(totals_mutex_);  // keyspaces estimated, or not counted yet
};

}  // namespace gyre
