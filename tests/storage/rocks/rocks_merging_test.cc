// Writes go on, for as long as one likes, where tables cannot be merged because one of them is damaged.
#include <atomic>
#include <gtest/gtest.h>

#include "tests/storage/rocks/rocks_world.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

class RocksMerging : public testing::Test {
 protected:
  static constexpr int kRowsOfATable = 64;  // or fewer
  static constexpr int kWouldStop = 40;     // tables that wait to be merged, and more than what stops writes

  absl::Status Write(int rows) {
    for (int i = 0; i < rows; ++i) {
      std::string value(4000, '\0');
      for (char& byte : value) byte = static_cast<char>(random_());
      const EngineWrite write{Table::kRows, RowKeyOf(written_++ % 1000), Bytes(value)};
      newest_[write.key] = value;
      if (absl::Status status = world_.engine().Apply({&write, 1}, Durability::kMemory, {}); !status.ok()) {
        return status;
      }
    }
    return absl::OkStatus();
  }
  size_t Tables() const {
    size_t tables = 0;
    for (const auto& entry : std::filesystem::directory_iterator(world_.path())) {
      tables += entry.path().extension() == ".sst";
    }
    return tables;
  }

  std::atomic<int> met_ = 0;
  RocksWorld world_{{.cache_bytes = 1 << 20,
                     .write_buffer_bytes = 256 << 10,
                     .log_bytes_max = 1 << 20,
                     .met_damage = [this](const absl::Status& what) { met_ += absl::IsDataLoss(what); }}};
  std::mt19937_64 random_{1};
  int written_ = 0;
  std::map<std::string, std::string> newest_;
};

TEST_F(RocksMerging, WritesGoOnWhereADamagedTableCannotBeMerged) {
  ASSERT_TRUE(Write(2000).ok());
  world_.Close();
  const std::filesystem::path table = Largest(world_.path(), ".sst");
  FlipByte(table, std::filesystem::file_size(table) / 2);
  for (int life = 0; life < 2; ++life) {
    SCOPED_TRACE("life " + std::to_string(life));
    met_ = 0;  // a compaction may meet the damage while the store still opens
    world_.Reopen();
    const size_t tables = Tables();
    ASSERT_EQ(Write(3 * kWouldStop * kRowsOfATable), absl::OkStatus());
    // Level 0 is merged with itself, in the background, after a flush.
    // On a busy machine, no compaction may have reached the damage yet.
    const auto is_left = [&] { return met_ > 0 && world_.engine().WriteBacklog().left; };
    for (int i = 0; i < 1000 && (!is_left() || Tables() >= tables + kWouldStop); ++i) {
      ASSERT_EQ(Write(kRowsOfATable), absl::OkStatus());
    }
    EXPECT_LT(Tables(), tables + kWouldStop);
    EXPECT_GT(met_, 0);
    EXPECT_TRUE(world_.engine().WriteBacklog().left);
    EXPECT_FALSE(world_.engine().WriteBacklog().stopped);
    for (const auto& [key, value] : newest_) EXPECT_TRUE(*world_.engine().Get(Table::kRows, key) == value);
    EXPECT_TRUE(absl::IsDataLoss(world_.engine().Scan(Table::kRows, {}, [](auto, auto) { return true; })));
    world_.Close();
  }
  // As if the disk had thought better of it: what was left is merged, and meanwhile nobody waits for that.
  FlipByte(table, std::filesystem::file_size(table) / 2);
  // Many more wait where a release before 0.3 has met the damage. Each start flushes the log into one.
  for (int i = 0; i < kWouldStop; ++i) {
    const auto engine = RocksEngine::Open(world_.path(), {.auto_compaction = false});
    const EngineWrite write{Table::kRows, RowKeyOf(i), Bytes("value")};
    ASSERT_TRUE((*engine)->Apply({&write, 1}, Durability::kMemory, {}).ok());
  }
  ASSERT_GE(Tables(), size_t{kWouldStop});
  world_.Reopen();
  ASSERT_EQ(Write(20 * kRowsOfATable), absl::OkStatus());
  EXPECT_FALSE(world_.engine().WriteBacklog().left);
  EXPECT_EQ(Contents(world_.engine(), Table::kRows).size(), 1000u);
}

}  // namespace
}  // namespace gyre
