// The rows of a node, and the three structures that are derived from them:
//
//   MerkleIndex   the hashes (*sums*) that anti-entropy compares   merkle/merkle_index.h
//   RowCounts     the sizes of keyspaces and partitions            counts/row_counts.h
//   GcIndex       the rows that garbage collection will change     gc_index.h
//
// Only the store writes to the engine, so that rows and structures change in one order. A commit has three
// steps:
//
//   1. The indexes add their own writes to the batch, and the Merkle index a note for the log.
//   2. The engine applies all that atomically.
//   3. After a success, all three are updated. After a failure, the affected leaves are put in doubt.
//
// A failed batch may still be in the engine's log, and take effect at a crash hours later. Its values were
// never acknowledged, but would then replace acknowledged ones. So the next batch writes the affected rows
// again, as the engine holds them then. That leaves out hints, and rows that cannot be read.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/counts/row_counts.h"
#include "storage/engine.h"
#include "storage/merkle/merkle_index.h"
#include "storage/merkle/range_sum.h"
#include "storage/merkle/verifier.h"
#include "storage/row_write.h"
#include "storage/store/gc_index.h"

namespace gyre {

// Errors are those of Engine. Costs are as in row_cost.h. Any thread may read rows, and use collectible(),
// blocks() and what RowCounts allows. One thread at a time calls the rest; in a node, the commit thread does.
class Store {
 public:
  // Recovers the Merkle trees, and returns quickly even if they are lost: RecountSome then rebuilds them. The
  // engine must outlive the store. Nobody else may change Table::kRows, Table::kCollect or the keys kMetaSums
  // of Table::kMeta.
  explicit Store(Engine& engine) : engine_(engine) {}

  // Reads. A row or a hint as it was committed, or nullptr if there is none.
  absl::StatusOr<RecordBytes> ReadRow(std::string_view row_key);
  // It never waits for the disk, and returns nullopt if it would have to.
  std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(std::string_view row_key);
  struct FetchedRow {
    absl::StatusOr<RecordBytes> record;
    bool from_file = false;
  };
  // As Engine::Fetch.
  FetchedRow FetchRow(std::string_view row_key, Engine::Blocks blocks);

  // Writes one batch, as durably as asked. After a failure no read sees the batch, but a crash or Resume may
  // still apply it. REQUIRES: ParseRowKey accepts the row keys; each `before` is what the row holds at that
  // moment; `others` are neither rows nor snapshots.
  absl::Status Commit(std::span<const RowWrite> rows, std::span<const EngineWrite> others,
                      Durability durability);
  // Use this instead of Engine::Resume, so that whatever the failed batches touched is counted again.
  absl::Status Resume();

  // Saves the snapshots, and releases the log that no tree needs any more. Call it before the log outgrows
  // what the engine keeps, and at a clean shutdown.
  absl::Status SaveSums();
  // About how much log has been written since SaveSums last succeeded.
  uint64_t bytes_since_save() const { return bytes_since_save_; }
  // SaveSums cannot release the log file that is in use. Once the engine has closed that file, this returns
  // about how many bytes another call would release, at most. It lists a directory.
  uint64_t ReleasableLogBytes() { return engine_.LogPlace() > kept_log_.place ? kept_log_.bytes : 0; }

  // Background work, in steps between commits.
  // Reads what the three structures do not know, and returns whether more can be read. An unreadable leaf
  // stays in doubt, and is tried again after the next SaveSums. REQUIRES: cost_max > 0.
  bool RecountSome(uint64_t cost_max);
  // One step of `verifier`. Returns false when the pass has ended. REQUIRES: cost_max > 0.
  bool VerifySome(Verifier& verifier, uint64_t cost_max,
                  Verifier::WrongSums wrong_sums = Verifier::WrongSums::kReplace);
  // Call this if you stop a pass before VerifySome has returned false.
  void AbandonVerifying(const Verifier& verifier);
  // Erases some rows of a keyspace, and returns true when none is left. The rest is in doubt meanwhile. After
  // a failure or a crash, call it again.
  absl::StatusOr<bool> DropSome(uint32_t keyspace);
  // Engine::Tidy, with the live bytes of each keyspace.
  void Tidy(Engine::Space space);

  // The keyspaces that may have rows.
  std::vector<uint32_t> keyspaces() const;
  // As SumOfTokenRange. Add the edges with blocks().
  absl::StatusOr<RangeSum> SumWithoutEdges(uint32_t keyspace, uint64_t begin, uint64_t end);
  // nullptr if no row of the keyspace is known. The tree lives until the keyspace is dropped.
  const MerkleTree* Tree(uint32_t keyspace) const;
  const MerkleIndex& merkle() const { return merkle_; }
  RowBlocks& blocks() { return merkle_.blocks(); }

  // Declares the keyspace partitioned, as in RowCounts::OnPartitioned. That is not saved, so say it after
  // each start.
  void CountPartitions(uint32_t keyspace, RowTotals limits);
  // Only the store may call its On... methods.
  RowCounts& counts() { return counts_; }
  const RowCounts& counts() const { return counts_; }
  // As GcIndex::entries.
  uint64_t collectible() const { return gc_index_.entries(); }

  Engine& engine() { return engine_; }

 private:
  // What a drop has yet to erase.
  struct Drop {
    KeyRange gc_entries;
    KeyRange rows;
  };

  // Gives the keyspace a tree and a census, unless it has them.
  void Track(uint32_t keyspace);
  absl::Status CommitBatch(std::span<const RowWrite> rows, std::span<const EngineWrite> others,
                           Durability durability);
  void SaveCorrectedSums(const Verifier& verifier);
  static Drop WholeDrop(uint32_t keyspace);
  absl::Status EraseSnapshots(uint32_t keyspace);
  absl::StatusOr<bool> EraseSome(Drop& drop);

  Engine& engine_;
  MerkleIndex merkle_{engine_};
  RowCounts counts_{engine_, merkle_};
  GcIndex gc_index_;
  std::set<std::string> failed_rows_;  // of the batches that have failed since the last successful one
  std::map<uint32_t, Drop> drops_;     // of the keyspaces whose trees are dropping
  uint64_t bytes_since_save_ = 0;
  struct {
    uint64_t place = 0;
    uint64_t bytes = 0;
  } kept_log_;  // by the last SaveSums
};

}  // namespace gyre
