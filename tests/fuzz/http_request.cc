// The bytes of a request to gyre-http, from the HTTP parser to the calls or their refusal.
#include <absl/strings/str_cat.h>
#include <cassert>
#include <nlohmann/json.hpp>

#include "client/gateways/base/request_parser.h"
#include "client/gateways/http/batch_parser.h"
#include "client/gateways/http/response.h"
#include "ring/rules.h"

namespace gyre::http {
namespace {

void CheckRefusal(const absl::Status& why) {
  const HttpResponse response = Refusal(400, why);
  assert(nlohmann::json::accept(response.body.start()));
}

void CheckParsed(const KeyCall& call) {
  if (call.operation == Operation::kKeyspaces) return;
  assert(rules::CheckKeyspace(call.keyspace, {}, /*ttl_ms=*/0).ok());
  assert(!call.timeout || (call.timeout->count() > 0 && *call.timeout <= kTimeoutMax));
  assert(call.limit >= 1 && call.limit <= rules::kPageRowsMax);
  const uint64_t guess = call.preconditions.FirstGuess();
  assert(call.preconditions.Hold(guess) || guess == Preconditions::kNoVersion);
  assert(call.write_id.size() == (call.first_sent_at_ms == 0 ? 0 : 16));
  assert(call.operation == Operation::kWatch || call.key.empty() == (call.operation >= Operation::kList));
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
  ToOriginForm(parser.request);
  const absl::Status guard = CheckNotFromWebPage(parser.request, /*over_tcp=*/true);
  if (!guard.ok()) CheckRefusal(guard);
  const absl::StatusOr<KeyCall> call = ParseCall(parser.request);
  call.ok() ? CheckParsed(*call) : CheckRefusal(call.status());
  if (!call.ok() || call->operation != Operation::kBatch) return;
  // Mutations would rarely keep Content-Length right, so what follows the request counts as its body, too.
  const absl::StatusOr<std::vector<BatchCall>> calls =
      ParseBatch(*call, parser.request.body + std::string(input));
  if (!calls.ok()) return CheckRefusal(calls.status());
  assert(calls->size() <= kBatchCallsMax);
  for (const BatchCall& each : *calls) CheckParsed(each.call);
}

}  // namespace
}  // namespace gyre::http

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  gyre::http::Try({reinterpret_cast<const char*>(data), size});
  return 0;
}
