// The space of erased entries and of old logs comes back, and files of earlier releases are rewritten.
#include <absl/time/clock.h>
#include <filesystem>
#include <functional>
#include <gtest/gtest.h>
#include <random>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <string>
#include <vector>

#include "storage/rocks/compaction/rocks_garbage.h"
#include "storage/rocks/rocks_cache.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_versions.h"
#include "tests/storage/at_once.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

constexpr int kSweptRows = 400;
constexpr size_t kSweptValueBytes = 100'000;  // 40 MB in all

class RocksSweeper : public testing::Test {
 protected:
  explicit RocksSweeper(size_t cache_bytes = 1 << 20)
      : world_({.cache_bytes = cache_bytes, .write_buffer_bytes = 16 << 20, .file_bytes = 2 << 20}) {}

  void Write(int row, RecordBytes after) {
    const std::string key = RowKeyOf(row);
    const RowWrite write = {key, *store_->ReadRow(key), std::move(after)};
    ASSERT_TRUE(store_->Commit({&write, 1}, {}, Durability::kMemory).ok());
  }
  static RecordBytes RandomValue(std::mt19937_64& random) {
    std::string value(kSweptValueBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    return Bytes(std::move(value));
  }
  void Fill(int rows = kSweptRows) {
    std::mt19937_64 random(1);
    for (int row = 0; row < rows; ++row) Write(row, RandomValue(random));
  }
  void Reopen(bool counted = true) {
    store_.reset();
    world_.Reopen();
    store_.emplace(world_.engine());
    while (counted && store_->RecountSome(1'000'000)) {
    }
  }
  std::vector<std::filesystem::path> Files(const std::string& extension) const {
    std::vector<std::filesystem::path> files;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(world_.path())) {
      if (entry.path().extension() == extension) files.push_back(entry.path());
    }
    return files;
  }
  uint64_t BytesOf(const std::string& extension) const {
    uint64_t sum = 0;
    for (const std::filesystem::path& file : Files(extension)) {
      std::error_code gone;
      const uint64_t bytes = std::filesystem::file_size(file, gone);
      sum += gone ? 0 : bytes;
    }
    return sum;
  }
  [[nodiscard]] bool TidyUntil(const std::function<bool()>& met) {
    for (const absl::Time end = absl::Now() + absl::Minutes(1); absl::Now() < end;
         absl::SleepFor(absl::Milliseconds(5))) {
      store_->Tidy(space_);
      if (met()) return true;
    }
    return false;
  }
  // Until the sweeper has been round its loop a few times, which shows in the counts that it saves.
  void TidyRounds(size_t bytes_per_tick = 1, int rows_scanned_per_tick = 0) {
    for (int round = 0; round < 10; ++round) {
      std::filesystem::remove(world_.path() + "/GARBAGE");
      const EngineWrite write = {Table::kMeta, "tick", Bytes(std::string(bytes_per_tick, 'x')), /*frees=*/1};
      ASSERT_TRUE(TidyUntil([&] {
        const bool saved = std::filesystem::exists(world_.path() + "/GARBAGE");
        int left = rows_scanned_per_tick;
        const auto more = [&](auto, auto) { return --left > 0; };
        if (left > 0 && !world_.engine().Scan(Table::kRows, {}, more).ok()) return false;
        return world_.engine().Apply({&write, 1}, Durability::kMemory, {}).ok() && saved;
      }));
    }
  }
  [[nodiscard]] bool Compact() {
    world_.engine().StartCompaction();
    return TidyUntil([&] { return world_.engine().CompactionEnded().value_or(false); });
  }

  RocksWorld world_;
  Engine::Space space_;
  std::optional<Store> store_{std::in_place, world_.engine()};
};

struct RocksSweeperWithLargeCache : RocksSweeper {
  RocksSweeperWithLargeCache() : RocksSweeper(1 << 30) {}

  // Each row ends up in a new file, and its block in the cache.
  void RewriteAndRead(int rows, const RecordBytes& value) {
    for (int row = 0; row < rows; ++row) Write(row, value);
    ASSERT_TRUE(Compact());
    for (int row = 0; row < rows; ++row) ASSERT_TRUE(store_->ReadRow(RowKeyOf(row)).ok());
  }
  uint64_t CachedBytes() { return world_.engine().EstimateSize().cached_bytes; }
};

