// The Merkle tree of one keyspace, and what is known about each of its leaves.
//
// A leaf's *sum* is its hash (merkle.h). The sum is either exact or *in doubt*, and no sum in doubt is given
// out. RecountSome ends a doubt by reading the leaf's rows. Three further sets of leaves protect the next run
// of the process, or limit the recount. A leaf can be in several, and in the first two even if it is exact:
//
//   set           a leaf enters it when          and leaves it when         meanwhile
//   unannounced   a commit or a drop fails, or   a note or a snapshot has   the next note puts the leaf in
//                 its wrong sum is replaced      been written               doubt for whoever replays it
//   suspect       a commit or a drop fails       the process ends           snapshots save it as in doubt
//   unreadable    its rows cannot be read        a snapshot is saved, or    RecountSome skips it
//                                                a verifier is at leaf 0
//
// A leaf stays suspect after a recount, because the failed batch may still be in the engine's log. It can
// then take effect at a crash, or when the engine resumes.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "storage/engine.h"
#include "storage/merkle/merkle.h"
#include "storage/merkle/sums_codec.h"
#include "storage/row_write.h"

namespace gyre {

// Invariant: a leaf that is not in doubt has the sum of its committed rows, unless the disk has changed them.
// Only the events below change the tree. Not thread-safe.
class KeyspaceTree {
 public:
  // The tree of a keyspace without rows.
  explicit KeyspaceTree(uint32_t keyspace) : keyspace_(keyspace) {}

  // Its address changes only in OnSnapshotLoaded.
  const MerkleTree& sums() const { return *sums_; }
  const LeafSet& unannounced() const { return unannounced_; }
  const LeafSet& suspect() const { return suspect_; }
  // Whether the disk holds a snapshot from which the log's notes lead to this tree.
  bool has_snapshot() const { return has_snapshot_; }
  // Whether the keyspace's rows are being erased. It is then neither recounted nor verified, and only a
  // commit saves a snapshot of it.
  bool is_dropping() const { return is_dropping_; }

  // Recovery.
  void OnSnapshotLoaded(std::unique_ptr<MerkleTree> sums);
  void OnNoteReplayed(const KeyspaceNote& note);
  // The keyspace may have any rows, because its snapshot or a note is missing.
  void OnHistoryLost();
  // An earlier tree of this keyspace was dropped while it had suspect leaves.
  void OnSuspectRowsInherited() { suspect_.InsertAll(); }

  // Commits.
  // The engine has applied `note`, in a batch that had a snapshot if one was missing.
  void OnCommit(const KeyspaceNote& note);
  // Must be called for each committed row of `leaf` while has_partial_scans().
  void OnRowCommitted(uint32_t leaf, const RowWrite& row);
  void OnCommitFailed(uint32_t leaf);
  // The failed batches may have taken effect now.
  void OnEngineResumed();
  void OnSnapshotSaved();
  void OnSnapshotErased() { has_snapshot_ = false; }

  // Drops.
  // REQUIRES: no snapshot, so that the rows which a crash leaves are in doubt.
  void OnDropBegun();
  void OnDropFailed();

  // Reading leaves from their rows. Costs are as in row_cost.h.
  struct ScanResult {
    absl::Status status = {};
    uint64_t rows = 0;
    uint64_t cost = 0;
    uint32_t next = 0;  // The first leaf that was not visited. After an error, it may be unreadable.
  };
  // Calls `visit` with the sum of each of `leaves` in order, and stops at the end of a leaf once it has spent
  // `cost_max`. Within a large leaf it stops, too. That leaves a *partial scan*, which commits keep up to
  // date, and which the next scan of that leaf continues. REQUIRES: `leaves` is not empty.
  ScanResult Scan(Engine& engine, LeafRange leaves, uint64_t cost_max,
                  absl::FunctionRef<void(uint32_t leaf, const RowHash& sum)> visit);
  bool has_partial_scans() const { return !partial_scans_.empty(); }
  // The row key at which the next scan of `leaf` starts.
  std::string ScanStartOf(uint32_t leaf) const;
  // Recounts leaves in doubt, and adds to `cost`. Returns true if it has stopped because of `cost_max`.
  bool RecountSome(Engine& engine, uint64_t cost_max, uint64_t& cost);

  // Verification (verifier.h).
  void OnVerificationBegun() { unreadable_.Clear(); }
  // The leaf was in doubt, or had another sum.
  void OnExactSumFound(uint32_t leaf, const RowHash& exact);
  void OnUnreadable(uint32_t leaf);
  // Discards the leaf's partial scan, so that the next pass reads all its rows. A leaf in doubt keeps it for
  // the recount.
  void OnVerificationAbandoned(uint32_t leaf);

 private:
  struct PartialScan {
    std::string next;  // a row key
    RowHash sum = {};  // of the leaf's rows before `next`
  };

  void Doubt(uint32_t leaf);
  // Recounts the run of leaves in doubt that starts at `first`, and returns the cost.
  uint64_t RecountRun(Engine& engine, uint32_t first, uint64_t cost_max);

  const uint32_t keyspace_;
  std::unique_ptr<MerkleTree> sums_ = std::make_unique<MerkleTree>();
  bool has_snapshot_ = false;
  bool is_dropping_ = false;
  LeafSet unannounced_;
  LeafSet suspect_;
  LeafSet unreadable_;
  std::map<uint32_t, PartialScan> partial_scans_;  // by leaf
};

}  // namespace gyre
