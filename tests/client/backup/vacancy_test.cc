// One page of a scan stands for many gets, but only as far and as long as it shows that there is nothing.
#include "client/backup/restore/vacancy.h"

#include <gtest/gtest.h>

#include "storage/format/row_key.h"
#include "tests/client/sdk/mock_connection.h"

namespace gyre::backup {
namespace {

struct VacancyTest : testing::Test {
  bool IsAbsent(uint64_t token) { return vacancy.ContextIfAbsent("k", 5, token, "key").has_value(); }

  std::shared_ptr<MockConnection> mock = std::make_shared<MockConnection>(3);
  TimePoint now{std::chrono::seconds(1)};
  Vacancy vacancy{Client(mock, {}), [this] { return now; }};
};

TEST_F(VacancyTest, AnEmptyKeyspaceIsLookedAtTenTimesASecond) {
  mock->script = {{.reply = ScanPage{}},
                  {.reply = ScanPage{.rows = {{.key = "written meanwhile", .values = {Value{}}}}}}};
  for (uint64_t token = 1; token <= 1000; ++token) ASSERT_TRUE(IsAbsent(token));
  EXPECT_EQ(mock->sent.size(), 1U);
  now += std::chrono::milliseconds(100);
  EXPECT_FALSE(IsAbsent(1001) || IsAbsent(1002));
  ASSERT_EQ(mock->sent.size(), 2U);
  EXPECT_EQ(std::get<ScanRequest>(mock->sent[1].request).cursor, MakeRowKey(5, 1000, "key"));
}

TEST_F(VacancyTest, ALookGoesOnlyALittleAheadOfTheRestore) {
  mock->script = {{.reply = ScanPage{}}, {.reply = ScanPage{}}, {.reply = ScanPage{}}};
  EXPECT_TRUE(IsAbsent(100));
  now += std::chrono::milliseconds(100);
  EXPECT_TRUE(IsAbsent(110) && IsAbsent(150));
  ASSERT_EQ(mock->sent.size(), 2U);
  EXPECT_EQ(std::get<ScanRequest>(mock->sent[1].request).last_token, 150U);
  EXPECT_TRUE(IsAbsent(151));
  EXPECT_EQ(mock->sent.size(), 3U);
}

TEST_F(VacancyTest, ItEndsAtATombstone) {
  mock->script = {{.reply = ScanPage{.next_cursor = MakeRowKey(5, 3, "key")}}};
  EXPECT_TRUE(IsAbsent(1) && IsAbsent(2));
  EXPECT_FALSE(IsAbsent(3) || IsAbsent(4));
}

TEST_F(VacancyTest, AScanThatFailsShowsNothing) {
  mock->script = {{.status = absl::PermissionDeniedError("no scans")}};
  EXPECT_FALSE(IsAbsent(1));
}

}  // namespace
}  // namespace gyre::backup
