// The hot keys: who is hot is found among any number of others, and forgotten when it is no longer.
#include "server/entry/hot_keys.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

GetCall Get(const std::string& key) { return {.keyspace = "default", .key = key}; }

TEST(HotKeysTest, AHotKeyIsFoundAmongManyOthers) {
  RecentHotKeys hot;
  constexpr int kCalls = 200000;
  for (int i = 0; i < kCalls; ++i) hot.Note(i % 10 == 0 ? Get("hot") : Get(std::to_string(i)), {});
  const HotKeys::Report report = hot.Look({});
  ASSERT_EQ(report.keys.size(), HotKeys::kPlaces);
  EXPECT_EQ(report.keys[0].key, "hot");
  EXPECT_EQ(report.keys[0].keyspace, "default");
  EXPECT_NEAR(static_cast<double>(report.keys[0].calls - report.keys[0].too_many), kCalls / 10, kCalls / 100);
  EXPECT_NEAR(static_cast<double>(report.calls), kCalls, kCalls / 20);
}

TEST(HotKeysTest, CallsWithoutAKeyAreNotCounted) {
  RecentHotKeys hot;
  for (int i = 0; i < 10000; ++i) hot.Note(ScanCall{.keyspace = "default"}, {});
  EXPECT_TRUE(hot.Look({}).keys.empty());
  EXPECT_EQ(hot.Look({}).calls, 0u);
}

TEST(HotKeysTest, WhatIsNoLongerHotIsForgottenWithinAMinute) {
  RecentHotKeys hot;
  for (int i = 0; i < 100'000; ++i) hot.Note(Get("earlier"), Instant(Seconds(30)));
  for (int i = 0; i < 1000; ++i) hot.Note(Get("now"), Instant(Seconds(89)));
  EXPECT_EQ(hot.Look(Instant(Seconds(89))).keys.at(0).key, "earlier");
  ASSERT_EQ(hot.Look(Instant(Seconds(90))).keys.size(), 1u);
  EXPECT_EQ(hot.Look(Instant(Seconds(90))).keys[0].key, "now");
  EXPECT_EQ(hot.Look(Instant(Seconds(120))).calls, 0u);
  for (int i = 0; i < 1000; ++i) hot.Note(Get("later"), Instant(Seconds(150)));
  EXPECT_EQ(hot.Look(Instant(Seconds(150))).keys.size(), 1u);
}

}  // namespace
}  // namespace gyre
