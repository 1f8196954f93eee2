// Prints a plan: what changes, what moves, and what to know before applying it.
#pragma once

#include "client/cli/base/session.h"

namespace gyre::cli {

void PrintPlan(const Session& session, const ClusterPlan& plan);

}  // namespace gyre::cli
