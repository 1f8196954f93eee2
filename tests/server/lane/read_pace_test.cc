// The readers' picture of the disk follows what reads of files do, and nothing else.
#include "server/lane/read_pace.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(ReadPace, TakesTheDiskForSlowUntilReadsOfFilesShowOtherwise) {
  ReadPace pace;
  for (int batch = 0; batch < 1000; ++batch) pace.Count(0, 0);
  EXPECT_TRUE(pace.reads_wait());
  EXPECT_EQ(pace.batch_rows(), 1u);
  for (int batch = 0; batch < 100; ++batch) pace.Count(16, 0);
  EXPECT_FALSE(pace.reads_wait());
  EXPECT_EQ(pace.batch_rows(), ReadPace::kBatchRowsMax);
}

TEST(ReadPace, NoticesASlowDiskAmongManyCachedRows) {
  ReadPace pace;
  for (int batch = 0; batch < 1000; ++batch) pace.Count(16, 0);
  for (int miss = 0; miss < 9; ++miss) {
    EXPECT_FALSE(pace.reads_wait()) << miss;
    for (int batch = 0; batch < 100; ++batch) pace.Count(0, 0);
    pace.Count(1, 1);
  }
  EXPECT_TRUE(pace.reads_wait());
}

TEST(ReadPace, RareWaitsDelayCachedRowsOnlyWhenTheThreadsRunOut) {
  ReadPace pace;
  EXPECT_TRUE(pace.DelaysCachedRows(0, 32));
  for (int batch = 0; batch < 1000; ++batch) pace.Count(21, 2);
  ASSERT_EQ(pace.batch_rows(), 10u);
  EXPECT_FALSE(pace.DelaysCachedRows(30, 3));
  EXPECT_TRUE(pace.DelaysCachedRows(31, 3));
  for (int batch = 0; batch < 1000; ++batch) pace.Count(16, 0);
  EXPECT_FALSE(pace.DelaysCachedRows(10'000, 0));
}

}  // namespace
}  // namespace gyre
