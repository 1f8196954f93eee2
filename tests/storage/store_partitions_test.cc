// Many rows under one token: counted exactly and in steps, whatever comes between; summed without being read.
#include <cmath>
#include <gtest/gtest.h>
#include <random>

#include "storage/format/backup_chunk.h"
#include "storage/format/row_key.h"
#include "storage/rescue/damage.h"
#include "storage/store/store.h"
#include "tests/storage/at_once.h"
#include "tests/storage/memory_engine.h"

namespace gyre {
namespace {

class StorePartitions : public testing::Test {
 protected:
  static constexpr uint32_t kOrders = 2;
  static constexpr RowTotals kLimits = {.rows = 160, .bytes = 30'000};
  static constexpr uint64_t kWrittenMs = 1'700'000'000'000;

  static std::string RowAt(uint64_t token, uint64_t number) {
    return MakeRowKey(kOrders, token,
                      "a-customer-with-a-name-that-is-longer-than-most/" + std::to_string(100'000 + number));
  }

  void SetUp() override { Open(); }
  void Open() {
    store_ = std::make_unique<Store>(engine_);
    store_->CountPartitions(kOrders, kLimits);
    full_.clear();
  }
  // 0 bytes: it is erased.
  absl::Status Set(const std::string& row_key, size_t bytes) {
    const RowWrite write = {row_key, *store_->ReadRow(row_key),
                            bytes == 0 ? nullptr : std::make_shared<const std::string>(bytes, 'v')};
    return store_->Commit({&write, 1}, {}, Durability::kDisk);
  }
  // Written at kWrittenMs. `lifetime_ms` 0: for ever; nullopt: it is deleted.
  void Write(uint64_t row, std::optional<uint64_t> lifetime_ms) {
    const Dot dot = {{1, 1}, Timestamp::FromMillis(kWrittenMs)};
    Record record;
    record.seen.Add(dot);
    if (lifetime_ms)
      record.versions.push_back(
          {.dot = dot, .expires_ms = *lifetime_ms == 0 ? 0 : kWrittenMs + *lifetime_ms});
    const RowWrite write = {RowAt(7, row), *store_->ReadRow(RowAt(7, row)),
                            std::make_shared<const std::string>(EncodeRecord(record))};
    ASSERT_TRUE(store_->Commit({&write, 1}, {}, Durability::kDisk).ok());
  }
  // Of the largest partition, in keys.
  int64_t Counted() {
    while (store_->RecountSome(1000)) {
    }
    return std::llround(store_->counts().LargestPartitions().at(0).fullness * kLimits.rows);
  }
  bool IsFull() {
    full_ = store_->counts().TakeFullPartitions().value_or(full_);
    return !full_.empty();
  }
  void Fill(uint64_t token, uint64_t rows) {
    for (uint64_t i = 0; i < rows; ++i) ASSERT_TRUE(Set(RowAt(token, i), 10).ok());
  }

  void ExpectAsOnDisk() {
    while (store_->RecountSome(1000)) {
    }
    std::map<uint64_t, RowTally> tokens;
    ASSERT_TRUE(engine_
                    .Scan(Table::kRows, {},
                          [&](std::string_view row_key, std::string_view record) {
                            RowKeyParts parts;
                            ParseRowKey(row_key, parts);
                            tokens[parts.token] += RowTally::Of(row_key, record);
                            return true;
                          })
                    .ok());
    RowTally all;
    std::vector<std::string> full;
    for (const auto& [token, tally] : tokens) {
      all += tally;
      if (tally.rows >= kLimits.rows || tally.bytes >= kLimits.bytes)
        full.push_back(RowKeyFloor(kOrders, token));
      ASSERT_EQ(*SumOfRange(*store_, kOrders, token - 1, token), tally.sum) << token;
    }
    full_ = store_->counts().TakeFullPartitions().value_or(full_);
    ASSERT_EQ(full_, full);
    ASSERT_EQ(*SumOfRange(*store_, kOrders, 0, 0), all.sum);
    ASSERT_EQ(store_->counts().totals()[kOrders], (RowTotals{all.rows, all.bytes}));
    ASSERT_TRUE(store_->counts().totals_are_exact());
  }

  MemoryEngine engine_;
  std::unique_ptr<Store> store_;
  std::vector<std::string> full_;
};

TEST_F(StorePartitions, AreCountedThroughFailuresAndCrashes) {
  std::mt19937_64 random(1);
  std::set<size_t> full_at_once;
  for (int step = 0; step < 60'000; ++step) {
    // Three leaves, each with large and small partitions, which grow and shrink by turns.
    const uint64_t leaf = random() % 3;
    const uint64_t token = leaf << 48 | (random() % 4 == 0 ? random() % 40 : 7 * (random() % 2));
    const bool grows = step / 10'000 % 2 == 0 && random() % 8 != 0;
    const bool fails = random() % 1500 == 0;
    if (fails)
      engine_.FailNextWrite(absl::UnavailableError("input/output error"), MemoryEngine::FailedBatch::kInLog);
    ASSERT_EQ(
        Set(RowAt(token, random() % 220), grows ? 1 + leaf * 100 + static_cast<size_t>(step % 7) : 0).ok(),
        !fails);
    if (random() % 4 == 0) store_->RecountSome(1 + random() % 20);
    ASSERT_TRUE(random() % 1000 != 0 || store_->SaveSums().ok());
    if (random() % 1000 == 0) {
      engine_.Crash(MemoryEngine::CrashKind::kPower);
      Open();
    }
    if (step % 500 != 0) continue;
    ASSERT_NO_FATAL_FAILURE(ExpectAsOnDisk()) << step;
    full_at_once.insert(full_.size());
  }
  EXPECT_TRUE(full_at_once.contains(0) && full_at_once.contains(6));
}

TEST_F(StorePartitions, TombstonesAndExpiredRowsDoNotFillOne) {
  for (uint64_t row = 0; row < 200; ++row) Write(row, row < 100 ? 0 : 60'000);
  EXPECT_EQ(Counted(), 200);
  for (uint64_t row = 0; row < 30; ++row) Write(row, std::nullopt);
  store_->counts().PassTime(kWrittenMs + 59'999);
  EXPECT_EQ(Counted(), 170);
  EXPECT_TRUE(IsFull());
  store_->counts().PassTime(kWrittenMs + 62'000);
  EXPECT_EQ(Counted(), 70);
  EXPECT_FALSE(IsFull());
  for (const uint64_t row : {0, 199}) Write(row, 0);
  ASSERT_TRUE(Set(RowAt(7, 1), 0).ok());  // collected
  ASSERT_TRUE(Set(RowAt(7, 198), 0).ok());
  EXPECT_EQ(Counted(), 72);
}

TEST_F(StorePartitions, DeadRowsAreKnownAfterACleanEndAndCountedAfterACrash) {
  for (uint64_t row = 0; row < 200; ++row) Write(row, row < 50 ? 0 : row < 100 ? 1000 : 60'000);
  store_->counts().PassTime(kWrittenMs + 5000);
  EXPECT_EQ(Counted(), 150);
  ASSERT_TRUE(store_->SaveSums().ok());
  Open();
  EXPECT_FALSE(store_->counts().CountsPartitions());
  EXPECT_EQ(Counted(), 150);
  store_->counts().PassTime(kWrittenMs + 62'000);
  EXPECT_EQ(Counted(), 50);
  Write(0, std::nullopt);
  Open();
  store_->counts().PassTime(kWrittenMs + 62'000);
  EXPECT_EQ(Counted(), 49);
}

TEST_F(StorePartitions, AClockThatWasFarAheadLeavesNoLiveRowCountedAsDead) {
  for (uint64_t row = 0; row < 100; ++row) Write(row, 60'000);
  EXPECT_EQ(Counted(), 100);
  store_->counts().PassTime(kWrittenMs + 1'000'000);
  EXPECT_EQ(Counted(), 0);
  store_->counts().PassTime(kWrittenMs);
  EXPECT_EQ(Counted(), 100);
}

TEST_F(StorePartitions, DeadRowsAreCountedOnceAPartitionIsNearEnoughToALimit) {
  store_ = std::make_unique<Store>(engine_);
  store_->CountPartitions(kOrders, {.rows = 10'000'000, .bytes = uint64_t{16} << 30});
  for (uint64_t row = 0; row < 20'000; ++row)
    Write(row, row < 5000 ? std::optional<uint64_t>(0) : std::nullopt);
  Counted();
  EXPECT_EQ(store_->counts().LargestPartitions().at(0).fullness, 0.002);
  store_->CountPartitions(kOrders, kLimitsOfRelease02);
  Counted();
  EXPECT_EQ(store_->counts().LargestPartitions().at(0).fullness, 0.05);
}

TEST(PartitionCensus, DeadRowsFillAPartitionAtAMillion) {
  const PartitionCensus census(1, {.rows = 1000, .bytes = 1 << 20}, MerkleTree(), "");
  PartitionCensus::Large queue = {{}, "key", DeadRows()};
  const std::string tombstone = *EmptyRecord();
  for (int row = 0; row < 1'000'000; ++row) {
    ASSERT_LT(census.FullnessOf(queue), 1);
    queue += RowTally::Of("key", tombstone);
    queue.dead->Add("key", tombstone, 0);
  }
  EXPECT_EQ(census.FullnessOf(queue), 1);
}

TEST_F(StorePartitions, AreNeitherReadForACutLeafNorAfterACleanEnd) {
  Fill(7, 200);
  ExpectAsOnDisk();
  const RowHash sum = *SumOfRange(*store_, kOrders, 0, 0);
  ASSERT_TRUE(store_->SaveSums().ok());
  engine_.Corrupt(Table::kRows, RowAt(7, 100));  // so that reading would show
  Open();
  EXPECT_FALSE(store_->counts().CountsPartitions());
  EXPECT_EQ(SumOfRange(*store_, kOrders, 3, 9).value_or(RowHash{}), sum);
  EXPECT_EQ(store_->counts().TakeFullPartitions(), std::vector{RowKeyFloor(kOrders, 7)});
  EXPECT_EQ(store_->counts().LargestPartitions().at(0).fullness, 1.25);
  ASSERT_TRUE(DropAll(*store_, kOrders).ok());
  EXPECT_TRUE(absl::IsNotFound(engine_.Get(Table::kMeta, "partitions/2").status()));
}

TEST_F(StorePartitions, ALargeLeafIsRecountedAndVerifiedInStepsWithCommitsBetween) {
  Fill(7, 20'000);
  engine_.LoseLog();
  Open();
  size_t steps = 0;
  const auto write_on_both_sides = [&] {
    for (const uint64_t row : {steps, 2000 * (steps + 1) % 20'000, 19'999 - steps})
      ASSERT_TRUE(Set(RowAt(7, row), 20 + steps).ok());
    ++steps;
  };
  for (; IsInDoubt(*store_, kOrders); write_on_both_sides()) store_->RecountSome(976);
  EXPECT_EQ(steps, 10U);
  Verifier verifier;
  while (store_->VerifySome(verifier, 976)) write_on_both_sides();
  EXPECT_EQ(steps, 20U);
  EXPECT_EQ(verifier.findings().rows, 20'000U);
  EXPECT_EQ(verifier.findings().differences, 0U);
  ExpectAsOnDisk();
}

TEST_F(StorePartitions, AfterAnAbandonedVerificationTheNextOneReadsAllRows) {
  Fill(7, 5000);
  Verifier verifier;
  ASSERT_TRUE(store_->VerifySome(verifier, 976));
  ASSERT_EQ(verifier.findings().rows, 2000U);
  store_->AbandonVerifying(verifier);
  EXPECT_EQ(VerifyAll(*store_).value().rows, 5000U);
}

TEST_F(StorePartitions, AnEmptyLeafAtTheEdgeOfARangeIsNotRead) {
  Fill(7, 1);
  EXPECT_EQ(store_->SumWithoutEdges(kOrders, 3, MerkleTree::FloorOf(5) + 3).value().edges.size(), 1U);
}

TEST_F(StorePartitions, ALargeLeafAtTheEdgeOfARangeIsSummedInSteps) {
  Fill(7, 4500);
  RangeSum sum = store_->SumWithoutEdges(kOrders, 3, 9).value();
  int steps = 0;
  for (; !sum.edges.empty() && steps < 100; ++steps) {
    uint64_t budget = 1000;
    ASSERT_TRUE(AddEdges(store_->blocks(), sum, budget).ok());
  }
  EXPECT_EQ(steps, 5);
  EXPECT_EQ(sum.inner, store_->Tree(kOrders)->SumOfLeaf(0));
}

TEST_F(StorePartitions, DamageDeepInALargeLeafEndsVerifyAndRecount) {
  Fill(7, 5000);
  engine_.Corrupt(Table::kRows, RowAt(7, 4500));
  Verifier verifier;
  for (int steps = 0; store_->VerifySome(verifier, 976); ++steps) ASSERT_LT(steps, 10);
  EXPECT_TRUE(absl::IsDataLoss(verifier.first_error()));
  ASSERT_TRUE(store_->SaveSums().ok());
  for (int steps = 0; store_->RecountSome(976); ++steps) ASSERT_LT(steps, 20);
  EXPECT_TRUE(IsInDoubt(*store_, kOrders));
}

TEST_F(StorePartitions, DamageHidesNoMoreThanItself) {
  Fill(7, 100);
  engine_.Corrupt(Table::kRows, RowAt(7, 50));
  for (const std::string& end : {RowKeyCeiling(kOrders, UINT64_MAX), RowAt(7, 60)}) {
    const std::string behind = BehindDamage(engine_, Table::kRows, {RowAt(7, 49) + '\0', end});
    EXPECT_GT(behind, RowAt(7, 50));
    EXPECT_LE(behind, RowAt(7, 51));
  }
}

TEST_F(StorePartitions, TheSearchBehindDamageEndsWithTheBytesOfTheKey) {
  for (uint64_t bytes = 1; bytes < 60; ++bytes) {
    const std::string damaged = MakeRowKey(kOrders, bytes, std::string(bytes, 'k'));
    ASSERT_TRUE(Set(damaged, 10).ok());
    engine_.Corrupt(Table::kRows, damaged);
    for (const std::string& begin : {RowKeyFloor(kOrders, bytes), damaged}) {
      const std::string behind = BehindDamage(engine_, Table::kRows, {begin, RowKeyCeiling(kOrders, bytes)});
      EXPECT_GT(behind, damaged);
      EXPECT_LE(behind.size(), damaged.size() + 25) << bytes;
    }
  }
}

TEST_F(StorePartitions, ChunksOfABackupEndByKeysWhateverTheirToken) {
  for (const uint64_t token : {64, 65}) {
    ChunkWriter writer(64);
    writer.Add(RowAt(token, 0), "v");
    int ends = 0;
    for (uint64_t i = 1; i <= 6400; ++i) ends += writer.EndsBefore(RowAt(token, i)) ? 1 : 0;
    EXPECT_EQ(ends, 107);
  }
}

}  // namespace
}  // namespace gyre
