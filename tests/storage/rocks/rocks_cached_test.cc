// GetCached tells the truth or nothing, and never reads a file.
#include <fstream>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <string>

#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

// The calls of read and pread that this thread has made, without those of this function.
uint64_t ReadCallsOfThisThread() {
  std::ifstream io("/proc/thread-self/io");
  std::string name;
  uint64_t number = 0;
  while (io >> name >> number && name != "syscr:") {
  }
  thread_local uint64_t own = 0;
  return number - own++;
}

// With far more files than may be open, and far more blocks than the cache holds.
TEST(RocksCached, ItIsRightOrSilentAndReadsNothing) {
  constexpr int kKeys = 20'000;
  RocksWorld world(
      {.cache_bytes = 256 << 10, .write_buffer_bytes = 256 << 10, .file_bytes = 32 << 10, .open_files = 20});
  std::mt19937_64 random(1);
  std::map<std::string, std::string> expected;
  for (int i = 0; i < 2 * kKeys; ++i) {
    const std::string key = RowKeyOf(static_cast<int>(random() % kKeys));
    const EngineWrite write = {Table::kRows, key,
                               i % 5 == 0 ? nullptr : Bytes(std::to_string(random()) + std::string(80, 'v'))};
    ASSERT_TRUE(world.engine().Apply({&write, 1}, Durability::kMemory, {}).ok());
    expected[key] = write.value ? *write.value : "";
  }
  world.Reopen();
  int told = 0;
  int silent = 0;
  std::string key;
  for (int i = 0; i < 5000; ++i) {
    // Any key may push the few hot ones out, but not one that was read just before.
    if (i % 3 != 2) key = RowKeyOf(static_cast<int>(random() % (i % 3 == 0 ? kKeys : 10)));
    const uint64_t reads = ReadCallsOfThisThread();
    const auto cached = world.engine().GetCached(Table::kRows, key);
    ASSERT_EQ(ReadCallsOfThisThread(), reads);
    ++(cached ? told : silent);
    const absl::StatusOr<std::string> value = cached ? *cached : world.engine().Get(Table::kRows, key);
    ASSERT_EQ(value.status().code(),
              expected[key].empty() ? absl::StatusCode::kNotFound : absl::StatusCode::kOk);
    ASSERT_EQ(value.value_or(""), expected[key]);
  }
  EXPECT_GT(told, 100);
  EXPECT_GT(silent, 100);
}

TEST(RocksCached, AFetchTellsWhetherItReadAFileAndMayLeaveTheCacheAlone) {
  RocksWorld world;
  const EngineWrite write = {Table::kRows, RowKeyOf(1), Bytes("v")};
  ASSERT_TRUE(world.engine().Apply({&write, 1}, Durability::kDisk, {}).ok());
  const auto reads_a_file = [&](Engine::Blocks blocks) {
    const Engine::Fetched fetched = world.engine().Fetch(Table::kRows, RowKeyOf(1), blocks);
    EXPECT_EQ(fetched.value.value_or(""), "v");
    return fetched.from_file;
  };
  EXPECT_FALSE(reads_a_file(Engine::Blocks::kKeep));
  world.Reopen();
  EXPECT_TRUE(reads_a_file(Engine::Blocks::kForget));
  EXPECT_TRUE(reads_a_file(Engine::Blocks::kKeep));
  EXPECT_FALSE(reads_a_file(Engine::Blocks::kForget));
}

}  // namespace
}  // namespace gyre
