// Who may wait for whom: the threads on which RocksDB writes tables.
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <map>
#include <sys/resource.h>

#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

// How many threads of this process, whose name begins so, run at each nice level.
std::map<int, int> NiceLevels(const std::string& name) {
  std::map<int, int> levels;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream file(task.path() / "comm");
    std::string comm;
    std::getline(file, comm);
    const auto id = static_cast<id_t>(std::stoul(task.path().filename()));
    if (comm.starts_with(name)) ++levels[getpriority(PRIO_PROCESS, id)];
  }
  return levels;
}

// Small reads wait for a processor behind nothing but requests. How long is what tests/bench/large_values
// measures.
TEST(RocksThreads, Case86_TablesAreWrittenBehindRequests) {
  constexpr uint64_t kRowsWritten = 200;
  RocksWorld world(kSmall);
  Store store(world.engine());
  for (uint64_t i = 0; i < kRowsWritten; ++i) {
    const RowWrite row{MakeRowKey(0, i, "large"), nullptr, Bytes(std::string(64 << 10, 'v'))};
    ASSERT_TRUE(store.Commit({&row, 1}, {}, Durability::kMemory).ok());
  }
  world.Close();  // waits for the tables
  const std::map<int, int> all_step_back = {{10, 1}};
  EXPECT_EQ(NiceLevels("rocksdb:high"), all_step_back) << "flushes";
  EXPECT_EQ(NiceLevels("rocksdb:low"), all_step_back) << "compactions";
}

}  // namespace
}  // namespace gyre
