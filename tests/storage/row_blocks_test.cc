// Blocks of a Merkle leaf: exact whatever is committed meanwhile, cut alike by replicas, and read once.
#include "storage/merkle/row_blocks.h"

#include <atomic>
#include <gtest/gtest.h>
#include <random>
#include <thread>

#include "storage/format/row_key.h"
#include "storage/store/store.h"
#include "tests/storage/at_once.h"
#include "tests/storage/memory_engine.h"

namespace gyre {
namespace {

class RowBlocksTest : public testing::Test {
 protected:
  static constexpr uint64_t kRows = 20'000;
  static constexpr uint64_t kPlenty = 1'000'000;
  static std::string Numbered(uint64_t row) { return MakeRowKey(1, 7, "p/" + std::to_string(100'000 + row)); }

  void SetUp() override {
    for (uint64_t row = 0; row < kRows; ++row) ASSERT_TRUE(Set(row, "first").ok());
  }
  RowWrite ChangeOf(uint64_t row, const std::string& record) {
    return {Numbered(row), *store_.ReadRow(Numbered(row)),
            record.empty() ? nullptr : std::make_shared<const std::string>(record)};
  }
  // An empty record erases the row.
  absl::Status Set(uint64_t row, const std::string& record) {
    const RowWrite write = ChangeOf(row, record);
    return store_.Commit({&write, 1}, {}, Durability::kDisk);
  }
  RowHash SumOnDisk(const KeyRange& span) {
    RowHash sum;
    EXPECT_TRUE(engine_
                    .Scan(Table::kRows, span,
                          [&](std::string_view key, std::string_view record) {
                            sum += HashRow(key, record);
                            return true;
                          })
                    .ok());
    return sum;
  }
  // Returns how many rows had to be read for the sum.
  uint64_t ExpectExact(RowBlocks& blocks, const KeyRange& span) {
    uint64_t budget = kPlenty;
    EXPECT_EQ(blocks.Sum(span, budget).value_or(RowHash{}), SumOnDisk(span));
    return kPlenty - budget;
  }
  std::vector<RowBlocks::Block> CutAll(RowBlocks& blocks) {
    uint64_t budget = kPlenty;
    return blocks.Cut(all_, SIZE_MAX, budget).value();
  }

  const KeyRange all_ = {RowKeyFloor(1, 7), RowKeyCeiling(1, 7)};
  MemoryEngine engine_;
  Store store_{engine_};
};

TEST_F(RowBlocksTest, AreReadOnceAndThenKeptByCommits) {
  EXPECT_EQ(ExpectExact(store_.blocks(), all_), kRows);
  for (uint64_t row = 0; row < kRows + 100; row += 7)
    ASSERT_TRUE(Set(row, row % 2 == 0 ? "" : "second").ok());
  EXPECT_EQ(ExpectExact(store_.blocks(), all_), 0U);
}

TEST_F(RowBlocksTest, OneRowThatDiffersChangesOneBlock) {
  RowBlocks one(engine_);
  const std::vector<RowBlocks::Block> before = CutAll(one);
  ASSERT_TRUE(Set(12'345, "other").ok());
  RowBlocks other(engine_);
  const std::vector<RowBlocks::Block> after = CutAll(other);
  ASSERT_EQ(after.size(), before.size());
  ASSERT_GT(after.size(), 10U);
  size_t differing = 0;
  for (size_t i = 0; i < after.size(); ++i) {
    EXPECT_EQ(after[i].end, before[i].end);
    differing += after[i] == before[i] ? 0 : 1;
  }
  EXPECT_EQ(differing, 1U);
}

TEST_F(RowBlocksTest, ASumThatExceedsItsBudgetGetsFurtherEachTime) {
  int refused = 0;
  for (uint64_t budget = 6000; absl::IsUnavailable(store_.blocks().Sum(all_, budget).status()); budget = 6000)
    ASSERT_LT(++refused, 10);
  EXPECT_EQ(refused, 3);
  EXPECT_EQ(ExpectExact(store_.blocks(), all_), 0U);
}

TEST_F(RowBlocksTest, ABlockThatWasReadDuringACommitDoesNotCountItTwice) {
  RowBlocks blocks(engine_);
  const RowWrite write = ChangeOf(5, "second");
  blocks.Committing();
  ASSERT_TRUE(Set(5, "second").ok());
  ExpectExact(blocks, all_);
  blocks.Committed({&write, 1});
  ExpectExact(blocks, all_);
}

TEST_F(RowBlocksTest, AreExactAfterCommitsBesideTheirReading) {
  for (int round = 0; round < 20; ++round) {
    store_.blocks().Forget(1);
    std::atomic<bool> read = false;
    std::thread reader([&] {
      CutAll(store_.blocks());
      read = true;
    });
    for (uint64_t i = 0; !read && i < kPlenty; ++i)
      EXPECT_TRUE(Set(i * 7919 % kRows, std::to_string(i + round)).ok());
    reader.join();
    ExpectExact(store_.blocks(), all_);
  }
}

TEST_F(RowBlocksTest, AnySpanIsExactThroughChangesAndFailedBatches) {
  std::mt19937_64 random(1);
  for (int step = 0; step < 300; ++step) {
    const bool fails = step % 50 == 49;
    if (fails)
      engine_.FailNextWrite(absl::UnavailableError("input/output error"), MemoryEngine::FailedBatch::kInLog);
    ASSERT_EQ(Set(random() % kRows, std::string(random() % 3000, 'v')).ok(), !fails);
    const uint64_t first = random() % kRows;
    ExpectExact(store_.blocks(), {Numbered(first), Numbered(first + random() % 5000)});
    ASSERT_TRUE(!fails || store_.Resume().ok());
  }
  ExpectExact(store_.blocks(), all_);
}

TEST_F(RowBlocksTest, TheLastBlockOfAQueueIsCutAgainWhenItHasGrown) {
  const size_t before = CutAll(store_.blocks()).size();
  for (uint64_t row = kRows; row < 2 * kRows; ++row) ASSERT_TRUE(Set(row, "first").ok());
  RowBlocks fresh(engine_);
  EXPECT_EQ(CutAll(store_.blocks()), CutAll(fresh));
  EXPECT_GT(CutAll(fresh).size(), before);
}

TEST_F(RowBlocksTest, WhatDoesNotFitIntoMemoryIsReadAgain) {
  RowBlocks small(engine_, /*memory_bytes=*/1000);
  ExpectExact(small, all_);
  EXPECT_GT(ExpectExact(small, all_), kRows / 4);
}

TEST_F(RowBlocksTest, ADroppedKeyspaceHasNoneAndASpanOfTwoLeavesIsRefused) {
  CutAll(store_.blocks());
  ASSERT_TRUE(DropAll(store_, 1).ok());
  ExpectExact(store_.blocks(), all_);
  uint64_t budget = kPlenty;
  const KeyRange wide = {all_.begin, RowKeyCeiling(1, uint64_t{1} << 48)};
  EXPECT_TRUE(absl::IsInvalidArgument(store_.blocks().Sum(wide, budget).status()));
}

}  // namespace
}  // namespace gyre
