// The largest puts are kept, each key once, for an hour.
#include "server/entry/large_keys.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(LargeKeys, KeepsTheLargestForAnHour) {
  LargeKeys large;
  const auto put = [&](size_t key, size_t kibibytes, int64_t second) {
    large.Note(PutCall{.key = std::to_string(key), .value = std::string(kibibytes << 10, 'v')},
               Instant(Seconds(second)));
  };
  put(0, 15, 0);
  EXPECT_TRUE(large.Look({}).empty());
  for (size_t i = 16; i < 48; ++i) put(i, i, 0);
  put(40, 100, 1);
  ASSERT_EQ(large.Look({}).size(), LargeKeys::kPlaces);
  EXPECT_EQ(large.Look({}).front().key, "40");
  EXPECT_EQ(large.Look({}).back().key, "32");
  EXPECT_EQ(large.Look(Instant(Seconds(3601))).size(), 1U);
}

}  // namespace
}  // namespace gyre
