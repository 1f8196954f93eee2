// What gyre-http makes of a request, and what it refuses.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/gateways/http/batch_parser.h"
#include "client/gateways/http/json_line.h"
#include "client/gateways/http/request.h"

namespace gyre::http {
namespace {

using Headers = std::vector<std::pair<std::string, std::string>>;

KeyCall Parsed(const std::string& method, const std::string& path, Headers headers = {}) {
  return ParseCall({method, "/v1/kv/" + path, std::move(headers)}).value();
}

TEST(HttpCall, APlusIsASpaceOnlyInTheQuery) {
  EXPECT_EQ(Parsed("GET", "carts/a+b%2B/../%00%ff").key, std::string("a+b+/../\0\xff", 10));
  EXPECT_EQ(Parsed("GET", "carts?key=a+b%2B=%26").key, "a b+=&");
}

TEST(HttpCall, TheMethodAndTheKeyChooseTheOperation) {
  EXPECT_EQ(Parsed("HEAD", "carts/7").operation, Operation::kGet);
  EXPECT_EQ(Parsed("GET", "carts").operation, Operation::kList);
  EXPECT_EQ(Parsed("DELETE", "carts/7", {{"if-match", "\"12\""}}).preconditions.FirstGuess(), 12U);
  EXPECT_EQ(Parsed("PUT", "carts/7", {{"if-none-match", "*"}}).preconditions.FirstGuess(), 0U);
  EXPECT_EQ(Parsed("POST", "exact/stock?add=-9223372036854775808").delta, INT64_MIN);
  EXPECT_TRUE(absl::IsUnimplemented(ParseCall({"PATCH", "/v1/kv/carts/7"}).status()));
}

TEST(HttpCall, WhatIsNotUnderstoodIsRefused) {
  const struct {
    HttpRequest request;
    const char* advice;
  } cases[] = {
      {{"GET", "/v2/keys"}, "keys are at /v1/kv/KEYSPACE/KEY"},
      {{"GET", "/v1/kv/carts/"}, "names no key"},
      {{"GET", "/v1/kv/carts?key="}, "names no key"},
      {{"DELETE", "/v1/kv/carts"}, "names no key"},
      {{"GET", "/v1/kv/carts/100%"}, "%25"},
      {{"GET", "/v1/kv/carts/%+1"}, "%25"},
      {{"GET", "/v1/kv/carts/7?key=8"}, "unless the path has one"},
      {{"PUT", "/v1/kv/carts/7?if_absent=true"}, "it takes key, ttl, keep_expiry, w, strict, timeout"},
      {{"PUT", "/v1/kv/carts/7?ttl=60"}, "such as 30s"},
      {{"PUT", "/v1/kv/carts/7?ttl=1s&ttl=2s"}, "twice"},
      {{"PUT", "/v1/kv/carts/7?timeout=61s"}, "from 1ms to 1m"},
      {{"GET", "/v1/kv/carts?limit=0"}, "from 1 to 1000"},
      {{"POST", "/v1/kv/carts/7", {}, "milk"}, "use PUT"},
      {{"POST", "/v1/kv/exact/stock?add=1.5"}, "integer"},
      {{"DELETE", "/v1/kv/carts/7", {}, "milk"}, "only PUT and batches take a body"},
      {{"PUT", "/v1/kv/carts/7", {{"if-match", "12"}}}, "with its quotes"},
      {{"PUT", "/v1/kv/carts/7", {{"if-match", ""}}}, "with its quotes"},
      {{"PUT", "/v1/kv/carts/7", {{"if-match", "\"1"}}}, "with its quotes"},
      {{"PUT", "/v1/kv/carts/7", {{"gyre-context", "AAEC"}, {"gyre-context", "AAEC"}}}, "twice"},
      {{"PUT", "/v1/kv/carts/7", {{"if-none-match", "*"}, {"gyre-context", "AAEC"}}}, "not both"},
      {{"POST", "/v1/kv/exact/n?add=1", {{"idempotency-key", "8e03978e-40d5-43e8-bc93-6894a57f9324"}}},
       "version 7"},
      {{"POST", "/v1/touch/exact/7"}, "needs ?ttl="},
      {{"POST", "/v1/batch/carts/7"}, "in its body"},
      {{"GET", "/v1/watch/carts/"}, "names no key"},
      {{"PUT", "/v1/kv/carts/7", {{"if-unmodified-since", "now"}}}, "takes no header"},
      {{"PUT", "/v1/kv/carts/7", {{"gyre-context", ""}}}, "an earlier response"},
      {{"PUT", "/v1/kv/carts/7", {{"gyre-contxt", "AAEC"}}}, "it takes gyre-context"},
      {{"PUT", "/v1/kv/carts/7", {{"content-encoding", "gzip"}}}, "the whole value"},
  };
  for (const auto& each : cases) {
    const absl::Status status = ParseCall(each.request).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << each.request.target;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr(each.advice)) << each.request.target;
  }
}

TEST(HttpCall, RepeatedConditionsFormOneList) {
  const Preconditions conditions =
      Parsed("PUT", "exact/7", {{"if-match", R"("1", W/"2", "03")"}, {"if-match", R"("4")"}}).preconditions;
  EXPECT_THAT(conditions.if_match.value_or(TagList{}).versions, testing::ElementsAre(1, 4));
  EXPECT_FALSE(conditions.HoldOnlyForFirstGuess());
}

TEST(HttpCall, AnIdempotencyKeyCarriesItsTime) {
  const KeyCall call =
      Parsed("POST", "exact/n?add=1", {{"idempotency-key", "\"017F22E2-79B0-7CC3-98C4-DC0C0C07398F\""}});
  EXPECT_EQ(call.first_sent_at_ms, 0x017F22E279B0U);
  EXPECT_EQ(call.write_id.size(), 16U);
}

TEST(HttpBatch, OneWrongOperationRefusesAll) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "not valid JSON"},
      {R"({"op": "get"})", "a list of objects"},
      {R"([[]])", "a list of objects"},
      {R"([{"op": "get", "key": {}}])", "a list of objects"},
      {R"([{"op": "get", "key": "a"}, {"key": "b"}])", R"(operation 2 of the batch: its "op")"},
      {R"([{"op": "get", "key": ""}])", "key is empty"},
      {R"([{"op": "get", "key": "a", "key": "b"}])", "twice"},
      {R"([{"op": "put", "key": "a", "value": 5}])", "one string"},
      {R"([{"op": "put", "key": "a", "value_base64": "!"}])", "not base64"},
      {R"([{"op": "put", "key": "a", "value": "", "if_version": null}])", "null"},
      {R"([{"op": "put", "key": "a", "value": "", "if_absent": true}])",
       "it takes ttl, keep_expiry, context, if_version"},
      {R"([{"op": "get", "key": "a"}, {"op": "delete", "key_base64": "YQ=="}])", "any order"},
  };
  for (const auto& [body, advice] : cases)
    EXPECT_THAT(std::string(ParseBatch({}, body).status().message()), testing::HasSubstr(advice)) << body;
}

