// The times and sizes of the commands for backups.
#include <gtest/gtest.h>

#include "client/cli/backup/common.h"
#include "client/cli/backup/retention_flags.h"
#include "proto/support/numbers/number_text.h"

namespace gyre::cli {
namespace {

TEST(BackupTexts, AMomentReachesToTheEndOfWhatItNames) {
  EXPECT_EQ(ParseMoment("1970-01-01"), 86'399'999U);
  EXPECT_EQ(ParseMoment("1970-01-01 00:01"), 119'999U);
  EXPECT_EQ(ParseMoment(backup::TimeText(5'500)), 5'999U);
  EXPECT_EQ(ParseMoment("1970-01-01T02:00:05.25+02:00"), 5'250U);
  for (const char* const text :
       {"", "yesterday", "2026-02-30", "26-05-01", "1969-01-01", "infinite-future", "7"})
    EXPECT_EQ(ParseMoment(text), std::nullopt) << text;
}

TEST(BackupTexts, AgesHaveWeeksMonthsAndYears) {
  constexpr uint64_t kDay = 86'400'000;
  EXPECT_EQ(ParseKeepFor("1m"), 60'000U);
  EXPECT_EQ(ParseKeepFor("2w"), 14 * kDay);
  EXPECT_EQ(ParseKeepFor("6mo"), 186 * kDay);
  EXPECT_EQ(ParseKeepFor("1y"), 366 * kDay);
  for (const char* const text : {"", "y", "7", "1M", "-1w", "1.5y", "1y6mo", "1 mo", "999999999y"})
    EXPECT_EQ(ParseKeepFor(text), std::nullopt) << text;
}

}  // namespace
}  // namespace gyre::cli
