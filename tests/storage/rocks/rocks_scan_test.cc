// A scan is complete or says that it is not, wherever a table is damaged or cannot be opened; and what merges
// tables loses nothing of them.
#include <gtest/gtest.h>
#include <rocksdb/sst_file_reader.h>

#include "tests/storage/at_once.h"
#include "tests/storage/many_tables.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

struct DamagedPlace {
  std::string name;
  uint64_t offset = 0;
};

std::vector<DamagedPlace> PlacesOf(const ManyTables::Table& table) {
  constexpr uint64_t kTrailer = 5;  // of a block
  // The one partition of the filter and its index come before those of the index.
  const uint64_t index = table.data_bytes + table.filter_bytes + 2 * kTrailer;
  return {{"first block", 100},
          {"middle block", table.data_bytes / 2},
          {"filter", table.data_bytes + 2},
          {"index", index + 2},
          {"top of the index", index + table.index_bytes - 2 * kTrailer},
          {"footer", table.bytes - 50},
          {"magic number", table.bytes - 4}};
}

struct Scanned {
  absl::Status status;
  std::map<std::string, std::string> rows;
};

template <typename Source>
Scanned ScanAll(Source& source, const KeyRange& range = {}) {
  Scanned scanned;
  scanned.status = source.Scan(Table::kRows, range, [&](std::string_view key, std::string_view value) {
    scanned.rows.emplace(key, value);
    return true;
  });
  return scanned;
}

Scanned ReadBackward(Engine& engine) {
  Scanned scanned;
  scanned.status =
      engine.ReadRange({}, Direction::kBackward, [&](std::string_view key, std::string_view value) {
        EXPECT_TRUE(scanned.rows.empty() || key < scanned.rows.begin()->first);
        scanned.rows.emplace(key, value);
        return true;
      });
  return scanned;
}

class RocksScan : public testing::Test {
 protected:
  void ExpectCompleteOrError(const Scanned& scanned) {
    if (scanned.status.ok()) {
      EXPECT_EQ(scanned.rows.size(), tables_.content().size()) << "it ended early, and said OK";
      EXPECT_TRUE(scanned.rows == tables_.content());
    } else {
      EXPECT_TRUE(absl::IsDataLoss(scanned.status)) << scanned.status;
      // Who stops early never hears of the error.
      EXPECT_TRUE(std::ranges::includes(tables_.content(), scanned.rows)) << "it showed a row of before";
    }
  }

  ManyTables tables_;
};

TEST_F(RocksScan, WhateverIsDamagedOfATable) {
  ASSERT_GT(tables_.tables().size(), 250u);
  size_t failed = 0;
  for (const ManyTables::Table& table : tables_.SomeOfEachLevel()) {
    for (const DamagedPlace& place : PlacesOf(table)) {
      SCOPED_TRACE(place.name + " of table " + std::to_string(table.index) + " of " +
                   std::to_string(table.others) + " on level " + std::to_string(table.level));
      FlipByte(table.path, place.offset, 1);
      {
        const auto engine = tables_.Open();
        EXPECT_TRUE(engine.ok() || absl::IsDataLoss(engine.status())) << engine.status();
        failed += !engine.ok();
        if (engine.ok()) {
          const Scanned scanned = ScanAll(**engine);
          ExpectCompleteOrError(scanned);
          failed += !scanned.status.ok();
          ExpectCompleteOrError(ReadBackward(**engine));
          const auto snapshot = (*engine)->Snapshot();
          ASSERT_TRUE(snapshot.ok());
          ExpectCompleteOrError(ScanAll(**snapshot));
        }
      }
      FlipByte(table.path, place.offset, 1);
    }
  }
  EXPECT_GT(failed, 40u);
  const auto engine = tables_.Open();
  ASSERT_TRUE(engine.ok());
  EXPECT_TRUE(ScanAll(**engine).rows == tables_.content());
}

// As where a process has too many files open: that passes, and is no damage.
TEST_F(RocksScan, ATableThatCannotBeOpenedJustNow) {
  const auto engine = tables_.Open();
  ASSERT_TRUE(engine.ok()) << engine.status();
  size_t failed = 0;
  for (uint64_t after = 0;; after += 7) {
    const uint64_t refused = tables_.files().refused();
    tables_.files().Inject({.ops = kOpOpen,
                            .after = after,
                            .count = 1,
                            .status = rocksdb::IOStatus::IOError("while open a file: Too many open files")});
    const Scanned scanned = ScanAll(**engine);
    tables_.files().Calm();
    if (tables_.files().refused() == refused) break;
    EXPECT_TRUE(absl::IsUnavailable(scanned.status)) << after << ": " << scanned.status;
    failed += 1;
    const Scanned again = ScanAll(**engine, {.begin = "", .end = tables_.content().begin()->first});
    EXPECT_TRUE(again.status.ok()) << again.status;
  }
  EXPECT_GT(failed, 3u);
  const Scanned scanned = ScanAll(**engine);
  EXPECT_TRUE(scanned.status.ok()) << scanned.status;
  EXPECT_TRUE(scanned.rows == tables_.content());
}

