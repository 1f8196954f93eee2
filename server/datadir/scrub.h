// One scrub of a store that is in use: it recounts the Merkle sums, and reads every file from the disk.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <string>

#include "server/datadir/scrub_state.h"
#include "server/datadir/store_damage.h"
#include "server/lane/commit_thread.h"

namespace gyre {

// All of these must outlive whoever is given them.
struct ScrubbedStore {
  std::string directory;
  Engine& engine;
  CommitThread& disk;
  StoreDamage& damage;  // is told what is found
};

// Threads: one, and not the commit thread. A store has one scrub at a time, because it remembers only one
// position within a large leaf.
class Scrub {
 public:
  // Is told the cost of each step, in the bytes of Headroom, and may wait. An error from it ends the work,
  // and is returned.
  using Pace = absl::FunctionRef<absl::Status(uint64_t cost)>;

  Scrub(const ScrubbedStore& store, const ScrubPlace& from);

  // All that is left. DATA_LOSS for what cannot be read; UNAVAILABLE when the disk refuses. Sums that differ
  // from their rows are counted in found(), and corrected while a rebuild has to wait. Both count as damage.
  absl::Status Run(Pace pace);
  // The same for the sum of the first leaf, and of those that its last step reaches.
  absl::Status RecountLeaf(Pace pace);

  // So far; `pace` may ask.
  const ScrubPlace& place() const { return place_; }
  const Verifier::Findings& found() const { return verifier_.findings(); }
  // A recount goes on behind an error, to mark all leaves that anti-entropy has to skip.
  const absl::Status& first_error() const { return verifier_.first_error(); }

 private:
  absl::Status Recount(Pace pace, bool one_leaf);
  void ReadAhead();
  void ReportDifference(Verifier::WrongSums wrong_sums);
  absl::Status ReadFiles(Pace pace);

  const ScrubbedStore& store_;
  ScrubPlace place_;
  Verifier verifier_;
};

}  // namespace gyre
