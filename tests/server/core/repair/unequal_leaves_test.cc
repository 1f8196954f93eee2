// How many unequal leaves go into one question.
#include "server/core/repair/exchange/unequal_leaves.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

using Places = std::vector<uint64_t>;

Token EndOfLeaf(uint64_t leaf) { return Token{((leaf + 1) << 48) - 1}; }

UnequalLeaves LeavesAt(const Places& places, TokenRange range = kWholeRing) {
  std::vector<peer::Slice> slices;
  for (const uint64_t leaf : places) slices.push_back({1, EndOfLeaf(leaf - 1), EndOfLeaf(leaf)});
  UnequalLeaves leaves(range);
  leaves.Add(slices);
  return leaves;
}

Places PlacesOf(const UnequalLeaves::Span& span) {
  Places places;
  for (const peer::Slice& leaf : span.leaves) places.push_back(leaf.end.value >> 48);
  return places;
}

TEST(UnequalLeaves, SmallOnesShareAQuestionOnceTheirSizeIsKnown) {
  UnequalLeaves leaves = LeavesAt({40, 0, 1, 2, 5, 30, 31});
  const UnequalLeaves::Span first = leaves.Take();
  EXPECT_EQ(PlacesOf(first), Places{0});
  leaves.Learn(first, /*rows=*/8, /*bytes=*/1000);  // 64 leaves a question, with gaps of 4
  const UnequalLeaves::Span second = leaves.Take();
  EXPECT_EQ(PlacesOf(second), (Places{1, 2, 5}));
  EXPECT_EQ(second.keys, (KeySpan{RowKeyFloor(1, uint64_t{1} << 48), RowKeyFloor(1, uint64_t{6} << 48)}));
  EXPECT_EQ(PlacesOf(leaves.Take()), (Places{30, 31}));
  EXPECT_EQ(PlacesOf(leaves.Take()), Places{40});
  EXPECT_TRUE(leaves.empty());
}

TEST(UnequalLeaves, LargeValuesKeepThemApart) {
  UnequalLeaves leaves = LeavesAt({1, 2, 3});
  leaves.Learn(leaves.Take(), /*rows=*/1, /*bytes=*/200'000);
  EXPECT_EQ(PlacesOf(leaves.Take()), Places{2});
}

TEST(UnequalLeaves, NoSpanBridgesWhatLiesOutsideOfTheRange) {
  UnequalLeaves leaves = LeavesAt({1, 9, 10, 12, 13}, {EndOfLeaf(11), EndOfLeaf(10)});
  leaves.Learn(leaves.Take(), 1, 1);
  EXPECT_EQ(PlacesOf(leaves.Take()), (Places{9, 10}));
  EXPECT_EQ(PlacesOf(leaves.Take()), (Places{12, 13}));
}

TEST(UnequalLeaves, WhatIsPutBackComesNextWithoutWhatWasCompared) {
  UnequalLeaves leaves = LeavesAt({1, 2, 3, 4, 5000});
  leaves.Learn(leaves.Take(), 1, 1);
  const std::string within = MakeRowKey(1, uint64_t{3} << 48, "k") + '\0';
  leaves.PutBack(leaves.Take(), within);
  const UnequalLeaves::Span rest = leaves.Take();
  EXPECT_EQ(PlacesOf(rest), (Places{3, 4}));
  leaves.PutBackSingly(rest);
  EXPECT_EQ(leaves.Take().keys, (KeySpan{within, RowKeyFloor(1, uint64_t{4} << 48)}));
  EXPECT_EQ(PlacesOf(leaves.Take()), Places{4});
  EXPECT_EQ(PlacesOf(leaves.Take()), Places{5000});
}

}  // namespace
}  // namespace gyre
