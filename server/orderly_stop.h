// The first stage of a node's stop, in which it still serves. docs/design/restarts.md has all stages.
//
// A node stops whenever it is told to. Whether it may stop now is for the operator to ask first:
// - A member may stop if no data moves, and every key keeps its read and its write quorum among the other
//   members that are fit. One is fit if it is up and linked, has a whole and sound store, takes writes, has
//   its vote in linearizable keyspaces, and is owed no hints. `gyre cluster can-restart` checks that.
// - A node that was removed may stop once it has handed over all that it had (departure.h).
#pragma once

#include "server/rpc/base/backend.h"

namespace gyre {

// Tells sessions and peers that this node stops. Returns when they have gone elsewhere, or after two seconds.
void GiveNotice(const Backend& backend);

}  // namespace gyre
