// Writes go on, for as long as one likes, where tables cannot be merged because one of them is damaged.
#include <absl/synchronization/notification.h>
#include <atomic>
#include <gtest/gtest.h>
#include <rocksdb/file_system.h>

#include "storage/rocks/rocks_open.h"
#include "storage/time/steady_now.h"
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

// Holds up the first flush.
class HeldFlush final : public rocksdb::FileSystemWrapper {
 public:
  HeldFlush() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "HeldFlush"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (name.ends_with(".sst") && !begun.HasBeenNotified()) {
      begun.Notify();
      released.WaitForNotification();
    }
    return target()->NewWritableFile(name, options, file, debug);
  }

  absl::Notification begun;
  absl::Notification released;
};

TEST(RocksStalls, AFlushThatBeganEarlierDoesNotRestoreTheLimits) {
  const TemporaryDirectory directory;
  const auto files = std::make_shared<HeldFlush>();
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(files);
  const auto store = OpenRocks(directory.path(), {.env = env.get()}).value();
  rocksdb::DB& db = *store->db;
  rocksdb::ColumnFamilyHandle* const rows = store->Family(Table::kRows);
  const auto comes_true = [](const auto& condition) {
    for (const absl::Time end = SteadyNow() + absl::Seconds(30); SteadyNow() < end;
         std::this_thread::yield()) {
      if (condition()) return true;
    }
    return false;
  };
  ASSERT_TRUE(db.SetOptions(rows, {{"level0_stop_writes_trigger", "1"}}).ok());
  ASSERT_TRUE(db.Put({}, rows, "a", "1").ok());
  std::thread flush([&] { EXPECT_TRUE(db.Flush({}, rows).ok()); });
  files->begun.WaitForNotification();
  store->merging->Postpone(*rows, absl::Hours(1));
  EXPECT_TRUE(comes_true([&] { return db.GetOptions(rows).disable_auto_compactions; }));
  files->released.Notify();
  flush.join();
  rocksdb::WriteOptions at_once;
  at_once.no_slowdown = true;
  EXPECT_TRUE(comes_true([&] { return db.Put(at_once, rows, "b", "2").ok(); }));
}

}  // namespace
}  // namespace gyre
