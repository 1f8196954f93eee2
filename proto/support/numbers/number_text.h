// Counts, sizes, durations and percentages as text. All functions are pure.
//
// The Rounded functions match server/console/page/words.js, so that the console's findings agree with its
// tables.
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
// "48.3 KiB", "2 GiB".
std::string RoundedBytes(double bytes);
// For limits, which must not be rounded: "16 MiB", "1024 bytes".
std::string ExactBytes(uint64_t bytes);

// The two largest units, rounded down: "250ms", "45s", "3m20s", "2h", "3d4h".
std::string HumanDuration(uint64_t milliseconds);
// One unit: "45 s", "5 min", "24 hours". A negative duration is "0 s".
std::string RoundedDuration(int64_t ms);

// "33.3%" for a third, "50.0%" for a half.
std::string Percent(double fraction);
// "33.3%", "50%". Only 0 is "0%", and only 1 is "100%".
std::string RoundedPercent(double fraction);

}  // namespace gyre
