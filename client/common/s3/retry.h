// How long to wait for a service, and when to give up on it.
#pragma once

#include <absl/time/time.h>
#include <optional>

#include "client/common/s3/settings.h"

namespace gyre::backup::s3 {

struct Attempts {
  int failed = 0;
  absl::Duration elapsed = {};  // since the first began
  absl::Duration failing = {};  // since the first ended; a long upload must not use up the time for retries
  // Whether the endpoint has ever answered, in any call. If not it is probably mistyped, and somebody waits.
  bool answered = false;
};

// How long an attempt may go without moving a byte.
absl::Duration StallLimit(const Settings& settings, bool answered);

// The pause before the next attempt, or nothing if there is to be none. `chance` is random, from 0 to 1.
// REQUIRES: attempts.failed >= 1.
std::optional<absl::Duration> PauseAfter(const Attempts& attempts, const Settings& settings, double chance);

}  // namespace gyre::backup::s3
