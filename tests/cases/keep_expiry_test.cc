// A put that keeps the expiry never extends it, whatever happens between the get and the put.
#include <gtest/gtest.h>
#include <optional>
#include <string>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct KeepExpiry : testing::TestWithParam<ConflictRule> {
  KeepExpiry() {
    c.Run(Seconds(6));
    c.Put(0, {.keyspace = "codes", .key = "ada", .value = "unread", .ttl_ms = 3000});
    read = Get();
  }
  GetResult Get() { return c.Get(1, {.keyspace = "codes", .key = "ada"}); }
  std::string PutBack(const std::string& context) {
    return c.Put(
        2, {.keyspace = "codes", .key = "ada", .value = "read", .context = context, .keep_expiry = true});
  }

  ScriptedCluster c{
      {.keyspaces = {{.name = "codes", .conflict = GetParam(), .ttl_ms = 3'600'000, .strict = true}}}};
  GetResult read;
};
INSTANTIATE_TEST_SUITE_P(BothRules, KeepExpiry,
                         testing::Values(ConflictRule::kSiblings, ConflictRule::kLastWriteWins));

TEST_P(KeepExpiry, AValueThatHasExpiredStaysSo) {
  c.Run(Seconds(4));
  PutBack(read.context);
  EXPECT_EQ(Get().values.size(), 0U);
}

TEST_P(KeepExpiry, AValueThatWasErasedStaysSo) {
  c.Run(Seconds(4));
  ASSERT_TRUE(c.RunUntilCollected());
  ASSERT_EQ(c.RowsOnDisk(2), 0U);
  PutBack(read.context);
  EXPECT_EQ(Get().values.size(), 0U);
}

TEST_P(KeepExpiry, TheContextOfAScanDoesTheSame) {
  const CallResult page = c.Ask(0, ScanCall{.keyspace = "codes", .limit = 1});
  ASSERT_EQ(page.status, absl::OkStatus());
  EXPECT_EQ(std::get<ScanResult>(page.result).rows.at(0).context, read.context);
}

TEST_P(KeepExpiry, ADeleteInBetweenDoesNotLengthenTheLife) {
  c.Delete(0, {.keyspace = "codes", .key = "ada"});
  PutBack(read.context);
  EXPECT_EQ(Get().values.at(0).expires_ms, read.values.at(0).expires_ms);
}

TEST_P(KeepExpiry, ASecondPutWithTheFirstOnesContextStaysExpiredToo) {
  c.Run(Seconds(4));
  PutBack(PutBack(read.context));
  EXPECT_EQ(Get().values.size(), 0U);
}

TEST_P(KeepExpiry, AValueThatWasWrittenInBetweenDoesNotVanish) {
  c.Put(0, {.keyspace = "codes", .key = "ada", .value = "new"});
  const uint64_t expires_ms = Get().values.at(0).expires_ms;
  c.Run(Seconds(4));
  PutBack(read.context);
  const GetResult found = Get();
  ASSERT_EQ(found.values.size(), 1U);
  EXPECT_EQ(found.values[0].value, GetParam() == ConflictRule::kSiblings ? "new" : "read");
  EXPECT_EQ(found.values[0].expires_ms, expires_ms);
}

TEST_P(KeepExpiry, AWriterThatHasFoundNothingCreatesTheKey) {
  c.Run(Seconds(4));
  PutBack(Get().context);
  EXPECT_GT(Get().values.at(0).expires_ms, read.values.at(0).expires_ms + 3'600'000);
}

}  // namespace
}  // namespace gyre::cases
