// Multiplies numbers by their units, and refuses what would overflow.
#include "proto/support/numbers/number_input.h"

#include <charconv>
#include <utility>

namespace gyre {
namespace {

// Consumes a whole number that is not negative.
std::optional<int64_t> TakeCount(std::string_view& text) {
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc() || count < 0) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return count;
}

}  // namespace

std::optional<std::chrono::milliseconds> ParseDuration(std::string_view text) {
  constexpr std::pair<std::string_view, int64_t> kUnits[] = {
      {"w", 604'800'000}, {"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000}, {"s", 1000}, {"ms", 1}};
  int64_t total = 0;
  std::optional<int64_t> count = TakeCount(text);
  for (const auto& [unit, length] : kUnits) {
    if (!count) break;
    if (text.substr(0, text.find_first_of("0123456789")) != unit) continue;
    if (*count > (INT64_MAX - total) / length) break;
    total += *count * length;
    text.remove_prefix(unit.size());
    if (text.empty()) return std::chrono::milliseconds(total);
    count = TakeCount(text);
  }
  return std::nullopt;
}

std::optional<int64_t> ParseSize(std::string_view text) {
  constexpr std::pair<std::string_view, int64_t> kUnits[] = {
      {"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}};
  int64_t unit = 1;
  for (const auto& [suffix, bytes] : kUnits) {
    if (!text.ends_with(suffix)) continue;
    unit = bytes;
    text.remove_suffix(suffix.size());
    while (text.ends_with(' ')) text.remove_suffix(1);
  }
  if (unit > 1 && text.contains('.')) {
    double number = 0;
    const auto [end, error] =
        std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
    const double bytes = number * static_cast<double>(unit);
    if (error != std::errc() || end != text.data() + text.size() || bytes < 0 || bytes > 0x1p62)
      return std::nullopt;
    return static_cast<int64_t>(bytes);
  }
  const std::optional<int64_t> count = TakeCount(text);
  if (!count || !text.empty() || *count > INT64_MAX / unit) return std::nullopt;
  return *count * unit;
}

}  // namespace gyre