TEST_F(RocksSweeperWithLargeCache, BlocksOfDeletedFilesLeaveTheCache) {
  constexpr int kRows = 40;
  std::mt19937_64 random(1);
  for (int round = 0; round < 10; ++round) RewriteAndRead(kRows, RandomValue(random));
  TidyRounds();
  EXPECT_LT(CachedBytes(), 2 * (kRows + 1) * kSweptValueBytes + kSpareCacheBytes);
}

TEST_F(RocksSweeperWithLargeCache, BlocksOfLiveFilesStayHoweverWellTheyCompress) {
  RewriteAndRead(kSweptRows, Bytes(std::string(kSweptValueBytes, 'x')));
  ASSERT_LT(BytesOf(".sst"), kSweptRows * kSweptValueBytes / 10);
  TidyRounds();
  EXPECT_GT(CachedBytes(), kSweptRows * kSweptValueBytes);
}

TEST_F(RocksSweeper, TheSpaceOfErasedRowsComesBackByItself) {
  Fill();
  ASSERT_TRUE(Compact());
  ASSERT_GT(BytesOf(".sst"), kSweptRows * kSweptValueBytes);
  for (int row = 20; row < kSweptRows; ++row) Write(row, row % 3 == 0 ? Bytes("a tombstone") : nullptr);
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 50 * kSweptValueBytes; })) << BytesOf(".sst");
  for (int row = 0; row < 20; ++row) EXPECT_EQ((*store_->ReadRow(RowKeyOf(row)))->size(), kSweptValueBytes);
  EXPECT_EQ(*store_->ReadRow(RowKeyOf(20)), nullptr);
}

TEST_F(RocksSweeper, AlsoWhenTheProcessEndedInBetween) {
  Fill();
  ASSERT_TRUE(Compact());
  for (int row = 20; row < kSweptRows; ++row) Write(row, Bytes("a tombstone"));
  Reopen();
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 50 * kSweptValueBytes; })) << BytesOf(".sst");
}

TEST_F(RocksSweeper, ACrashForgetsLittleOfABurstOfDeletes) {
  Fill();
  for (int row = 0; row < kSweptRows; ++row) Write(row, Bytes("a tombstone"));
  uint64_t saved = 0;
  for (const auto& [area, bytes] : Garbage(world_.path()).counts()) saved += bytes;
  EXPECT_GT(saved, kSweptRows * kSweptValueBytes - (8 << 20));
}

TEST_F(RocksSweeper, ErasedRowsAreEstimatedWhenTheSavedCountsAreDamaged) {
  Fill();
  ASSERT_TRUE(Compact());
  for (int row = 20; row < kSweptRows; ++row) Write(row, nullptr);
  store_.reset();
  world_.Close();
  std::filesystem::resize_file(world_.path() + "/GARBAGE", 12);
  Reopen();
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 50 * kSweptValueBytes; })) << BytesOf(".sst");
}

// The two new rows are the first and the last, so their file overlaps all 80 MB.
TEST_F(RocksSweeper, ACompactionNeedsRoomForAFewFilesAndNotForTheStore) {
  Fill(2 * kSweptRows);
  ASSERT_TRUE(Compact());
  auto contents = Contents(world_.engine(), Table::kRows);
  const std::vector<EngineWrite> batch = {{Table::kRows, contents.begin()->first, Bytes("first")},
                                          {Table::kRows, contents.rbegin()->first, Bytes("last")}};
  ASSERT_TRUE(world_.engine().Apply(batch, Durability::kDisk, {}).ok());
  for (const EngineWrite& write : batch) contents[write.key] = *write.value;
  space_ = {.free_bytes = 25 << 20};
  world_.engine().StartCompaction();
  ASSERT_TRUE(TidyUntil([&] { return world_.engine().CompactionEnded().value_or(true); }));
  EXPECT_EQ(world_.engine().CompactionEnded().status(), absl::OkStatus());
  EXPECT_TRUE(Contents(world_.engine(), Table::kRows) == contents);
}

// The sweep fits, because it knows that little will be left.
TEST_F(RocksSweeper, ACompactionThatFailsLeavesTheGarbageToBeSwept) {
  Fill();
  ASSERT_TRUE(Compact());
  for (int row = 20; row < kSweptRows; ++row) Write(row, Bytes("a tombstone"));
  Reopen();                          // so that no sweep has begun
  space_ = {.free_bytes = 2 << 20};  // less than one file
  world_.engine().StartCompaction();
  ASSERT_TRUE(TidyUntil([&] { return world_.engine().CompactionEnded().value_or(true); }));
  ASSERT_TRUE(absl::IsResourceExhausted(world_.engine().CompactionEnded().status()));
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 50 * kSweptValueBytes; })) << BytesOf(".sst");
}

