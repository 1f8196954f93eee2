// Parsing of small texts, base64, and keys as JSON.
#include "client/notation/notation.h"

#include <absl/strings/escaping.h>
#include <charconv>

#include "proto/support/text/utf8.h"

namespace gyre::notation {

std::optional<Replicas> ParseReplicas(std::string_view text) {
  if (text == "one") return Replicas::One();
  if (text == "quorum") return Replicas::Quorum();
  if (text == "all") return Replicas::All();
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return Replicas::Count(count);
}

std::string ToBase64(std::string_view bytes) { return absl::Base64Escape({bytes.data(), bytes.size()}); }

std::optional<std::string> FromBase64(std::string_view text) {
  std::string bytes;
  if (!absl::Base64Unescape({text.data(), text.size()}, &bytes)) return std::nullopt;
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
