// The first stage of a node's stop, in which it still serves. docs/design/restarts.md has all stages.
//
// A node stops whenever it is told to. Whether it may stop now is for the operator to ask first:
// - For a member, `gyre cluster claim-stop` answers that, also during a rebalance. The rule is in
//   ring/stop_rule.h.
// - A node that was removed may stop once it has handed over all that it had (local_member.h).
#pragma once

#include "server/rpc/base/backend.h"

namespace gyre {

// Tells sessions and peers that this node stops. Returns when they have gone elsewhere, or after two seconds.
void GiveNotice(const Backend& backend);

}  // namespace gyre
