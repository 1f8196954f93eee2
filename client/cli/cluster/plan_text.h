// Prints a plan: what changes, what moves, and what to know before applying it.
#pragma once

#include "client/cli/base/session.h"

namespace gyre::cli {

void PrintPlan(const Session& session, const ClusterPlan& plan);

// Confirm (question.h) for the plan's risks. OK if it has none.
absl::Status ConfirmRisks(const Session& session, bool sure, const ClusterPlan& plan);

}  // namespace gyre::cli
