// Update on a key that is at its sibling limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gyre/client.h"
#include "tests/client/sdk/mock_connection.h"

namespace gyre {
namespace {

using testing::HasSubstr;

struct UpdateAtSiblingLimit : testing::Test {
  static AttemptResult Found(const std::string& value) {
    return {.reply = GetResult{{{value}}, "of " + value}};
  }
  static AttemptResult Refused(Reason reason = Reason::kTooManySiblings) {
    return {.status = WithReason(absl::ResourceExhaustedError("refused"), reason)};
  }
  absl::Status Update(const UpdateOptions& options) {
    return client.Update(
        "cart", [&](const std::vector<std::string>& values) { return ++resolved, values[0] + "!"; }, options);
  }

  std::shared_ptr<MockConnection> mock = std::make_shared<MockConnection>(3);
  Client client{mock, {}};
  int resolved = 0;
};

TEST_F(UpdateAtSiblingLimit, WithoutRetriesTheResolverRunsOnceAndTheErrorNamesTheOption) {
  mock->script = {Found("a"), Refused()};
  const absl::Status status = Update({.retry_at_sibling_limit = false});
  EXPECT_EQ(resolved, 1);
  EXPECT_TRUE(absl::IsResourceExhausted(status));
  EXPECT_EQ(ReasonOf(status), Reason::kTooManySiblings);
  EXPECT_THAT(std::string(status.message()), HasSubstr("UpdateOptions::retry_at_sibling_limit"));
}

TEST_F(UpdateAtSiblingLimit, ByDefaultItReadsAgain) {
  mock->script = {Found("a"), Refused(), Found("b"), {.reply = PutResult{}}};
  EXPECT_TRUE(Update({}).ok());
  const auto& put = std::get<PutRequest>(mock->sent.at(3).request);
  EXPECT_EQ(put.value, "b!");
  EXPECT_EQ(put.context, "of b");
}

TEST_F(UpdateAtSiblingLimit, ItDoesNotStartOverIfAnAttemptMayHaveBeenApplied) {
  mock->script = {Found("a"), {.fate = Fate::kLost, .status = absl::UnavailableError("broke")}, Refused()};
  EXPECT_TRUE(OutcomeUnknown(Update({})));
  EXPECT_EQ(resolved, 1);
}

TEST_F(UpdateAtSiblingLimit, OtherLimitsAreNotRetried) {
  mock->script = {Found("a"), Refused(Reason::kPartitionFull)};
  EXPECT_EQ(ReasonOf(Update({})), Reason::kPartitionFull);
  EXPECT_EQ(resolved, 1);
}

TEST_F(UpdateAtSiblingLimit, TheTimeoutEndsTheRetries) {
  for (int i = 0; i < 100; ++i) mock->script.insert(mock->script.end(), {Found("a"), Refused()});
  const absl::Status status = Update({.timeout = std::chrono::milliseconds(5)});
  EXPECT_EQ(ReasonOf(status), Reason::kTooManySiblings);
  EXPECT_THAT(std::string(status.message()), HasSubstr("until its timeout"));
  EXPECT_GT(resolved, 1);
}

}  // namespace
}  // namespace gyre
