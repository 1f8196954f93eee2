// The three forms of `gyre cluster status`: for a terminal, for a pipe, and JSON.
#pragma once

#include "client/cli/base/session.h"
#include "client/console/health.h"

namespace gyre::cli {

// Prints in the form that `session` asks for. `info` and `report` describe the same moment, `now_ms`.
void PrintStatus(const Session& session, const ClusterInfo& info, const health::Health& report,
                 int64_t now_ms);

Json StatusJson(const ClusterInfo& info, const health::Health& report);

}  // namespace gyre::cli
