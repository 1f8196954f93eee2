// Frees the data directory of a node that has left its cluster, so that a new node can start in it.
//
// A removed node never joins again, but a pod returns on its old volume. That volume may hold the last copy
// of a write: a node that was declared dead hands over nothing, and the members may refuse the rows of one
// that returns late. So a store is erased only if it records its hand-over, and has no row or hint left. Any
// other is moved to <data_dir>/removed-<id>, which only a person removes.
#pragma once

#include <absl/status/status.h>
#include <string>

#include "storage/rocks/rocks_engine.h"

namespace gyre {

// Leaves `data_dir` without an identity and a store, and logs what became of them. The node must have ended.
// FAILED_PRECONDITION, with nothing changed, unless the store itself says that its node was given up or has
// handed over. Other errors are those of OpenIdentity and of the disk.
absl::Status ResetRemovedNode(const std::string& data_dir, const RocksOptions& options = {});

// For each start: completes a reset that a crash has interrupted, and warns of the stores that resets have
// kept. Erases nothing. FAILED_PRECONDITION if it completed one, because the new node needs its own
// certificate.
absl::Status LookAtEarlierResets(const std::string& data_dir);

}  // namespace gyre
