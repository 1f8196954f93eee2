// Durations and sizes as people write them, in settings, on command lines and in URLs. Pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

namespace gyre {

// "500ms", "5s", "1h30m", "7d", "2w". The units must descend.
std::optional<std::chrono::milliseconds> ParseDuration(std::string_view text);

// "1024", "10MiB", "1.5 GiB".
std::optional<int64_t> ParseSize(std::string_view text);

}  // namespace gyre
