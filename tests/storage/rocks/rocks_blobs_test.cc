// Large values in blob files: their space comes back, they can be left again, and damage costs what it hits.
#include <absl/time/clock.h>
#include <gtest/gtest.h>
#include <random>
#include <thread>

#include "tests/storage/at_once.h"
#include "tests/storage/rocks/rocks_world.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

struct BlobFiles : testing::Test, Remains::Reader {
  static constexpr int kRows = 40;  // every second one is large; all fit into one memtable
  static constexpr uint64_t kLargeBytes = 70'000;

  void SetUp() override {
    Open(true);
    for (int i = 0; i < kRows; ++i) Write(i);
    Open(true);
    ASSERT_GT(BytesOfBlobs(), kRows / 2 * kLargeBytes);
  }
  void Open(bool blob_files) {
    engine.reset();
    engine = *RocksEngine::Open(store.path(), {.blob_files = blob_files});
  }
  void Write(int i) {
    std::string& value = rows[RowKeyOf(i)];
    value.resize(i % 2 == 0 ? kLargeBytes : 100);
    for (char& byte : value) byte = static_cast<char>(random());
    const EngineWrite write = {Table::kRows, RowKeyOf(i), Bytes(value)};
    ASSERT_TRUE(engine->Apply({&write, 1}, Durability::kMemory, "").ok());
  }
  uint64_t BytesOfBlobs() const {
    uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(store.path())) {
      std::error_code gone;
      const uint64_t size = file.file_size(gone);
      if (!gone && file.path().extension() == ".blob") bytes += size;
    }
    return bytes;
  }
  bool BlobsShrinkTo(uint64_t bytes) const {
    for (const absl::Time end = absl::Now() + absl::Seconds(30); absl::Now() < end;
         std::this_thread::yield()) {
      if (BytesOfBlobs() <= bytes) return true;
    }
    return false;
  }
  // How many rows are left; each is right.
  int Salvaged() {
    engine.reset();
    const TemporaryDirectory scratch;
    const auto remains = RocksEngine::OpenDamaged(store.path(), scratch.path());
    entries = 0;
    EXPECT_EQ((*remains)->Scan(Table::kRows, {"", "\xff"}, *this), absl::OkStatus());
    return entries;
  }
  bool Entry(std::string_view key, std::string_view value) override {
    EXPECT_TRUE(rows.at(std::string(key)) == value);
    ++entries;
    return true;
  }
  void Damage(const absl::Status&) override { ++places; }
  bool GoOn() override { return true; }

  TemporaryDirectory store;
  std::unique_ptr<Engine> engine;
  std::map<std::string, std::string> rows;
  std::mt19937 random{1};
  int entries = 0;
  int places = 0;
};

TEST_F(BlobFiles, SwitchedOffTheyGoBackIntoSstFiles) {
  EXPECT_GE(engine->EstimateSize().bytes, BytesOfBlobs());
  Open(false);
  EXPECT_TRUE(BlobsShrinkTo(0));
  EXPECT_TRUE(Contents(*engine, Table::kRows) == rows);
}

TEST_F(BlobFiles, OneLiveValueDoesNotKeepAFileOfGarbage) {
  for (int round = 1; round <= 7; ++round) {  // the eighth file brings about a compaction
    for (int i = 2 * round; i < kRows; ++i) Write(i);
    Open(true);
  }
  EXPECT_TRUE(BlobsShrinkTo((kRows / 2 + 1) * kLargeBytes));
  EXPECT_TRUE(Contents(*engine, Table::kRows) == rows);
}

TEST_F(BlobFiles, OnALowDiskLessThanAThirdOfGarbageIsCollected) {
  for (int i = 0; i < kRows / 4; ++i) Write(i);
  Open(true);
  const uint64_t live = (kRows / 2 + 1) * kLargeBytes;
  bool shrunk = false;
  for (const absl::Time end = absl::Now() + absl::Seconds(30); !shrunk && absl::Now() < end;
       std::this_thread::yield()) {
    engine->Tidy({.free_bytes = 3 << 20, .budget = BudgetFor({4 << 20})});
    shrunk = BytesOfBlobs() <= live;
  }
  EXPECT_TRUE(shrunk);
  EXPECT_TRUE(Contents(*engine, Table::kRows) == rows);
}

TEST_F(BlobFiles, WhatIsErasedLeavesTheDiskWithoutFurtherWrites) {
  ASSERT_TRUE(EraseRange(*engine, Table::kRows, {}).ok());
  EXPECT_TRUE(BlobsShrinkTo(0));
}

TEST_F(BlobFiles, AlsoWhenItWasErasedBeforeAStart) {
  for (const auto& [key, value] : rows) {
    const EngineWrite erase = {Table::kRows, key, nullptr};
    ASSERT_TRUE(engine->Apply({&erase, 1}, Durability::kMemory, "").ok());
  }
  Open(true);
  EXPECT_TRUE(BlobsShrinkTo(0));
}

TEST_F(BlobFiles, ARottenBlobFailsTheScanAndCostsOneRow) {
  FlipByte(Largest(store.path(), ".blob"), 3 * kLargeBytes + kLargeBytes / 2);
  EXPECT_TRUE(absl::IsDataLoss(engine->Scan(Table::kRows, {}, [](auto, auto) { return true; })));
  EXPECT_EQ(Salvaged(), kRows - 1);
  EXPECT_EQ(places, 1);
}

TEST_F(BlobFiles, AFileThatIsCutOffOrGoneCostsNoSmallRow) {
  const std::filesystem::path file = Largest(store.path(), ".blob");
  std::filesystem::resize_file(file, 3 * kLargeBytes);
  EXPECT_EQ(Salvaged(), kRows / 2);
  std::filesystem::remove(file);
  EXPECT_EQ(Salvaged(), kRows / 2);
}

TEST_F(BlobFiles, TheyAreReadAboveAnSstFileThatIsGone) {
  const std::filesystem::path older = Largest(store.path(), ".sst");
  for (int i = 0; i < kRows; ++i) Write(i);
  Open(true);
  std::filesystem::remove(older);
  EXPECT_EQ(Salvaged(), kRows);
}

}  // namespace
}  // namespace gyre
