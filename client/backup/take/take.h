// Adds a generation to a repository.
#pragma once

#include "client/backup/take/members.h"
#include "client/backup/take/options.h"

namespace gyre::backup {

struct TakeResult {
  Generation generation;
  std::optional<uint64_t> previous_ms;  // the date of the generation before
  std::string absent_region;  // `skip_down` has left it out, so the generation may lack acknowledged writes.
  bool wanted_hold = false;
  uint64_t chunks = 0;
  uint64_t reused = 0;                // of them, that were there before
  uint64_t unread = 0;                // chunks of nodes that they did not read, because nothing had changed
  uint64_t damaged = 0;               // chunks and pages of the generation before that damage has cost
  std::vector<std::string> given_up;  // those of generation.left_out that never return
  // Members whose rows did not add up to their sums. The other replicas were read there.
  std::vector<std::string> mismatched;
  std::vector<std::string> warnings;  // sentences about the repository's owner and retention
};

// It changes and removes nothing that the repository has. What it has fetched before an error or a crash is
// not fetched again. If the generation misses no acknowledged write, the members are told of it.
//
// Errors, beside those of the repository and of SnapshotRounds: FAILED_PRECONDITION: the repository is of
// another cluster, or from before a take-over, and `adopt` is not set.
absl::StatusOr<TakeResult> Take(ObjectStore& store, Members& members, const ClusterInfo& cluster,
                                TakeOptions options);

}  // namespace gyre::backup
