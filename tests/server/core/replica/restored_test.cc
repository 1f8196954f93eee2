// What a value from a backup does to a record.
#include "server/core/replica/restored.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace gyre {
namespace {

struct RestoredTest : testing::TestWithParam<ConflictRule> {
  static constexpr Timestamp kFloor{100};

  static Record Restored(Record record, uint64_t id, Timestamp floor = kFloor, bool retry = false) {
    ApplyRestored(record, {.write_id = {0, id}, .retried = retry, .value = std::to_string(id)}, floor, 50,
                  GetParam());
    return record;
  }
  static Record Live(Timestamp counter, uint64_t expires_ms = 0) {
    Record record;
    ApplyPut(record, {.dot = {{1, 0}, counter}, .expires_ms = expires_ms, .value = "live"}, nullptr);
    return record;
  }
  static Record Deleted(Record record, Timestamp counter) {
    ApplyDelete(record, {{2, 0}, counter}, ContextOf(record), GetParam());
    return record;
  }
  static std::string Latest(const Record& record) { return VisibleVersions(record, 50).back()->value; }
};
INSTANTIATE_TEST_SUITE_P(Rules, RestoredTest,
                         testing::Values(ConflictRule::kSiblings, ConflictRule::kLastWriteWins));

TEST_P(RestoredTest, LosesAgainstALiveWriteOfAnyAge) {
  EXPECT_EQ(Restored(Live(Timestamp(1)), 7), Live(Timestamp(1)));
  EXPECT_EQ(Latest(Merge(Restored({}, 7), Live(kFloor.Next()), GetParam())), "live");
}

TEST_P(RestoredTest, BringsBackADeletedOrExpiredKey) {
  EXPECT_EQ(Latest(Restored(Live(Timestamp(500), /*expires_ms=*/50), 7)), "7");
  const Record back = Restored(Deleted({}, Timestamp(500)), 7);
  EXPECT_EQ(Latest(back), "7");
  EXPECT_EQ(Latest(Merge(back, Live(Timestamp(501)), GetParam())), "live");
}

TEST_P(RestoredTest, AttemptsAreOneValueAndALostOneUndoesNoDelete) {
  const Record retry = Restored({}, 7, kFloor, /*retry=*/true);
  for (const Timestamp floor : {kFloor.Previous(), kFloor, kFloor.Next()}) {
    const Record lost = Restored({}, 7, floor);
    EXPECT_EQ(VisibleVersions(Merge(retry, lost, GetParam()), 50).size(), 1u);
    EXPECT_TRUE(Merge(Deleted(retry, Timestamp(500)), lost, GetParam()).tombstone());
  }
  EXPECT_EQ(Restored(Restored({}, 7), 7, Timestamp(200), /*retry=*/true), retry);
}

TEST_P(RestoredTest, SiblingsKeepTheirOrder) {
  const Record both = Restored(Restored({}, 9), 7);
  const bool siblings = GetParam() == ConflictRule::kSiblings;
  EXPECT_EQ(both.versions.size(), siblings ? 2u : 1u);
  EXPECT_EQ(Latest(both), siblings ? "7" : "9");
}

}  // namespace
}  // namespace gyre
