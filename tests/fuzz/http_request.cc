// The bytes of a request to gyre-http, from the HTTP parser to the call or its refusal.
#include <absl/strings/str_cat.h>
#include <cassert>
#include <nlohmann/json.hpp>

#include "client/gateway/request_parser.h"
#include "client/http/response.h"
#include "ring/rules.h"

namespace gyre::http {
namespace {

void CheckRefusal(const absl::Status& why) {
  const HttpResponse response = Refusal(400, why);
  assert(nlohmann::json::accept(response.body.start()));
}

void CheckCall(const KeyCall& call) {
  assert(rules::CheckKeyspace(call.keyspace, {}, /*ttl_ms=*/0).ok());
  assert(!call.timeout || (call.timeout->count() > 0 && *call.timeout <= kTimeoutMax));
  assert(call.limit >= 1 && call.limit <= rules::kPageRowsMax);
  assert(call.if_match != 0U && call.if_none_match != 0U);
  assert(call.key.empty() == (call.operation == Operation::kList));
  if (call.key.empty()) return;
  std::string escaped;
  for (const char byte : call.key)
    absl::StrAppend(&escaped, "%", absl::Hex(static_cast<uint8_t>(byte), absl::kZeroPad2));
  for (const char* const separator : {"/", "?key="}) {
    const absl::StatusOr<KeyCall> again =
        ParseCall({.method = "GET", .target = absl::StrCat("/v1/kv/", call.keyspace, separator, escaped)});
    assert(again.ok() && again->key == call.key);
  }
}

void Try(std::string_view input) {
  gateway::RequestParser parser;
  boost::system::error_code error;
  while (!error && !input.empty() && !parser.is_done())
    input.remove_prefix(parser.put(boost::asio::buffer(input.data(), input.size()), error));
  if (error || !parser.is_done()) return;
  const absl::Status guard = CheckNotFromWebPage(parser.request, /*over_tcp=*/true);
  if (!guard.ok()) CheckRefusal(guard);
  const absl::StatusOr<KeyCall> call = ParseCall(parser.request);
  call.ok() ? CheckCall(*call) : CheckRefusal(call.status());
}

}  // namespace
}  // namespace gyre::http

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  gyre::http::Try({reinterpret_cast<const char*>(data), size});
  return 0;
}
