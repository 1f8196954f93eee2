// Removes the objects that no generation uses. It writes nothing but a probe of the storage's clock.
#pragma once

#include "client/common/store/object_store.h"

namespace gyre::backup {

// Adds to `freed_bytes`. `now` is this machine's time, which may be wrong.
// ABORTED: a running command may need them. DATA_LOSS: damage hides what a generation uses.
absl::Status RemoveUnused(ObjectStore& store, absl::Time now, uint64_t& freed_bytes);

}  // namespace gyre::backup
