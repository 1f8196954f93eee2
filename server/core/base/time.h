// Time as the core is told it. Nothing in core asks for the time.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace gyre {

// Unlike an Instant, a Duration without an initialiser is not zero.
using Duration = std::chrono::microseconds;
// A time on the clock that never runs backwards. Its epoch means nothing.
using Instant = std::chrono::time_point<std::chrono::steady_clock, Duration>;

// std::min needs arguments of one type, which `250ms` and a Duration are not.
constexpr Duration Millis(int64_t n) { return std::chrono::milliseconds(n); }
constexpr Duration Seconds(int64_t n) { return std::chrono::seconds(n); }
// Rounds towards zero.
constexpr int64_t WholeMillis(Duration time) { return time / Millis(1); }
constexpr double FractionalSeconds(std::chrono::duration<double> time) { return time.count(); }

// Of two deadlines; nullopt: there is none.
constexpr std::optional<Instant> Earlier(std::optional<Instant> a, std::optional<Instant> b) {
  return !a || (b && *b < *a) ? b : a;
}

// One moment on both clocks of a node.
struct Now {
  Instant steady;        // deadlines and intervals
  uint64_t wall_ms = 0;  // milliseconds since 1970: may jump; only versions and expiry look at it
  int64_t slept_ms =
      0;  // How long the machine has been suspended since its boot. `steady` stands still then.

  // The wall clock's time at the machine's boot. It changes only when that clock is stepped.
  int64_t wall_offset_ms() const {
    return static_cast<int64_t>(wall_ms) - WholeMillis(steady.time_since_epoch()) - slept_ms;
  }
};

}  // namespace gyre
