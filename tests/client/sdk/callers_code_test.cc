// What happens to a program's own code in resolvers and callbacks, and to the expiry of what it updates.
#include <gtest/gtest.h>
#include <stdexcept>

#include "gyre/client.h"
#include "tests/client/sdk/mock_connection.h"

namespace gyre {
namespace {

struct CallersCode : testing::Test {
  static AttemptResult Holds(std::vector<Value> values) {
    return {.reply = GetResult{std::move(values), "seen"}};
  }
  static std::string Throws(const std::vector<std::string>& /*values*/) { throw std::runtime_error("mine"); }
  const PutRequest& LastPut() { return std::get<PutRequest>(mock->sent.back().request); }

  std::shared_ptr<MockConnection> mock = std::make_shared<MockConnection>(3);
  Client client{mock, {}};
};

TEST_F(CallersCode, TheExceptionOfAResolverReachesTheCallerOfUpdate) {
  mock->script = {Holds({})};
  EXPECT_THROW(client.Update("k", Throws).IgnoreError(), std::runtime_error);
  EXPECT_EQ(mock->sent.size(), 1U);
}

TEST_F(CallersCode, ThatOfAnAsynchronousOneBecomesItsStatus) {
  mock->script = {Holds({})};
  absl::Status told;
  client.AsyncUpdate("k", Throws, {}, [&](const absl::Status& status) { told = status; });
  EXPECT_EQ(told, absl::InternalError("nothing was written, as the resolver threw: mine"));
}

TEST_F(CallersCode, ThatOfACallbackEndsTheProgram) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  mock->script = {Holds({})};
  const auto swallowed = [&] {
    try {
      client.AsyncGet("k", {}, [](const auto&) { Throws({}); });
    } catch (const std::runtime_error&) {
      ADD_FAILURE();
    }
  };
  EXPECT_DEATH(swallowed(), "mine");
}

TEST_F(CallersCode, AChainOfCallsThatAreAnsweredAtOnceDoesNotGrowTheStack) {
  mock->when_unscripted = Holds({});
  for (const auto& [timeout_ms, expected] :
       {std::pair(0, absl::StatusCode::kInvalidArgument), {1000, absl::StatusCode::kOk}}) {
    const GetOptions options = {.timeout = std::chrono::milliseconds(timeout_ms)};
    std::vector<absl::StatusCode> codes;
    int depth = 0;
    int deepest = 0;
    const Client::Callback<GetResult> next = [&](const absl::StatusOr<GetResult>& result) {
      codes.push_back(result.status().code());
      deepest = std::max(deepest, ++depth);
      if (codes.size() < 200) client.AsyncGet("k", options, next);
      --depth;
    };
    client.AsyncGet("k", options, next);
    EXPECT_EQ(codes, std::vector(200, expected));
    EXPECT_EQ(deepest, 16);
  }
}

TEST_F(CallersCode, TheResolverOfUpdateMayReadAnotherKey) {
  mock->script = {Holds({}), Holds({{"7"}}), {.reply = PutResult{}}};
  EXPECT_TRUE(client.Update("cart", [&](const auto&) { return client.Get("price")->values[0].bytes; }).ok());
  EXPECT_EQ(LastPut().value, "7");
}

TEST_F(CallersCode, ABlockingCallInACallbackIsRefusedAndSendsNothing) {
  mock->script = {Holds({})};
  std::vector<absl::StatusCode> codes;
  client.AsyncGet("k", {}, [&](const auto&) {
    for (const absl::Status& status :
         {client.Get("k").status(), client.Put("k", "v").status(), client.DeleteMany({"k"}),
          client.DeletePrefix("k").status(), client.Update("k", Throws)}) {
      codes.push_back(status.code());
    }
  });
  EXPECT_EQ(codes, std::vector(5, absl::StatusCode::kFailedPrecondition));
  EXPECT_EQ(mock->sent.size(), 1U);
}

TEST_F(CallersCode, UpdateKeepsTheLatestExpiryOfTheSiblings) {
  const auto expiry_after = [&](uint64_t one, uint64_t other) {
    mock->script = {Holds({{.expires_at_ms = one}, {.expires_at_ms = other}}), {.reply = PutResult{}}};
    EXPECT_TRUE(client.Update("k", [](const auto&) { return std::string("v"); }).ok());
    return LastPut().else_expires_at_ms;
  };
  EXPECT_EQ(expiry_after(900, 700), 900U);
  EXPECT_EQ(expiry_after(900, 0), 0U);
}

TEST_F(CallersCode, AResumedPutCarriesTheStampThatItIsGivenOrElseThatOfNow) {
  mock->CorrectStamp(5000);
  PutOptions resumed = {.write_id = "0123456789abcdef", .may_have_been_sent = true};
  for (const uint64_t first_sent_at_ms : {0, 1234}) {
    mock->script = {{.reply = PutResult{}}};
    resumed.first_sent_at_ms = first_sent_at_ms;
    ASSERT_TRUE(client.Put("k", "v", resumed).ok());
    EXPECT_TRUE(LastPut().retry);
    EXPECT_EQ(LastPut().stamp_ms, first_sent_at_ms == 0 ? 5000 : first_sent_at_ms);
  }
}

TEST_F(CallersCode, WithoutItsStampAResumedConditionThatFailsMayHaveFailedByItself) {
  mock->script = {{.status = absl::AbortedError("not so"), .refusal = {{7, 5000}}}};
  EXPECT_TRUE(OutcomeUnknown(
      client.Put("k", "v", {.write_id = "0123456789abcdef", .may_have_been_sent = true, .if_absent = true})
          .status()));
}

}  // namespace
}  // namespace gyre
