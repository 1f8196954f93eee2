// Counts, sizes, durations and percentages as text. All functions are pure.
//
// client/console/page/words.js writes sizes and durations in the same way.
#pragma once

#include <cstdint>
#include <string>

namespace gyre {

// "1,234,567".
std::string HumanCount(uint64_t count);
// "1 key", "1,200 keys". Only for nouns whose plural adds an s.
std::string HumanCount(uint64_t count, const std::string& noun);

// "512 B", "1.5 KiB", "48 KiB", "2.0 GiB".
std::string HumanBytes(uint64_t bytes);
// For limits, which must not be rounded: "16 MiB", "1024 bytes".
std::string ExactBytes(uint64_t bytes);

// The two largest units, rounded down: "250ms", "45s", "3m20s", "2h", "3d4h".
std::string HumanDuration(uint64_t milliseconds);

// "33.3%" for a third, "50.0%" for a half. Only 0 is "0.0%", and only 1 is "100.0%".
std::string Percent(double fraction);

}  // namespace gyre