// Each flush has other versions of the same rows, so a file that overtook an older one would show.
TEST_F(RocksSweeper, ASweepThatDoesNotFitGoesInSmallerSteps) {
  Fill();
  ASSERT_TRUE(Compact());
  std::mt19937_64 random(2);
  for (int flush = 0; flush < 5; ++flush) {
    for (int row = 0; row < 40; ++row) Write(10 * flush + row, RandomValue(random));
    Reopen();
  }
  for (int row = 0; row < kSweptRows; ++row) {
    if (row % 4 < 2) Write(row, nullptr);  // half of each keyspace
  }
  const auto contents = Contents(world_.engine(), Table::kRows);
  space_ = {.free_bytes = 6 << 20, .budget = BudgetFor({8 << 20})};
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 205 * kSweptValueBytes; })) << BytesOf(".sst");
  EXPECT_TRUE(Contents(world_.engine(), Table::kRows) == contents);
}

TEST_F(RocksSweeper, ASweepWithoutRoomWaitsForASnapshotAndNeedsNoReserve) {
  Fill();
  ASSERT_TRUE(Compact());
  auto snapshot = world_.engine().Snapshot().value();
  for (int row = 0; row < kSweptRows; ++row) {
    if (row % 4 < 2) Write(row, nullptr);
  }
  space_ = {.free_bytes = 10 << 20};
  world_.engine().StartCompaction();
  ASSERT_TRUE(TidyUntil([&] { return world_.engine().CompactionEnded().value_or(true); }));
  EXPECT_TRUE(absl::IsResourceExhausted(world_.engine().CompactionEnded().status()));
  TidyRounds();
  snapshot.reset();
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 205 * kSweptValueBytes; })) << BytesOf(".sst");
}

TEST_F(RocksSweeper, OverwrittenValuesAreReclaimedOnlyOnALowDisk) {
  Fill();
  ASSERT_TRUE(Compact());
  Fill(kSweptRows / 2);
  Reopen();
  const auto contents = Contents(world_.engine(), Table::kRows);
  TidyRounds(/*bytes_per_tick=*/250'000);
  ASSERT_GT(BytesOf(".sst"), 600 * kSweptValueBytes);
  space_ = {.free_bytes = 20 << 20, .budget = BudgetFor({24 << 20})};
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 415 * kSweptValueBytes; })) << BytesOf(".sst");
  EXPECT_TRUE(Contents(world_.engine(), Table::kRows) == contents);
}

TEST_F(RocksSweeper, ValuesThatASnapshotKeptInTheLastLevelAreReportedAndReclaimed) {
  Fill();
  auto snapshot = world_.engine().Snapshot().value();
  for (int row = 20; row < kSweptRows; ++row) Write(row, Bytes("a tombstone"));
  ASSERT_TRUE(Compact());
  space_ = {.free_bytes = 20 << 20, .budget = BudgetFor({24 << 20})};
  EXPECT_TRUE(
      TidyUntil([&] { return world_.engine().EstimateSize().garbage_bytes > 370 * kSweptValueBytes; }));
  EXPECT_EQ(world_.engine().EstimateSize().snapshots, 1u);
  snapshot.reset();
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < 25 * kSweptValueBytes; })) << BytesOf(".sst");
}

TEST_F(RocksSweeper, WithinTheReserveASmallShareOfGarbageIsSwept) {
  Fill();
  ASSERT_TRUE(Compact());
  const uint64_t before = BytesOf(".sst");
  for (int row = 0; row < 8; ++row) Write(row, nullptr);
  space_ = {.free_bytes = 7 << 20, .budget = BudgetFor({8 << 20})};
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < before - 7 * kSweptValueBytes; })) << BytesOf(".sst");
}

