// Nodes that left the cluster: whether they may be stopped, as people and scripts read it.
#pragma once

#include <string>
#include <vector>

#include "client/cli/base/session.h"

namespace gyre::cli {

Json LeaverJson(const Leaver& leaver);
std::string LeaverText(const Leaver& leaver);  // a sentence

// Waits until those of `nodes` (ids) that are up have handed over all that is left with them, and returns
// them as they are then. One that is down or given up is not waited for. ABORTED when one went down
// meanwhile; another error when the cluster cannot be asked for a minute.
absl::StatusOr<std::vector<Leaver>> AwaitLeavers(const Session& session,
                                                 const std::vector<std::string>& nodes);

}  // namespace gyre::cli
