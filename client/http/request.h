// From an HTTP request to the call that it asks for. Pure functions.
//
// Whatever is not understood is refused. A misspelt condition that was ignored would overwrite a key.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/gateway/message.h"
#include "gyre/types.h"

namespace gyre::http {

using gateway::HttpRequest;
using gateway::HttpResponse;

inline constexpr std::chrono::milliseconds kTimeoutMax = std::chrono::minutes(1);

enum class Operation : uint8_t { kGet, kPut, kDelete, kAdd, kList };

// Only the fields that its operation takes are set. The value of a put stays in the request's body.
struct KeyCall {
  Operation operation = Operation::kGet;
  std::string keyspace = {};
  std::string key = {};  // Empty only for kList.
  std::optional<std::chrono::milliseconds> timeout = {};
  std::optional<Replicas> replicas = {};  // R or W
  std::optional<std::chrono::milliseconds> ttl = {};
  bool keep_expiry = false;
  std::optional<std::string> context = {};
  bool as_json = false;  // A get returns all siblings as JSON, instead of one value's bytes.

  // Conditions, which need a linearizable keyspace. A version is never 0.
  std::optional<uint64_t> if_match = {};
  std::optional<uint64_t> if_none_match = {};  // Only for a get.
  bool if_absent = false;                      // If-None-Match: *

  int64_t delta = 0;
  std::optional<int64_t> lowest = {};
  std::optional<int64_t> highest = {};

  std::string prefix = {};
  std::string cursor = {};
  uint32_t limit = 100;
  bool keys_only = false;

  bool has_condition() const { return if_match || if_none_match || if_absent; }
  bool is_write() const { return operation != Operation::kGet && operation != Operation::kList; }
};

// INVALID_ARGUMENT says what is wrong, and what to send instead. UNIMPLEMENTED: the method is unknown.
absl::StatusOr<KeyCall> ParseCall(const HttpRequest& request);

// Returns PERMISSION_DENIED if a web page may have sent the request. `over_tcp`: a browser could reach the
// listener, so the Host header must name this machine.
absl::Status CheckNotFromWebPage(const HttpRequest& request, bool over_tcp);

// A listing's cursor, in characters that need no escaping in a URL.
std::string CursorText(std::string_view cursor);

}  // namespace gyre::http