TEST_F(RocksSweeper, WithoutRoomADropRemovesWholeFilesAndWritesNothing) {
  Fill();
  ASSERT_TRUE(Compact());
  Write(0, Bytes("in a memtable"));
  Engine& engine = world_.engine();
  engine.Tidy({.free_bytes = 1 << 20, .budget = BudgetFor({64 << 20})});
  KeyRange all;
  EXPECT_FALSE(engine.EraseSome(Table::kRows, all).value());
  EXPECT_EQ(Contents(engine, Table::kRows).size(), 1u);
  engine.Tidy({});
  EXPECT_TRUE(engine.EraseSome(Table::kRows, all).value());
}

// A tenth of the rows is more, before compression, than a quarter of the files.
TEST_F(RocksSweeper, RowsThatCompressWellAreNotSweptForATenth) {
  std::mt19937_64 random(1);
  for (int row = 0; row < 3 * kSweptRows; ++row) {
    std::string value = RandomValue(random)->substr(0, kSweptValueBytes / 8);
    value.resize(kSweptValueBytes);
    Write(row, Bytes(std::move(value)));
  }
  ASSERT_TRUE(Compact());
  const uint64_t before = BytesOf(".sst");
  for (int row = 0; row < 3 * kSweptRows; row += 10) Write(row, nullptr);
  for (const bool counted : {false, true}) {
    Reopen(counted);
    TidyRounds();
    EXPECT_GE(BytesOf(".sst"), before) << counted;
  }
  for (int row = 0; row < 3 * kSweptRows; ++row) {
    if (row % 10 == 1 || row % 10 == 2) Write(row, nullptr);
  }
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".sst") < before * 3 / 4; })) << BytesOf(".sst");
}

TEST_F(RocksSweeper, ACompactionThatIsAskedForTakesLittleGarbageToo) {
  EXPECT_TRUE(absl::IsAborted(world_.engine().CompactionEnded().status()));
  Fill();
  ASSERT_TRUE(Compact());
  const uint64_t before = BytesOf(".sst");
  for (int row = 0; row < 10; ++row) Write(row, nullptr);
  ASSERT_TRUE(Compact());
  EXPECT_LT(BytesOf(".sst"), before - 9 * kSweptValueBytes);
  EXPECT_EQ(Contents(world_.engine(), Table::kRows).size(), kSweptRows - 10u);
}

TEST_F(RocksSweeper, ACompactionThatDoesNotFitIsNotBegun) {
  Fill();
  space_ = {.free_bytes = 1 << 20};
  world_.engine().StartCompaction();
  ASSERT_TRUE(TidyUntil([&] { return world_.engine().CompactionEnded().value_or(true); }));
  EXPECT_TRUE(absl::IsResourceExhausted(world_.engine().CompactionEnded().status()));
  space_ = {};
  EXPECT_TRUE(Compact());
}

