// The steady clock as an absl::Time, for deadlines and for measuring how long something took.
#pragma once

#include <absl/time/time.h>
#include <chrono>

namespace gyre {

// Not a time of day: do not store or print it. To wait for such a time, pass the rest as a timeout.
inline absl::Time SteadyNow() {
  return absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace gyre
