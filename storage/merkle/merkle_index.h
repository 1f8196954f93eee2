// The Merkle trees of all keyspaces, and how they stay correct across a crash.
//
// A tree lives in memory, and every commit updates it (keyspace_tree.h). Reading all rows after a restart
// would take hours. So the trees are recovered as a database recovers its pages:
//
//   1. Each commit that changes a tree gets a number. Prepare makes its *note*: the changes of the leaves'
//      sums, and the number of the last successful commit. The note goes into the engine's write-ahead log,
//      in the same atomic batch as the rows.
//   2. From time to time the store saves a *snapshot* of each tree, with the number of the last commit.
//   3. The constructor loads the snapshots, and adds the notes that have higher numbers.
//   4. If a note is missing, the next one names a number that was not seen. All leaves are then put *in
//      doubt*. So are those of a keyspace that has rows but no snapshot. If the last note is lost, so are its
//      rows.
//   5. RecountSome computes the leaves in doubt from their rows, while the node serves.
//
// A failed commit may still be in the log, and be replayed after a crash. So its leaves are put in doubt
// three times: in memory at once, in the next note, and in every later snapshot of this run.
//
// To find a differing key, two replicas compare the sums of a token range (range_sum.h). They split a range
// that differs, and compare again, down to parts of a leaf (row_blocks.h). For a small part that differs,
// they exchange the keys and hashes of its rows. server/core/repair/exchange/comparison.h has the protocol.
//
// Source: DeCandia et al., "Dynamo", section 4.7.
#pragma once

#include <absl/status/status.h>
#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "storage/engine.h"
#include "storage/merkle/commit_change.h"
#include "storage/merkle/keyspace_tree.h"
#include "storage/merkle/row_blocks.h"

namespace gyre {

// The prefix of the snapshots' keys in Table::kMeta. The keyspace follows, as eight hexadecimal digits.
constexpr std::string_view kMetaSums = "sums/";

// It reads from the engine, and leaves all writing to the store. Invariant: while is_complete(), every
// keyspace with committed rows has a tree. Not thread-safe, except where a method says so.
class MerkleIndex {
 public:
  using Trees = std::map<uint32_t, KeyspaceTree>;  // by keyspace

  // Steps 3 and 4. It reads no rows but the first of each keyspace, and cannot fail: what it cannot read is
  // in doubt. The engine must outlive the index.
  explicit MerkleIndex(Engine& engine);

  const Trees& trees() const { return trees_; }
  // nullptr if the keyspace has no tree. The pointer is valid until OnDropped.
  const KeyspaceTree* Find(uint32_t keyspace) const;
  // For that tree's own events. REQUIRES: the keyspace has a tree.
  KeyspaceTree& tree(uint32_t keyspace) { return trees_.at(keyspace); }
  // Any thread may use it.
  RowBlocks& blocks() { return blocks_; }

  // Adds a tree. It is empty if is_complete(), and otherwise in doubt. REQUIRES: the keyspace has none.
  void Add(uint32_t keyspace);
  // Whether the last listing of the keyspaces has succeeded. Any thread may ask.
  bool is_complete() const { return is_complete_; }
  // Calls `add` for each keyspace that has rows but no tree, and sets is_complete(). That costs a seek for
  // each keyspace. `add` must call Add. Errors: as Engine::Scan.
  absl::Status ListKeyspaces(absl::FunctionRef<void(uint32_t keyspace)> add);

  // Step 1. Sets change.note, and returns it encoded, or an empty string if there is none. A changed tree
  // without a snapshot adds one to `batch`. Either OnCommit or OnCommitFailed must follow.
  // REQUIRES: each changed keyspace has a tree.
  std::string Prepare(CommitChange& change, std::vector<EngineWrite>& batch);
  void OnCommit(const CommitChange& change);
  void OnCommitFailed(const CommitChange& change);
  // Keyspaces that were dropped, but whose rows may come back with a failed batch. A keyspace leaves this set
  // when it gets a tree again.
  const std::set<uint32_t>& may_return() const { return may_return_; }
  // REQUIRES: may_return() is empty.
  void OnEngineResumed();

  // Step 2: the write that saves a tree as it is now. REQUIRES: the keyspace has a tree.
  EngineWrite SnapshotOf(uint32_t keyspace) const;
  static EngineWrite ErasureOfSnapshot(uint32_t keyspace);

  // Step 5. As KeyspaceTree::RecountSome, for all trees.
  bool RecountSome(uint64_t cost_max, uint64_t& cost);

  // Removes the tree. REQUIRES: it is being dropped, and has no snapshot.
  void OnDropped(uint32_t keyspace);

 private:
  // For each loaded snapshot, by keyspace.
  using Positions = std::map<uint32_t, SumsPosition>;

  Positions LoadSnapshots();
  // Returns false if a note is missing or damaged.
  bool ReplayNotes(const Positions& snapshots);
  std::vector<KeyspaceNote> NotesOf(const std::vector<LeafChange>& leaves) const;

  Engine& engine_;
  Trees trees_;
  RowBlocks blocks_{engine_};
  std::set<uint32_t> may_return_;
  std::atomic<bool> is_complete_ = true;
  uint64_t last_number_ = 0;     // of the last commit, even if it has failed
  uint64_t applied_number_ = 0;  // of the last successful commit
};

}  // namespace gyre
