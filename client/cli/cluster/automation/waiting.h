// What the commands that poll a cluster share.
#pragma once

#include <cstdio>
#include <string>
#include <unistd.h>
#include <utility>

#include "client/cli/base/options.h"
#include "client/cli/base/session.h"

namespace gyre::cli {

// Says each new reason on stderr, also beside JSON, so that the log of a job shows why it stands still.
class WaitingNote {
 public:
  void Say(const Session& session, std::string reason) {
    if (isatty(STDERR_FILENO) == 1) reason = session.labels.InText(reason);
    if (std::exchange(told_, reason) != reason)
      std::fprintf(stderr, "gyre: waiting: %s\n", Escaped(reason, /*keeps_layout=*/true).c_str());
  }

 private:
  std::string told_;
};

// Whether the call may succeed if it is just repeated.
inline bool IsPassingFailure(const absl::Status& status) {
  return ExitCodeOf(status, Effect::kRead) == kUnavailable || absl::IsResourceExhausted(status) ||
         absl::IsCancelled(status);
}

// Throws what becomes exit code 2.
inline absl::Duration DurationUpTo(int hours, const std::string& flag, const std::string& text) {
  const auto parsed = ParseDuration(text);
  if (!parsed || *parsed < std::chrono::seconds(1) || *parsed > std::chrono::hours(hours))
    throw CLI::ValidationError(flag,
                               "must be from 1s to " + std::to_string(hours) + "h, not \"" + text + "\"");
  return absl::FromChrono(*parsed);
}

}  // namespace gyre::cli