TEST(HttpJson, IsWhatTheLibraryWouldWrite) {
  const nlohmann::ordered_json json = {
      {"rows", {{{"value", std::string(5000, '"') + "\n\x01\u00e9"}, {"none", nullptr}}, 7}},
      {"empty", nlohmann::ordered_json::array()},
      {"message", "\xff"}};
  EXPECT_EQ(JsonLine(json),
            json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n");
}

TEST(HttpGuard, RefusesWhatAWebPageCanSend) {
  const auto passes = [](const char* name, const char* value, bool over_tcp = true) {
    return CheckNotFromWebPage({"GET", "/", {{name, value}}}, over_tcp).ok();
  };
  for (const char* host : {"localhost", "LOCALHOST:7480", "127.0.0.1:7480", "127.0.0.2", "[::1]:7480"})
    EXPECT_TRUE(passes("host", host)) << host;
  for (const char* host : {"shop.example", "127.0.0.1.shop.example", "localhost.shop.example:7480", "[", ""})
    EXPECT_FALSE(passes("host", host)) << host;
  EXPECT_TRUE(passes("host", "gyre", /*over_tcp=*/false));
  EXPECT_FALSE(passes("origin", "null"));
  EXPECT_FALSE(passes("sec-fetch-site", "same-site"));
  EXPECT_TRUE(passes("sec-fetch-site", "none"));
}

}  // namespace
}  // namespace gyre::http
