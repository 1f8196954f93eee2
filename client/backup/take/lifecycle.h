// What a bucket's lifecycle rules mean for generations.
//
// Suppose that a rule removes objects after 30 days, and generations are kept for 7. Tonight's generation
// could share a pack of 29 days, and be broken tomorrow. So it shares only packs that outlive it, and fetches
// the other rows again. Where that does not help, as for a last copy, the backup warns.
//
// Errors: as in repository.h.
#pragma once

#include <absl/container/btree_set.h>

#include "client/backup/repository/chunks.h"
#include "client/backup/repository/repository.h"

namespace gyre::backup {

// Those of `packs` that are archived, or that a rule may take while `retention` keeps a new generation.
// It marks archived packs that the listing did not show as such.
// REQUIRES: the caller has just taken a lease, whose date serves as the storage's time.
absl::StatusOr<absl::btree_set<uint64_t>> ShortLivedPacks(ObjectStore& store, const History& history,
                                                          const Retention& retention, StoredPacks& packs);

// For the end of a backup, after its prune. They name each generation that a rule has broken, or may break
// while it is kept. A failure to find that out is a warning, too.
std::vector<std::string> LifecycleWarnings(ObjectStore& store);

}  // namespace gyre::backup