// What was merged would be gone for good.
TEST(RocksMerge, FailsAtADamagedTableAndLosesNothing) {
  int merges = 0;
  for (const int level : {5, 6}) {
    for (size_t place = 0; place < 6; ++place) {
      const ManyTables tables;
      const auto table = std::ranges::find_if(tables.tables(), [&](const auto& each) {
        return each.level == level && each.index == each.others - 2;
      });
      const auto [name, offset] = PlacesOf(*table)[place];
      if (name == "filter") continue;  // nobody needs it for that
      SCOPED_TRACE(name + " of a table on level " + std::to_string(level));
      FlipByte(table->path, offset, 1);
      if (const auto opened = tables.OpenRocks(); opened.ok()) {
        rocksdb::CompactRangeOptions all;
        all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
        const rocksdb::Status merged =
            (*opened)->db->CompactRange(all, (*opened)->Family(Table::kRows), nullptr, nullptr);
        EXPECT_TRUE(merged.IsCorruption()) << merged.ToString();
        ++merges;
      }
      FlipByte(table->path, offset, 1);
      const auto engine = tables.Open();
      ASSERT_TRUE(engine.ok()) << engine.status();
      const Scanned scanned = ScanAll(**engine);
      ASSERT_TRUE(scanned.status.ok()) << scanned.status;
      EXPECT_TRUE(scanned.rows == tables.content()) << scanned.rows.size();
    }
  }
  EXPECT_GE(merges, 4);
}

// In a large file the index has many partitions. A damaged one costs that file at most.
TEST(RocksIndexPartition, ThatIsDamagedEndsAScanAndIsPassedOverByARebuild) {
  constexpr size_t kEntries = 40'000;
  RocksWorld world;
  std::vector<EngineWrite> writes;
  writes.reserve(kEntries);
  for (size_t i = 0; i < kEntries; ++i)
    writes.push_back({Table::kRows, RowKeyOf(static_cast<int>(i)), Bytes(std::string(100, 'v'))});
  ASSERT_TRUE(world.engine().Apply(writes, Durability::kDisk, {}).ok());
  world.Reopen();
  constexpr size_t kInAnotherFile = 10;
  ASSERT_TRUE(world.engine().Apply(std::span(writes).first(kInAnotherFile), Durability::kDisk, {}).ok());
  world.Reopen();
  world.Close();
  const std::filesystem::path file = Largest(world.path(), ".sst");
  rocksdb::SstFileReader reader({});
  ASSERT_TRUE(reader.Open(file).ok());
  const rocksdb::TableProperties sizes = *reader.GetTableProperties();
  ASSERT_GE(sizes.index_partitions, 4u);
  FlipByte(file, sizes.data_size + sizes.filter_size + sizes.index_size / 2);

  if (const auto engine = RocksEngine::Open(world.path()); engine.ok()) {
    EXPECT_TRUE(absl::IsDataLoss(ScanAll(**engine).status));
    EXPECT_TRUE(absl::IsDataLoss(ReadBackward(**engine).status));
    for (const EngineWrite& write : writes)
      ASSERT_FALSE(absl::IsNotFound((*engine)->Get(Table::kRows, write.key).status()));
  }
  struct : Remains::Reader {
    bool Entry(std::string_view, std::string_view) override { return ++entries > 0; }
    void Damage(const absl::Status&) override { ++places; }
    bool GoOn() override { return ++steps < 10'000; }
    size_t entries = 0;
    size_t places = 0;
    size_t steps = 0;
  } counted;
  const TemporaryDirectory scratch;
  const auto remains = RocksEngine::OpenDamaged(world.path(), scratch.path());
  ASSERT_TRUE(remains.ok()) << remains.status();
  EXPECT_EQ((*remains)->Scan(Table::kRows, {"", "\xff"}, counted), absl::OkStatus());
  EXPECT_GE(counted.places, 1u);
  EXPECT_GE(counted.entries, kInAnotherFile);
  EXPECT_LT(counted.steps, 100u);
}

// Earlier releases dropped keyspaces by deletions of ranges, for which nobody looks any more.
TEST(RocksRangeDeletions, AreErasedForGoodWhenTheRangeIsErasedAgain) {
  RocksWorld world;
  const auto put = [&](int rows) {
    for (int i = 0; i < rows; ++i) {
      const EngineWrite write{Table::kRows, RowKeyOf(i), Bytes("v")};
      ASSERT_TRUE(world.engine().Apply({&write, 1}, Durability::kMemory, {}).ok());
    }
  };
  put(100);
  world.Close();
  {
    const auto opened = OpenRocks(world.path(), {});
    ASSERT_TRUE(opened.ok()) << opened.status();
    ASSERT_TRUE((*opened)
                    ->db
                    ->DeleteRange(rocksdb::WriteOptions(), (*opened)->Family(Table::kRows), RowKeyFloor(1, 0),
                                  RowKeyCeiling(1, UINT64_MAX))
                    .ok());
  }
  world.Reopen();
  const KeyRange dropped = {.begin = RowKeyFloor(1, 0), .end = RowKeyCeiling(1, UINT64_MAX)};
  EXPECT_EQ(Contents(world.engine(), Table::kRows, dropped).size(), 50u);
  EXPECT_TRUE(world.engine().Get(Table::kRows, RowKeyOf(1)).ok()) << "all reads agree";
  ASSERT_TRUE(EraseRange(world.engine(), Table::kRows, dropped).ok());
  for (int life = 0; life < 2; ++life) {
    EXPECT_EQ(Contents(world.engine(), Table::kRows).size(), 50u);
    world.Reopen();
  }
}

}  // namespace
}  // namespace gyre
