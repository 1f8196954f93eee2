// How the command line and gyre-http write replica counts, bytes and keys. Pure functions.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gyre/admin.h"
#include "gyre/types.h"
#include "gyre/watch.h"

namespace gyre::notation {

// "one", "quorum", "all" or a number, also one that no keyspace can have: that is for the server to say.
std::optional<Replicas> ParseReplicas(std::string_view text);
std::string ToText(const Replicas& replicas);

std::string ToBase64(std::string_view bytes);
std::optional<std::string> FromBase64(std::string_view text);

// Adds `bytes` as NAME when they are valid UTF-8, else as NAME_base64.
void AddBytes(nlohmann::ordered_json& object, const std::string& name, const std::string& bytes);

// Adds what `gyre get -o json` says of a key.
void AddKeyState(nlohmann::ordered_json& object, const std::string& key, const GetResult& state);

// "put", "delete", "reset", "listed" or "started".
std::string WordOf(const WatchEvent& event);
nlohmann::ordered_json EventJson(const WatchEvent& event);

nlohmann::ordered_json KeyspaceJson(const KeyspaceInfo& keyspace);
inline std::string KindOfQuorums(const KeyspaceInfo& keyspace) {
  return keyspace.local_quorums ? "local" : "global";
}

struct RowValue {
  std::string bytes;
  std::optional<uint64_t> expires_at_ms = {};  // since 1970; 0: never; unset: as the keyspace says
};
// A line of `gyre export`: {"key","value","expires_at"}, siblings as "values":[{"value","expires_at"},...];
// no values: the key alone.
nlohmann::ordered_json RowJson(const std::string& key, const std::vector<RowValue>& values);

}  // namespace gyre::notation