TEST_F(RocksSweeper, Level0IsMergedIntoTheFirstLevelOnceWritesAndScansPauseAndThereIsRoom) {
  Fill(2 * kSweptRows);  // more than the first level takes
  ASSERT_TRUE(Compact());
  const auto files = [&] { return world_.engine().EstimateSize().files; };
  const uint64_t in_last_level = files().back();
  std::mt19937_64 random(2);
  for (int flush = 0; flush < 3; ++flush) {
    std::vector<EngineWrite> batch;
    for (int row = flush; row < kSweptRows; row += 10)
      batch.push_back({Table::kRows, RowKeyOf(row) + "+", RandomValue(random)});
    ASSERT_TRUE(world_.engine().Apply(batch, Durability::kDisk, {}).ok());
    Reopen();
  }
  TidyRounds(/*bytes_per_tick=*/250'000);
  ASSERT_EQ(files().front(), 3u);
  TidyRounds(/*bytes_per_tick=*/1, /*rows_scanned_per_tick=*/50);
  ASSERT_EQ(files().front(), 3u);
  space_ = {.free_bytes = uint64_t{4} << 30, .budget = BudgetFor({uint64_t{4} << 30})};
  TidyRounds();
  ASSERT_EQ(files().front(), 3u);
  space_ = {};
  EXPECT_TRUE(TidyUntil([&] { return files().front() == 0; }));
  EXPECT_EQ(files().back(), in_last_level);
  EXPECT_EQ(Contents(world_.engine(), Table::kRows).size(), 2 * kSweptRows + 120u);
}

TEST_F(RocksSweeper, LogsGoWhenTheSumsAreSavedAndNotBefore) {
  Fill();
  ASSERT_TRUE(Compact());
  world_.engine().Tidy({});
  Reopen();  // waits for the logs that are being deleted
  EXPECT_GT(BytesOf(".log"), kSweptRows * kSweptValueBytes);
  ASSERT_TRUE(store_->SaveSums().ok());
  Write(0, Bytes("after the save"));
  ASSERT_TRUE(Compact());
  EXPECT_TRUE(TidyUntil([&] { return BytesOf(".log") < 30 * kSweptValueBytes; })) << BytesOf(".log");
  Reopen();
  EXPECT_FALSE(IsInDoubt(*store_, 0));
  EXPECT_EQ(VerifyAll(*store_)->differences, 0u);
}

TEST_F(RocksSweeper, FilesWithWholeIndexesStayReadableAndAreRewritten) {
  Fill();
  const auto contents = Contents(world_.engine(), Table::kRows);
  store_.reset();
  world_.Close();
  {
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const char* name : {"rows", "hints", "default", "collect"})
      families.emplace_back(name, rocksdb::ColumnFamilyOptions());
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(OpenDatabase({}, world_.path(), families, handles, db).ok());
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    all.change_level = true;
    all.target_level = 6;
    for (rocksdb::ColumnFamilyHandle* handle : handles) {
      if (handle == handles.front()) {
        EXPECT_TRUE(db->CompactRange(all, handle, nullptr, nullptr).ok());
      }
      EXPECT_TRUE(db->DestroyColumnFamilyHandle(handle).ok());
    }
  }
  const auto old_files = [&] {
    return std::ranges::count_if(Files(".sst"), [](const std::filesystem::path& file) {
      rocksdb::SstFileReader reader({});
      if (!reader.Open(file).ok()) return false;  // it is being written, or gone
      return reader.GetTableProperties()->column_family_name == "rows" &&
             reader.GetTableProperties()->index_partitions == 0;
    });
  };
  ASSERT_GT(old_files(), 0);
  Reopen();
  EXPECT_TRUE(Contents(world_.engine(), Table::kRows) == contents);
  EXPECT_TRUE(TidyUntil([&] { return old_files() == 0; }));
  EXPECT_TRUE(Contents(world_.engine(), Table::kRows) == contents);
}

TEST(RocksMergeRoom, MergesThatWerePostponedAtTheStartBeginByThemselves) {
  const TemporaryDirectory directory;
  const auto opened = OpenRocks(directory.path(), {.auto_compaction = false}).value();
  rocksdb::ColumnFamilyHandle* const rows = opened->Family(Table::kRows);
  Merging merging;
  merging.Start(*opened->db, {rows}, /*postponed=*/true);
  EXPECT_FALSE(merging.stopped()) << "the sweeper may work";
  const auto merges = [&] { return !opened->db->GetOptions(rows).disable_auto_compactions; };
  EXPECT_FALSE(merges());
  for (const absl::Time end = absl::Now() + absl::Minutes(1); !merges() && absl::Now() < end;)
    absl::SleepFor(absl::Milliseconds(50));
  EXPECT_TRUE(merges());
  EXPECT_TRUE(merging.keeps_up(*rows));
}

TEST(RocksMergeRoom, AMergeWaitsUnlessThePutsDuringItFitToo) {
  const TemporaryDirectory directory;
  const RocksOptions options = {.write_buffer_bytes = 8 << 20};  // four flushes are 16 MiB
  const std::shared_ptr<OpenedRocks> opened = OpenRocks(directory.path(), options).value();
  const std::unique_ptr<Engine> engine = MakeRocksEngine(directory.path(), options, opened);
  rocksdb::ColumnFamilyHandle* const rows = opened->Family(Table::kRows);
  for (int file = 0; file < 6; ++file) {  // 0.6 MB in level 0
    ASSERT_TRUE(opened->db->Put({}, rows, "key", std::string(100'000, 'v')).ok());
    ASSERT_TRUE(opened->db->Flush({}, rows).ok());
  }
  const auto merges_with = [&](uint64_t free_mib, uint64_t reserve_mib) {
    engine->Tidy({.free_bytes = free_mib << 20, .budget = BudgetFor({reserve_mib << 20})});
    return opened->merging->keeps_up(*rows);
  };
  EXPECT_TRUE(merges_with(10, 16)) << "within the reserve there are no puts";
  EXPECT_TRUE(merges_with(18, 1));
  EXPECT_FALSE(merges_with(17, 1));
}

}  // namespace
}  // namespace gyre
