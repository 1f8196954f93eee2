// Parsing of small texts, and base64.
#include "client/cli/base/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

namespace gyre::cli {
namespace {

constexpr std::string_view kBase64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

}  // namespace

std::optional<Replicas> ParseReplicas(std::string_view text) {
  if (text == "one") return Replicas::One();
  if (text == "quorum") return Replicas::Quorum();
  if (text == "all") return Replicas::All();
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return Replicas::Count(count);
}

std::string ToText(const Replicas& replicas) {
  switch (replicas.kind()) {
    case Replicas::Kind::kOne:
      return "one";
    case Replicas::Kind::kQuorum:
      return "quorum";
    case Replicas::Kind::kAll:
      return "all";
    case Replicas::Kind::kCount:
      break;
  }
  return std::to_string(replicas.count());
}

std::optional<std::chrono::milliseconds> ParseDuration(std::string_view text) {
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc() || count < 0) return std::nullopt;
  const std::string_view unit = text.substr(static_cast<size_t>(end - text.data()));
  int64_t scale = 0;
  if (unit == "ms") scale = 1;
  if (unit == "s") scale = 1000;
  if (unit == "m") scale = 60 * 1000;
  if (unit == "h") scale = 3600 * 1000;
  if (unit == "d") scale = 24 * 3600 * 1000;
  if (scale == 0 || count > std::numeric_limits<int64_t>::max() / scale) return std::nullopt;
  return std::chrono::milliseconds(count * scale);
}

std::vector<std::string> SplitList(std::string_view text) {
  return absl::StrSplit(std::string(text), ',', absl::SkipEmpty());
}

std::string ToBase64(std::string_view bytes) { return absl::Base64Escape({bytes.data(), bytes.size()}); }

std::optional<std::string> FromBase64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  size_t padding = 0;
  while (padding < 2 && padding < text.size() && text[text.size() - 1 - padding] == '=') ++padding;
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3);
  for (size_t i = 0; i < text.size(); i += 4) {
    uint32_t word = 0;
    for (size_t j = i; j < i + 4; ++j) {
      const size_t digit = j < text.size() - padding ? kBase64.find(text[j]) : 0;
      if (digit == std::string_view::npos) return std::nullopt;
      word = word << 6 | static_cast<uint32_t>(digit);
    }
    for (const int shift : {16, 8, 0}) bytes += static_cast<char>(word >> shift);
  }
  bytes.resize(bytes.size() - padding);
  return bytes;
}

std::optional<uint64_t> FromHex(std::string_view text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  if (text.size() != 16 || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

void AddBytes(nlohmann::ordered_json& object, const std::string& name, const std::string& bytes) {
  if (IsUtf8(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_base64"] = ToBase64(bytes);
  }
}

void AddKeyState(nlohmann::ordered_json& object, const std::string& key, const GetResult& state) {
  AddBytes(object, "key", key);
  object["context"] = ToBase64(state.context);
  object["found"] = state.found();
  if (state.version() != 0) object["version"] = state.version();
  object["values"] = nlohmann::ordered_json::array();
  for (const Value& value : state.values) {
    nlohmann::ordered_json& json = object["values"].emplace_back();
    AddBytes(json, "value", value.bytes);
    json["dot"] = value.dot;
    json["expires_at"] = nullptr;
    if (value.expires_at_ms != 0) json["expires_at"] = value.expires_at_ms;
  }
}

nlohmann::ordered_json RowJson(const std::string& key, const std::vector<RowValue>& values) {
  nlohmann::ordered_json json;
  AddBytes(json, "key", key);
  for (const RowValue& value : values) {
    nlohmann::ordered_json& to = values.size() == 1 ? json : json["values"].emplace_back();
    AddBytes(to, "value", value.bytes);
    if (value.expires_at_ms) to["expires_at"] = *value.expires_at_ms;
  }
  return json;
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

std::string AsShellWord(const std::string& text) {
  const bool plain = !text.empty() && std::ranges::all_of(text, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("-_.,:/").find(c) != std::string_view::npos;
  });
  return plain ? text : "'" + absl::StrReplaceAll(text, {{"'", "'\\''"}}) + "'";
}

}  // namespace gyre::cli
