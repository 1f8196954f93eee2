// What a person is shown of how far a command is.
#include <gtest/gtest.h>

#include "client/cli/base/progress.h"

namespace gyre::cli {
namespace {

TEST(Progress, IsABarWhereTheEndIsKnown) {
  EXPECT_EQ(ProgressText("writing", 0, 10), "[>                             ] 0%  writing");
  EXPECT_EQ(ProgressText("writing", 5, 10), "[===============>              ] 50%  writing");
  EXPECT_EQ(ProgressText("writing", 10, 10), "[==============================] 100%  writing");
  EXPECT_EQ(ProgressText("writing", 11, 10), "[==============================] 100%  writing");
  EXPECT_EQ(ProgressText("writing", 11, 0), "writing 11");
}

TEST(TimeLeft, GoesByTheRateSoFar) {
  EXPECT_EQ(TimeLeftText(std::chrono::seconds(10), 5, 100), ", 3m20s left");
  EXPECT_EQ(TimeLeftText(std::chrono::milliseconds(900), 5, 100), "");
  EXPECT_EQ(TimeLeftText(std::chrono::seconds(10), 0, 100), "");
}

}  // namespace
}  // namespace gyre::cli
