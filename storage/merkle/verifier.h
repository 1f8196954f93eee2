// One pass that compares every leaf's sum with its rows. It finds rows that the disk has silently lost,
// changed or brought back.
//
// The pass goes through the keyspaces and their leaves in order, in steps of bounded cost. Commits may come
// between the steps, so each leaf is compared as it is at its turn.
//
//   what a step finds      what it does
//   the same sum           nothing
//   a leaf in doubt        ends the doubt
//   another sum            counts a difference, and replaces the sum if the caller wishes
//   unreadable rows        puts the leaf in doubt, remembers the first error, and goes on
//
// Store::VerifySome runs the steps, and server/datadir/scrub.h paces them.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <utility>
#include <vector>

#include "storage/engine.h"
#include "storage/merkle/merkle_index.h"

namespace gyre {

// It keeps no reference between its steps. Not thread-safe.
class Verifier {
 public:
  struct Findings {
    uint64_t leaves = 0;       // compared
    uint64_t rows = 0;         // read
    uint64_t differences = 0;  // Leaves with a wrong sum. Those in doubt do not count.
  };
  enum class WrongSums : uint8_t { kReplace, kOnlyCount };

  // Starts at that leaf of that keyspace, or else at the next keyspace. REQUIRES: leaf <= kMerkleLeaves.
  explicit Verifier(uint32_t keyspace = 0, uint32_t leaf = 0) : keyspace_(keyspace), leaf_(leaf) {}

  // A pass first looks for keyspaces that have rows but no tree (MerkleIndex::ListKeyspaces). A caller that
  // checks only a few leaves can skip that, by calling OnKeyspacesListed with OK.
  bool needs_listing() const { return needs_listing_; }
  void OnKeyspacesListed(absl::Status status);

  struct Step {
    bool has_more = false;
    // The leaves of keyspace() whose sums it has replaced or put in doubt. Their row counts may be wrong,
    // too.
    std::vector<uint32_t> changed_leaves = {};
  };
  // Reads rows for about `cost_max` (row_cost.h). REQUIRES: cost_max > 0, and !needs_listing().
  Step VerifySome(Engine& engine, MerkleIndex& index, uint64_t cost_max, WrongSums wrong_sums);
  // Call this if you stop a pass early. Otherwise the next pass would skip the rows that this one has read
  // of its last leaf.
  void Abandon(MerkleIndex& index) const;

  // Where the next step begins. The leaf is kMerkleLeaves at the end of a keyspace.
  uint32_t keyspace() const { return keyspace_; }
  uint32_t leaf() const { return leaf_; }
  // The rows with which the next step begins, so that a caller can prefetch them. Empty if they are unknown.
  const KeyRange& ahead() const { return ahead_; }

  const Findings& findings() const { return findings_; }
  const absl::Status& first_error() const { return first_error_; }
  // The cost of the rows that were read since the last call.
  uint64_t TakeCost() { return std::exchange(cost_, 0); }

 private:
  std::vector<uint32_t> VerifyLeaves(Engine& engine, MerkleIndex& index, uint64_t cost_max,
                                     WrongSums wrong_sums);

  bool needs_listing_ = true;
  uint32_t keyspace_;
  uint32_t leaf_;
  KeyRange ahead_;
  Findings findings_;
  absl::Status first_error_;
  uint64_t cost_ = 0;
};

}  // namespace gyre
