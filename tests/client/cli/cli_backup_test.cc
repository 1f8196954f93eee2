// The times and sizes of the commands for backups.
#include <gtest/gtest.h>

#include "client/cli/backup/common.h"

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

TEST(BackupTexts, SizesAreDecimal) {
  EXPECT_EQ(SizeText(999), "999 B");
  EXPECT_EQ(SizeText(999'999), "1.0 MB");
  EXPECT_EQ(SizeText(UINT64_MAX), "18.4 EB");
}

}  // namespace
}  // namespace gyre::cli
