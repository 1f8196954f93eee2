// The routes, parameters and headers of the API. openapi.yaml describes them.
#include "client/gateways/http/request.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <algorithm>
#include <charconv>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "client/common/notation/notation.h"
#include "client/gateways/base/strings.h"
#include "proto/support/numbers/number_input.h"
#include "ring/rules.h"

namespace gyre::http {
namespace {

using gateway::Join;
using gateway::Piece;
using gateway::Quoted;
using Parameters = std::vector<std::pair<std::string, std::string>>;

template <typename... Parts>
absl::Status Invalid(const Parts&... parts) {
  return absl::InvalidArgumentError(Join(parts...));
}

// Removes the text up to the first `separator` from `rest`, and returns it without the separator.
std::string_view TakeUntil(char separator, std::string_view& rest) {
  const std::string_view taken = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), taken.size() + 1));
  return taken;
}

template <typename Number>
std::optional<Number> NumberOf(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// A plus sign is a space only in a query, where the URL libraries of Python and Node write it so.
absl::StatusOr<std::string> Unescaped(std::string_view text, bool in_query) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += in_query && text[i] == '+' ? ' ' : text[i];
      continue;
    }
    const std::optional<uint8_t> byte =
        i + 2 < text.size() ? NumberOf<uint8_t>(text.substr(i + 1, 2), 16) : std::nullopt;
    if (!byte) return Invalid("the URL has a % without two hexadecimal digits; write a percent sign as %25");
    bytes += static_cast<char>(*byte);
    i += 2;
  }
  return bytes;
}

absl::StatusOr<Parameters> ParametersOf(std::string_view query) {
  constexpr size_t kParametersMax = 16;
  Parameters parameters;
  while (!query.empty()) {
    std::string_view pair = TakeUntil('&', query);
    if (pair.empty()) continue;
    absl::StatusOr<std::string> name = Unescaped(TakeUntil('=', pair), /*in_query=*/true);
    absl::StatusOr<std::string> value = Unescaped(pair, /*in_query=*/true);
    if (!name.ok() || !value.ok()) return name.ok() ? value.status() : name.status();
    if (std::ranges::count(parameters, *name, &Parameters::value_type::first) > 0)
      return Invalid("the parameter ", Quoted(*name), " is given twice");
    if (parameters.size() == kParametersMax) return Invalid("the URL has too many parameters");
    parameters.emplace_back(*std::move(name), *std::move(value));
  }
  return parameters;
}

constexpr unsigned BitOf(Operation operation) { return 1U << static_cast<unsigned>(operation); }
constexpr unsigned kGet = BitOf(Operation::kGet);
constexpr unsigned kPut = BitOf(Operation::kPut);
constexpr unsigned kDelete = BitOf(Operation::kDelete);
constexpr unsigned kAdd = BitOf(Operation::kAdd);
constexpr unsigned kTouch = BitOf(Operation::kTouch);
constexpr unsigned kList = BitOf(Operation::kList);
constexpr unsigned kBatch = BitOf(Operation::kBatch);
constexpr unsigned kWatch = BitOf(Operation::kWatch);
constexpr unsigned kOfOneKey = kGet | kPut | kDelete | kAdd | kTouch;

// A query parameter, a header, or a field in a batch.
struct Field {
  std::string_view name;
  unsigned operations;     // that take it
  std::string_view takes;  // for the error
  bool (*set)(const std::string& text, KeyCall& call);
};

template <auto member>
constexpr Field Flag(std::string_view name, unsigned operations) {
  return {name, operations, "true or false", [](const std::string& text, KeyCall& call) {
            return (call.*member = text == "true") || text == "false";
          }};
}

template <auto member>
constexpr Field ReplicaCount(std::string_view name, unsigned operations) {
  return {name, operations, "one, quorum, all or a number", [](const std::string& text, KeyCall& call) {
            return (call.*member = notation::ParseReplicas(text)).has_value();
          }};
}

template <auto member>
constexpr Field Bound(std::string_view name) {
  return {name, kAdd, "a signed 64-bit integer", [](const std::string& text, KeyCall& call) {
            return (call.*member = NumberOf<int64_t>(text)).has_value();
          }};
}

template <auto member>
constexpr Field PartOfKey(std::string_view name, unsigned operations) {
  return {name, operations, "a key, or the beginning of one", [](const std::string& text, KeyCall& call) {
            return (call.*member = text).size() <= rules::kKeyBytesMax;
          }};
}

