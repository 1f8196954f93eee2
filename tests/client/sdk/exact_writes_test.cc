// Writes to linearizable keys: what is retried, how it is marked, and what the caller is told.
#include <gtest/gtest.h>

#include "gyre/client.h"
#include "tests/client/sdk/mock_connection.h"

namespace gyre {
namespace {

struct ExactWrites : testing::Test {
  static AttemptResult Lost() { return {.fate = Fate::kLost, .status = absl::UnavailableError("broke")}; }
  static AttemptResult Refused(const absl::Status& status) {
    return {.status = status, .refusal = {{7, 5000}}};
  }
  static AttemptResult Found(const std::string& value) {
    return {.reply = GetResult{{{value}}, "of " + value}};
  }
  const PutRequest& Sent(size_t attempt) { return std::get<PutRequest>(mock->sent.at(attempt).request); }

  std::shared_ptr<MockConnection> mock = std::make_shared<MockConnection>(3);
  Client client{mock, {}};
};

TEST_F(ExactWrites, AnAddInDoubtIsRetriedUnderItsIdAndStamp) {
  mock->script = {Refused(absl::UnavailableError("stamp")),
                  {.status = absl::UnknownError("late")},
                  Lost(),
                  {.reply = PutResult{.sum = 5}}};
  EXPECT_EQ(client.Add("k", 5)->sum, 5);
  EXPECT_FALSE(Sent(1).retry);
  EXPECT_TRUE(Sent(2).retry);
  EXPECT_EQ(Sent(3).write_id, Sent(1).write_id);
  EXPECT_EQ(Sent(1).stamp_ms, 5000U);
  EXPECT_EQ(Sent(3).stamp_ms, 5000U);
}

TEST_F(ExactWrites, TheKeyHasTheLastWordOnAllAttempts) {
  mock->script = {Lost(), Refused(absl::AbortedError("not so")), Lost(),
                  Refused(absl::UnknownError("forgotten"))};
  EXPECT_EQ(VersionFound(client.Delete("k", {.if_version = 6}).status()), 7U);
  EXPECT_TRUE(OutcomeUnknown(client.Put("k", "v", {.if_absent = true}).status()));
  EXPECT_EQ(mock->sent.size(), 4U);
}

TEST_F(ExactWrites, AnUpdateThatCollidesResolvesAgain) {
  mock->script = {Found("a"), Refused(absl::AbortedError("not so")), Found("b"), {.reply = PutResult{}}};
  EXPECT_TRUE(
      client.Update("k", [](const std::vector<std::string>& values) { return values[0] + "!"; }).ok());
  EXPECT_EQ(Sent(3).value, "b!");
  EXPECT_EQ(Sent(3).context, "of b");
}

}  // namespace
}  // namespace gyre
