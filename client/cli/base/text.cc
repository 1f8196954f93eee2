// Parsing and escaping of small texts.
#include "client/cli/base/text.h"

#include <absl/strings/str_split.h>
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

namespace gyre::cli {

std::vector<std::string> SplitList(std::string_view text) {
  return absl::StrSplit(std::string(text), ',', absl::SkipEmpty());
}

std::optional<uint64_t> FromHex(std::string_view text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  if (text.size() != 16 || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::string Escaped(std::string_view text, bool keeps_layout) {
  std::string shown;
  while (!text.empty()) {
    const size_t bytes = Utf8SequenceBytes(text);
    const auto lead = static_cast<uint8_t>(text.front());
    const auto last = static_cast<uint8_t>(text[std::max<size_t>(bytes, 1) - 1]);
    const bool is_layout = lead == '\n' || lead == '\t' || text.starts_with("\r\n");
    if (bytes == 0 || (lead < ' ' && !(keeps_layout && is_layout))) {
      shown += "\\x" + ToHex(lead).substr(14);
    } else if (lead == 0x7f || (lead == 0xc2 && last < 0xa0)) {
      shown += "\\u" + ToHex(last).substr(12);  // JSON does not escape these by itself, and stays valid so
    } else {
      shown += text.substr(0, bytes);
    }
    text.remove_prefix(std::max<size_t>(bytes, 1));
  }
  return shown;
}

std::string ShownKey(const std::string& key) {
  return IsUtf8(key) ? Escaped(key, /*keeps_layout=*/false) : "base64:" + ToBase64(key);
}

}  // namespace gyre::cli
