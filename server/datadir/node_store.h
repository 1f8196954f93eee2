// A node's store: opened, claimed for its node, and rebuilt when it is damaged.
//
// A damaged store is set aside, and a new one is made of what can be read of it, which fills like one that
// was lost. What is set aside is kept until the node is full: it may be the last copy of something. Three
// directories beside `store` say how far that is, whenever the process ends (storage/FILES.md).
//
// A store with the only replica of some keys is rebuilt only with an operator's consent, and is never
// removed.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <string>

#include "server/core/layout/layout.h"
#include "server/datadir/identity.h"
#include "server/datadir/store_damage.h"
#include "storage/rocks/rocks_engine.h"

namespace gyre {

struct NodeStore {
  std::unique_ptr<Engine> engine;
  bool filling = false;     // it may lack what its node confirmed
  bool set_aside = false;   // what it was rebuilt from is still there
  uint64_t rebuilt_ms = 0;  // since 1970; 0: never
};

// Opens the store beside `identity`, or makes a new one: also where one was lost while it was in use,
// whatever lies in its place. It is rebuilt first when `damage` has met some and there is room for that, when
// it cannot be opened because it is damaged, or when a rebuild has not ended. One that is behind keeps its
// rows, and fills. `damage` then forgets it, and from then on is told of all that is met. `go_on` is asked
// now and then while that lasts. Errors:
// - DATA_LOSS: it is damaged and cannot be rebuilt; the sentence says what can be done.
// - FAILED_PRECONDITION: it belongs to another node.
// - CANCELLED: `go_on` said no; the next start goes on.
// - UNAVAILABLE: the disk refuses.
absl::StatusOr<NodeStore> OpenNodeStore(Identity& identity, StoreDamage& damage,
                                        absl::FunctionRef<bool()> go_on, const RocksOptions& options = {});

// For `gyred --accept-damage`: rebuilds a store that does not open, also if it has the only replica of some
// keys. FAILED_PRECONDITION if there is no store, or it opens. Other errors as above.
absl::Status RebuildWithConsent(Identity& identity, const RocksOptions& options = {});

// What a second store beside the first takes on the disk, and what there is.
struct DiskRoom {
  uint64_t needed_bytes = 0;
  uint64_t free_bytes = 0;
};
// As far as `survey` tells. Reads the directory of the store, and no file of it.
DiskRoom RoomToRebuild(const Identity& identity, const SstSurvey& survey);

// Why this node's disk does not allow a rebuild now; empty: it does. The cluster has a say, too
// (server/core/layout/rebuild.h).
std::string ObstacleToRebuild(const NodeStore& store, const DiskRoom& room, uint64_t wall_ms);

// Removes what was set aside. To be called once the node is durably full, or cannot get there for lack of
// room.
absl::Status RemoveSetAside(const Identity& identity);

}  // namespace gyre