bool SetContext(const std::string& text, KeyCall& call) {
  call.context = notation::FromBase64(text);
  return call.context && !call.context->empty();
}

// A UUID of version 7 begins with the time in milliseconds (RFC 9562). The IETF's draft puts it in quotes.
bool SetIdempotencyKey(const std::string& text, KeyCall& call) {
  const bool is_quoted = text.size() >= 2 && text.starts_with('"') && text.ends_with('"');
  std::string digits = is_quoted ? text.substr(1, text.size() - 2) : text;
  std::erase(digits, '-');
  if (digits.size() != 32 || !std::ranges::all_of(digits, absl::ascii_isxdigit) || digits[12] != '7')
    return false;
  call.write_id = absl::HexStringToBytes(digits);
  call.first_sent_at_ms = NumberOf<uint64_t>(digits.substr(0, 12), 16).value_or(0);
  return call.first_sent_at_ms != 0;
}

constexpr std::string_view kAContext = "the context of an earlier response for this key";
constexpr std::string_view kTags = "ETags of this key, each with its quotes, or *";
constexpr Field kTtl = {
    "ttl", kPut | kAdd | kTouch, "a duration such as 30s, 5m, 1h or 7d",
    [](const std::string& text, KeyCall& call) { return (call.ttl = ParseDuration(text)).has_value(); }};
constexpr Field kKeepExpiry = Flag<&KeyCall::keep_expiry>("keep_expiry", kPut);

constexpr Field kParameters[] = {
    {"key", kOfOneKey | kWatch, "a key, unless the path has one",
     [](const std::string& text, KeyCall& call) { return std::exchange(call.key, text).empty(); }},
    {"format", kGet | kTouch, "raw or json",
     [](const std::string& text, KeyCall& call) { return (call.as_json = text == "json") || text == "raw"; }},
    kTtl,
    kKeepExpiry,
    ReplicaCount<&KeyCall::r>("r", kGet | kList | kBatch),
    ReplicaCount<&KeyCall::w>("w", kPut | kDelete | kBatch),
    Flag<&KeyCall::strict>("strict", kGet | kPut | kDelete | kBatch),
    {"add", kAdd, "a signed 64-bit integer, without a plus sign",
     [](const std::string& text, KeyCall& call) {
       const std::optional<int64_t> delta = NumberOf<int64_t>(text);
       call.delta = delta.value_or(0);
       return delta.has_value();
     }},
    Bound<&KeyCall::lowest>("lowest"),
    Bound<&KeyCall::highest>("highest"),
    PartOfKey<&KeyCall::prefix>("prefix", kList | kWatch),
    PartOfKey<&KeyCall::from>("from", kList),
    PartOfKey<&KeyCall::to>("to", kList),
    Flag<&KeyCall::reverse>("reverse", kList),
    {"cursor", kList, "the cursor of the previous page",
     [](const std::string& text, KeyCall& call) { return absl::WebSafeBase64Unescape(text, &call.cursor); }},
    {"limit", kList, "a number from 1 to 1000",
     [](const std::string& text, KeyCall& call) {
       call.limit = NumberOf<uint32_t>(text).value_or(0);
       return call.limit >= 1 && call.limit <= rules::kPageRowsMax;
     }},
    Flag<&KeyCall::keys_only>("keys_only", kList),
    Flag<&KeyCall::from_now>("from_now", kWatch),
    {"timeout", kOfOneKey | kList | kBatch, "a duration from 1ms to 1m, such as 300ms or 5s",
     [](const std::string& text, KeyCall& call) {
       call.timeout = ParseDuration(text);
       return call.timeout && call.timeout->count() > 0 && *call.timeout <= kTimeoutMax;
     }}};

constexpr Field kHeaders[] = {
    {"gyre-context", kGet | kPut | kDelete, kAContext, SetContext},
    {"if-match", kGet | kPut | kDelete, kTags,
     [](const std::string& text, KeyCall& call) {
       return (call.preconditions.if_match = TagList::Parse(text, /*takes_weak=*/false)).has_value();
     }},
    {"if-none-match", kGet | kPut | kDelete, kTags,
     [](const std::string& text, KeyCall& call) {
       return (call.preconditions.if_none_match = TagList::Parse(text, /*takes_weak=*/true)).has_value();
     }},
    {"idempotency-key", kAdd, "a UUID of version 7, made just before the first attempt", SetIdempotencyKey}};

