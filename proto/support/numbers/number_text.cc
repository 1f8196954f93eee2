// Chooses the unit of a number, and rounds it.
#include "proto/support/numbers/number_text.h"

#include <absl/strings/str_format.h>
#include <algorithm>
#include <array>
#include <utility>

namespace gyre {

std::string HumanCount(uint64_t count) {
  std::string text = std::to_string(count);
  for (size_t end = text.size(); end > 3; end -= 3) text.insert(end - 3, ",");
  return text;
}

std::string HumanCount(uint64_t count, const std::string& noun) {
  return HumanCount(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string HumanBytes(uint64_t bytes) {
  constexpr std::array kUnits = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  auto value = static_cast<double>(bytes);
  size_t unit = 0;
  for (; value >= 1023.5; ++unit) value /= 1024;
  return absl::StrFormat("%.*f %s", unit > 0 && value < 9.95 ? 1 : 0, value, kUnits[unit]);
}

std::string ExactBytes(uint64_t bytes) {
  constexpr uint64_t kMebibyte = 1 << 20;
  if (bytes % kMebibyte == 0) return std::to_string(bytes / kMebibyte) + " MiB";
  return std::to_string(bytes) + " bytes";
}

std::string HumanDuration(uint64_t milliseconds) {
  constexpr std::array<std::pair<uint64_t, char>, 4> kUnits = {
      {{86'400'000, 'd'}, {3'600'000, 'h'}, {60'000, 'm'}, {1000, 's'}}};
  for (size_t i = 0; i < kUnits.size(); ++i) {
    const auto [size, letter] = kUnits[i];
    if (milliseconds < size) continue;
    std::string text = std::to_string(milliseconds / size) + letter;
    const uint64_t rest = i + 1 < kUnits.size() ? milliseconds % size / kUnits[i + 1].first : 0;
    if (rest > 0) text += std::to_string(rest) + kUnits[i + 1].second;
    return text;
  }
  return std::to_string(milliseconds) + "ms";
}

std::string Percent(double fraction) {
  if (fraction > 0 && fraction < 1 - 1e-9) fraction = std::clamp(fraction, 0.001, 0.999);
  return absl::StrFormat("%.1f%%", 100 * fraction);
}

}  // namespace gyre
