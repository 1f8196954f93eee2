// Parsing of small texts, base64, and keys as JSON.
#include "client/notation/notation.h"

#include <absl/strings/escaping.h>
#include <charconv>
#include <limits>

#include "proto/support/input/utf8.h"

namespace gyre::notation {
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

}  // namespace gyre::notation