constexpr Field kBatchFields[] = {
    kTtl,
    kKeepExpiry,
    {"context", kGet | kPut | kDelete, kAContext, SetContext},
    {"if_version", kPut | kDelete, "the key's version, or 0 if it must have no value",
     [](const std::string& text, KeyCall& call) {
       const std::optional<uint64_t> version = NumberOf<uint64_t>(text);
       if (version == 0U) call.preconditions.if_none_match = TagList{.is_any = true};
       if (version > 0U) call.preconditions.if_match = TagList{.versions = {*version}};
       return version.has_value();
     }}};

absl::Status Set(std::span<const Field> fields, std::string_view kind, const std::string& name,
                 const std::string& text, KeyCall& call) {
  const auto is_taken = [&](const Field& field) { return (field.operations & BitOf(call.operation)) != 0; };
  const auto field = std::ranges::find(fields, name, &Field::name);
  if (field != fields.end() && is_taken(*field)) {
    if (field->set(text, call)) return absl::OkStatus();
    return Invalid("the ", kind, " ", name, " takes ", field->takes, ", and not ", Quoted(text));
  }
  std::string known;
  for (const Field& each : fields) {
    if (is_taken(each)) known += Join(known.empty() ? "; it takes " : ", ", each.name);
  }
  return Invalid("this request takes no ", kind, " ", Quoted(name), known);
}

