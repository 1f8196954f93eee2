// What reading the settings again changes in a node that runs.
#pragma once

#include <absl/status/statusor.h>
#include <span>
#include <string>
#include <vector>

#include "server/settings/config.h"

namespace gyre {

// Names of the settings whose values differ from those in use.
struct Reloaded {
  std::vector<std::string> applied;
  std::vector<std::string> need_restart;
};

// Reads what `running` was read from, and gives it the new values that need no restart, and the new warnings.
// Fails as ReadConfig does, and then changes nothing.
absl::StatusOr<Reloaded> Reload(Invocation& running, std::span<const std::string> arguments,
                                std::span<const std::string> environment);

}  // namespace gyre
