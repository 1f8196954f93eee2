// What --region means for the operators' commands. During a cut, each side has its own view and advice.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <vector>

#include "client/cli/base/session.h"

namespace gyre::cli {

// Those of the session's endpoints that answer from its region, in their order. Blocks for up to a second.
// If there is none: INVALID_ARGUMENT if all lie elsewhere, and otherwise the error of one that did not
// answer.
absl::StatusOr<std::vector<std::string>> EndpointsInRegion(const Session& session);

}  // namespace gyre::cli