absl::Status SetHeaders(const HttpRequest& request, KeyCall& call) {
  std::map<std::string, std::string> taken;
  for (const auto& [name, text] : request.headers) {
    if ((name == "content-encoding" && text != "identity") || name == "content-range")
      return Invalid("the header ", name, " is not supported; send the whole value, as it is to be stored");
    // A read may ignore a date, and then just returns the value.
    const bool is_condition = name.starts_with("if-") && (!call.is_read() || name.ends_with("-match"));
    // Some libraries send an Idempotency-Key with every request, and only an add needs one.
    const bool is_key_of_add = name == "idempotency-key" && call.operation == Operation::kAdd;
    if (!is_condition && !is_key_of_add && !name.starts_with("gyre-")) continue;
    const auto [entry, is_first] = taken.try_emplace(name, text);
    if (!is_first && !is_condition) return Invalid("the header ", name, " is given twice");
    if (!is_first) entry->second += "," + text;
  }
  for (const auto& [name, text] : taken) {
    if (absl::Status status = Set(kHeaders, "header", name, text, call); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<Operation> OperationOf(const std::string& method, std::string_view route, bool names_keyspace,
                                      bool names_key) {
  const bool is_get = method == "GET" || method == "HEAD";
  const auto only = [&](std::string_view taken, Operation operation) -> absl::StatusOr<Operation> {
    if (method == taken) return operation;
    return absl::UnimplementedError(Join("/v1/", route, " takes only the method ", taken));
  };
  if (route == "touch") return only("POST", Operation::kTouch);
  if (route == "batch") return only("POST", Operation::kBatch);
  if (route == "watch") return only("GET", Operation::kWatch);
  if (is_get && !names_keyspace) return Operation::kKeyspaces;
  if (is_get) return names_key ? Operation::kGet : Operation::kList;
  if (method == "PUT") return Operation::kPut;
  if (method == "DELETE") return Operation::kDelete;
  if (method == "POST") return Operation::kAdd;
  return absl::UnimplementedError(
      Join("the method ", Quoted(method), " is unknown; use GET, HEAD, PUT, DELETE or POST"));
}

}  // namespace

absl::StatusOr<KeyCall> ParseCall(const HttpRequest& request) {
  std::string_view query = request.target;
  const std::string_view whole_path = TakeUntil('?', query);
  std::string_view path = whole_path.starts_with("/v1/") ? whole_path.substr(4) : "";
  // With an empty variable, KEYSPACE/$key must not become a listing, nor /v1/kv/$keyspace the list of
  // keyspaces.
  const bool names_keyspace = path.contains('/');
  const std::string_view route = TakeUntil('/', path);
  if (route != "kv" && route != "touch" && route != "batch" && route != "watch")
    return Invalid("there is nothing at ", Quoted(whole_path), "; keys are at /v1/kv/KEYSPACE/KEY");
  const bool has_slash = path.contains('/');
  absl::StatusOr<std::string> keyspace = Unescaped(TakeUntil('/', path), /*in_query=*/false);
  absl::StatusOr<std::string> key = Unescaped(path, /*in_query=*/false);
  const absl::StatusOr<Parameters> parameters = ParametersOf(query);
  for (const absl::Status& status : {keyspace.status(), key.status(), parameters.status()}) {
    if (!status.ok()) return status;
  }

  const auto has = [&](std::string_view name) {
    return std::ranges::count(*parameters, name, &Parameters::value_type::first) > 0;
  };
  const bool names_key = has_slash || has("key");
  const absl::StatusOr<Operation> operation = OperationOf(request.method, route, names_keyspace, names_key);
  if (!operation.ok()) return operation.status();
  KeyCall call = {.operation = *operation, .keyspace = *std::move(keyspace), .key = *std::move(key)};
  if (call.operation == Operation::kAdd && !has("add"))
    return Invalid("POST adds to a counter, and needs ?add=NUMBER in the URL; to store a value, use PUT");
  for (const auto& [name, text] : *parameters) {
    if (absl::Status status = Set(kParameters, "parameter", name, text, call); !status.ok()) return status;
  }
  if (absl::Status status = SetHeaders(request, call); !status.ok()) return status;
  if (call.operation != Operation::kPut && call.operation != Operation::kBatch && !request.body.empty())
    return Invalid("only PUT and batches take a body; parameters belong in the URL");
  if (call.operation == Operation::kBatch && names_key)
    return Invalid("a batch names its keys in its body, and not in the URL");
  if (call.key.empty() && (names_key || (BitOf(call.operation) & kOfOneKey) != 0))
    return Invalid("the URL names no key; keys are at /v1/", route, "/KEYSPACE/KEY");
  if (call.operation == Operation::kKeyspaces) return call;
  absl::Status status = rules::CheckKeyspace(call.keyspace, {}, /*ttl_ms=*/0);
  status.Update(CheckCall(call));
  if (!status.ok()) return status;
  return call;
}

absl::Status SetBatchField(const std::string& name, const std::string& text, KeyCall& call) {
  return Set(kBatchFields, "field", name, text, call);
}

absl::Status CheckCall(const KeyCall& call) {
  if (call.is_write() && call.context && !call.preconditions.empty())
    return Invalid("a write takes either a context or a condition on the version, and not both");
  if (call.operation == Operation::kTouch && !call.ttl)
    return Invalid("a touch needs ?ttl=DURATION in the URL, such as 30m");
  return call.key.empty() ? absl::OkStatus() : rules::CheckKey(call.key);
}

void ToOriginForm(HttpRequest& request) {
  constexpr std::string_view kScheme = "http://";
  if (!absl::StartsWithIgnoreCase(request.target, Piece(kScheme))) return;
  const size_t end = std::min(request.target.find_first_of("/?", kScheme.size()), request.target.size());
  std::erase_if(request.headers, [](const auto& header) { return header.first == "host"; });
  request.headers.emplace_back("host", request.target.substr(kScheme.size(), end - kScheme.size()));
  request.target.erase(0, end);
  if (!request.target.starts_with('/')) request.target.insert(0, 1, '/');
}

absl::Status CheckNotFromWebPage(const HttpRequest& request, bool over_tcp) {
  for (const auto& [name, text] : request.headers) {
    // "none" means that the user has typed the URL.
    if (name == "origin" || (name == "sec-fetch-site" && text != "none"))
      return absl::PermissionDeniedError(
          "web pages may not call this gateway; call it from your server's code");
    if (name != "host" || !over_tcp) continue;
    // A page can make its own name resolve to 127.0.0.1. Its requests then still carry that name.
    const size_t end = text.starts_with('[') ? text.find(']') + 1 : text.find(':');
    const std::string host = absl::AsciiStrToLower(text.substr(0, end));
    const bool is_loopback =
        host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos;
    if (!is_loopback && host != "localhost" && host != "[::1]") {
      return absl::PermissionDeniedError(
          Join("the Host header names ", Quoted(host),
               ", as that of a web page might; use localhost or 127.0.0.1 in the URL"));
    }
  }
  return absl::OkStatus();
}

std::string CursorText(std::string_view cursor) { return absl::WebSafeBase64Escape(Piece(cursor)); }

}  // namespace gyre::http
