// The first stage of a node's stop, in which it still serves. docs/design/restarts.md has all stages.
#pragma once

#include "server/rpc/base/backend.h"

namespace gyre {

// Tells sessions and peers that this node stops. Returns when they have gone elsewhere, or after two seconds.
void GiveNotice(const Backend& backend);

}  // namespace gyre
