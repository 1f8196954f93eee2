// Parsing of small texts, base64, and keys as JSON.
#include "client/common/notation/notation.h"

#include <absl/strings/escaping.h>
#include <charconv>

#include "proto/support/text/utf8.h"

namespace gyre::notation {
namespace {

using Json = nlohmann::ordered_json;

Json ReplicasJson(const std::optional<Replicas>& replicas) {
  if (!replicas) return "quorum";
  if (replicas->kind() == Replicas::Kind::kCount) return replicas->count();
  return ToText(*replicas);
}

}  // namespace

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

std::string WordOf(const WatchEvent& event) {
  switch (event.kind) {
    case WatchEvent::Kind::kReset:
      return "reset";
    case WatchEvent::Kind::kListed:
      return "listed";
    case WatchEvent::Kind::kStarted:
      return "started";
    case WatchEvent::Kind::kKey:
      break;
  }
  return event.state.found() ? "put" : "delete";
}

Json EventJson(const WatchEvent& event) {
  Json json = {{"event", WordOf(event)}};
  if (event.kind == WatchEvent::Kind::kKey) AddKeyState(json, event.key, event.state);
  return json;
}

Json KeyspaceJson(const KeyspaceInfo& keyspace) {
  Json json = {{"id", keyspace.id},
               {"name", keyspace.name},
               {"n", keyspace.n},
               {"r", ReplicasJson(keyspace.r)},
               {"w", ReplicasJson(keyspace.w)},
               {"conflict", keyspace.conflict},
               {"ttl_ms", keyspace.ttl_ms},
               {"strict", keyspace.strict}};
  if (!keyspace.partition_until.empty()) AddBytes(json, "partition_until", keyspace.partition_until);
  if (keyspace.partition_bytes != 0) json["partition_bytes"] = keyspace.partition_bytes;
  if (keyspace.copies.empty()) return json;
  for (const auto& [region, n] : keyspace.copies) json["copies"][region] = n;
  json["home"] = keyspace.copies.front().region;
  json["quorums"] = KindOfQuorums(keyspace);
  return json;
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
