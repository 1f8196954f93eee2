// The routes, parameters and headers of the API. openapi.yaml describes them.
#include "client/http/request.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <algorithm>
#include <charconv>
#include <span>
#include <utility>
#include <vector>

#include "client/gateway/strings.h"
#include "client/notation/notation.h"
#include "proto/support/numbers/number_input.h"
#include "ring/rules.h"

namespace gyre::http {
namespace {

using gateway::Join;
using gateway::Piece;
using gateway::Quoted;
using Parameters = std::vector<std::pair<std::string, std::string>>;

constexpr std::string_view kRoot = "/v1/kv/";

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
constexpr unsigned kList = BitOf(Operation::kList);

// A query parameter or a header.
struct Field {
  std::string_view name;
  unsigned operations;     // that take it
  std::string_view takes;  // for the error
  bool (*set)(const std::string& text, KeyCall& call);
};

bool SetReplicas(const std::string& text, KeyCall& call) {
  return (call.replicas = notation::ParseReplicas(text)).has_value();
}

// Only a strong tag of one version, as the gateway has sent it.
std::optional<uint64_t> VersionOfTag(std::string_view tag) {
  if (tag.size() < 3 || !tag.starts_with('"') || !tag.ends_with('"') || tag[1] == '0') return std::nullopt;
  return NumberOf<uint64_t>(tag.substr(1, tag.size() - 2));
}

constexpr std::string_view kReplicaCount = "one, quorum, all or a number";
constexpr std::string_view kInteger = "a signed 64-bit integer";

constexpr Field kParameters[] = {
    {"key", kGet | kPut | kDelete | kAdd, "a key, unless the path has one",
     [](const std::string& text, KeyCall& call) { return std::exchange(call.key, text).empty(); }},
    {"format", kGet, "raw or json",
     [](const std::string& text, KeyCall& call) { return (call.as_json = text == "json") || text == "raw"; }},
    {"ttl", kPut | kAdd, "a duration such as 30s, 5m, 1h or 7d",
     [](const std::string& text, KeyCall& call) { return (call.ttl = ParseDuration(text)).has_value(); }},
    {"keep_expiry", kPut, "true or false",
     [](const std::string& text, KeyCall& call) {
       return (call.keep_expiry = text == "true") || text == "false";
     }},
    {"r", kGet | kList, kReplicaCount, SetReplicas},
    {"w", kPut | kDelete, kReplicaCount, SetReplicas},
    {"add", kAdd, "a signed 64-bit integer, without a plus sign",
     [](const std::string& text, KeyCall& call) {
       const std::optional<int64_t> delta = NumberOf<int64_t>(text);
       call.delta = delta.value_or(0);
       return delta.has_value();
     }},
    {"lowest", kAdd, kInteger,
     [](const std::string& text, KeyCall& call) {
       return (call.lowest = NumberOf<int64_t>(text)).has_value();
     }},
    {"highest", kAdd, kInteger,
     [](const std::string& text, KeyCall& call) {
       return (call.highest = NumberOf<int64_t>(text)).has_value();
     }},
    {"prefix", kList, "the beginning of keys",
     [](const std::string& text, KeyCall& call) {
       return (call.prefix = text).size() <= rules::kKeyBytesMax;
     }},
    {"cursor", kList, "the cursor of the previous page",
     [](const std::string& text, KeyCall& call) { return absl::WebSafeBase64Unescape(text, &call.cursor); }},
    {"limit", kList, "a number from 1 to 1000",
     [](const std::string& text, KeyCall& call) {
       call.limit = NumberOf<uint32_t>(text).value_or(0);
       return call.limit >= 1 && call.limit <= rules::kPageRowsMax;
     }},
    {"keys_only", kList, "true or false",
     [](const std::string& text, KeyCall& call) {
       return (call.keys_only = text == "true") || text == "false";
     }},
    {"timeout", kGet | kPut | kDelete | kAdd | kList, "a duration from 1ms to 1m, such as 300ms or 5s",
     [](const std::string& text, KeyCall& call) {
       call.timeout = ParseDuration(text);
       return call.timeout && call.timeout->count() > 0 && *call.timeout <= kTimeoutMax;
     }}};

constexpr Field kHeaders[] = {
    {"gyre-context", kGet | kPut | kDelete, "the context of an earlier response for this key",
     [](const std::string& text, KeyCall& call) {
       call.context = notation::FromBase64(text);
       return call.context && !call.context->empty();
     }},
    {"if-match", kGet | kPut | kDelete, "one ETag of this key, with its quotes",
     [](const std::string& text, KeyCall& call) { return (call.if_match = VersionOfTag(text)).has_value(); }},
    {"if-none-match", kGet | kPut, "* or, in a GET, one ETag of this key",
     [](const std::string& text, KeyCall& call) {
       call.if_absent = text == "*";
       if (call.operation == Operation::kGet) call.if_none_match = VersionOfTag(text);
       return call.if_absent || call.if_none_match;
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
  for (const auto& [name, text] : request.headers) {
    if ((name == "content-encoding" && text != "identity") || name == "content-range")
      return Invalid("the header ", name, " is not supported; send the whole value, as it is to be stored");
    // A read may ignore a date, and then just returns the value.
    const bool is_condition = name.starts_with("if-") && (call.is_write() || name.ends_with("-match"));
    if (!is_condition && !name.starts_with("gyre-")) continue;
    if (std::ranges::count(request.headers, name, &Parameters::value_type::first) > 1)
      return Invalid("the header ", name, " is given twice");
    if (absl::Status status = Set(kHeaders, "header", name, text, call); !status.ok()) return status;
  }
  if (call.is_write() &&
      int{call.context.has_value()} + int{call.if_match.has_value()} + int{call.if_absent} > 1)
    return Invalid("a write takes only one of Gyre-Context, If-Match and If-None-Match");
  return absl::OkStatus();
}

absl::StatusOr<Operation> OperationOf(const std::string& method, bool names_key) {
  if (method == "GET" || method == "HEAD") return names_key ? Operation::kGet : Operation::kList;
  if (method == "PUT") return Operation::kPut;
  if (method == "DELETE") return Operation::kDelete;
  if (method == "POST") return Operation::kAdd;
  return absl::UnimplementedError(
      Join("the method ", Quoted(method), " is unknown; use GET, HEAD, PUT, DELETE or POST"));
}

}  // namespace

absl::StatusOr<KeyCall> ParseCall(const HttpRequest& request) {
  std::string_view query = request.target;
  std::string_view path = TakeUntil('?', query);
  if (!path.starts_with(kRoot))
    return Invalid("there is nothing at ", Quoted(path), "; keys are at /v1/kv/KEYSPACE/KEY");
  path.remove_prefix(kRoot.size());
  const bool has_slash = path.find('/') != std::string_view::npos;
  absl::StatusOr<std::string> keyspace = Unescaped(TakeUntil('/', path), /*in_query=*/false);
  absl::StatusOr<std::string> key = Unescaped(path, /*in_query=*/false);
  const absl::StatusOr<Parameters> parameters = ParametersOf(query);
  for (const absl::Status& status : {keyspace.status(), key.status(), parameters.status()}) {
    if (!status.ok()) return status;
  }
  if (absl::Status status = rules::CheckKeyspace(*keyspace, {}, /*ttl_ms=*/0); !status.ok()) return status;

  const auto has = [&](std::string_view name) {
    return std::ranges::count(*parameters, name, &Parameters::value_type::first) > 0;
  };
  // With an empty variable, KEYSPACE/$key must not become a listing.
  const absl::StatusOr<Operation> operation = OperationOf(request.method, has_slash || has("key"));
  if (!operation.ok()) return operation.status();
  KeyCall call = {.operation = *operation, .keyspace = *std::move(keyspace), .key = *std::move(key)};
  if (call.operation == Operation::kAdd && !has("add"))
    return Invalid("POST adds to a counter, and needs ?add=NUMBER in the URL; to store a value, use PUT");
  for (const auto& [name, text] : *parameters) {
    if (absl::Status status = Set(kParameters, "parameter", name, text, call); !status.ok()) return status;
  }
  if (absl::Status status = SetHeaders(request, call); !status.ok()) return status;
  if (call.operation != Operation::kPut && !request.body.empty())
    return Invalid("only PUT takes a body; parameters belong in the URL");
  if (call.operation == Operation::kList) return call;
  if (call.key.empty()) return Invalid("the URL names no key; keys are at /v1/kv/KEYSPACE/KEY");
  if (absl::Status status = rules::CheckKey(call.key); !status.ok()) return status;
  return call;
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
