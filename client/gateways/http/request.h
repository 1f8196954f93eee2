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

#include "client/gateways/base/message.h"
#include "client/gateways/http/preconditions.h"
#include "gyre/types.h"

namespace gyre::http {

using gateway::HttpRequest;
using gateway::HttpResponse;

inline constexpr std::chrono::milliseconds kTimeoutMax = std::chrono::minutes(1);

enum class Operation : uint8_t { kGet, kPut, kDelete, kAdd, kTouch, kList, kBatch, kWatch, kKeyspaces };

// Only the fields that its operation takes are set. The value of a put stays in the request's body.
struct KeyCall {
  Operation operation = Operation::kGet;
  std::string keyspace = {};
  std::string key = {};  // Empty if the operation is not about one key.
  std::optional<std::chrono::milliseconds> timeout = {};
  std::optional<Replicas> r = {};
  std::optional<Replicas> w = {};
  bool strict = false;
  std::optional<std::chrono::milliseconds> ttl = {};
  bool keep_expiry = false;
  std::optional<std::string> context = {};
  bool as_json = false;              // A get returns all siblings as JSON, instead of one value's bytes.
  Preconditions preconditions = {};  // Those of a write need a linearizable keyspace.

  int64_t delta = 0;
  std::optional<int64_t> lowest = {};
  std::optional<int64_t> highest = {};
  std::string write_id = {};  // These two come from the header Idempotency-Key.
  uint64_t first_sent_at_ms = 0;

  std::string prefix = {};
  std::string from = {};
  std::string to = {};
  bool reverse = false;
  std::string cursor = {};
  uint32_t limit = 100;
  bool keys_only = false;
  bool from_now = false;

  bool is_read() const { return !is_write() && operation != Operation::kBatch; }
  bool is_write() const { return operation >= Operation::kPut && operation <= Operation::kTouch; }
};

// INVALID_ARGUMENT says what is wrong, and what to send instead. UNIMPLEMENTED: the method is unknown.
absl::StatusOr<KeyCall> ParseCall(const HttpRequest& request);

// For the operations of a batch: sets a field of `call` from its text. Flags are "true" or "false".
absl::Status SetBatchField(const std::string& name, const std::string& text, KeyCall& call);
// Checks what no single field shows.
absl::Status CheckCall(const KeyCall& call);

// Turns a target in absolute form, as sent to a proxy, into a path and a Host header (RFC 9112, 3.2.2).
void ToOriginForm(HttpRequest& request);

// Returns PERMISSION_DENIED if a web page may have sent the request. `over_tcp`: a browser could reach the
// listener, so the Host header must name this machine.
absl::Status CheckNotFromWebPage(const HttpRequest& request, bool over_tcp);

// A listing's cursor, in characters that need no escaping in a URL.
std::string CursorText(std::string_view cursor);

}  // namespace gyre::http
