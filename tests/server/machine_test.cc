// How much memory a node finds, and how it divides what it has.
#include "server/datadir/machine.h"

#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>

#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

constexpr uint64_t kMebi = 1 << 20;

class MachineTest : public testing::Test {
 protected:
  void File(const std::string& name, const std::string& content) const {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << content;
  }
  uint64_t Allowed() const { return ReadGroupLimits(root_.path()).memory_bytes.value_or(0); }

  TemporaryDirectory root_;
};

TEST_F(MachineTest, TheLowestLimitOfAllGroupsAboveCounts) {
  EXPECT_FALSE(ReadGroupLimits(root_.path()).readable);
  File("/proc/self/cgroup", "0::/system.slice/gyred.service\n");
  File("/sys/fs/cgroup/system.slice/gyred.service/memory.max", "max\n");
  EXPECT_EQ(Allowed(), 0u);
  File("/sys/fs/cgroup/system.slice/memory.max", "1073741824\n");
  EXPECT_EQ(Allowed(), 1024 * kMebi);
  File("/sys/fs/cgroup/system.slice/gyred.service/memory.high", "268435456\n");
  EXPECT_EQ(Allowed(), 256 * kMebi);
}

TEST_F(MachineTest, AQuotaOfProcessorTimeIsRoundedUpToCores) {
  File("/proc/self/cgroup", "0::/a\n5:cpu,cpuacct:/b\n");
  File("/sys/fs/cgroup/a/cpu.max", "max 100000\n");
  File("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
  File("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(ReadGroupLimits(root_.path()).cores, std::nullopt);
  File("/sys/fs/cgroup/a/cpu.max", "250000 100000\n");
  EXPECT_EQ(ReadGroupLimits(root_.path()).cores, 3u);
  File("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "200000\n");
  EXPECT_EQ(ReadGroupLimits(root_.path()).cores, 2u);
}

TEST_F(MachineTest, AContainerSeesItsOwnGroupAtTheTop) {
  File("/proc/self/cgroup", "5:cpu,cpuacct:/docker/4f\n4:memory:/docker/4f\n");
  File("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(Allowed(), 0u);
  File("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
  EXPECT_EQ(Allowed(), 512 * kMebi);
}

TEST(StoreSizes, TheThreePartsMakeTheSetting) {
  for (const uint64_t memory : {16 * kMebi, 128 * kMebi, 1024 * kMebi, 65536 * kMebi}) {
    const StoreSizes sizes = SizesFor(memory, {});
    EXPECT_EQ(sizes.rocks.cache_bytes + sizes.rocks.write_buffer_bytes + sizes.row_cache_bytes, memory);
    EXPECT_GE(sizes.rocks.cache_bytes, memory * 5 / 8);
  }
  EXPECT_EQ(SizesFor(0, {}).rocks.cache_bytes, 10 * kMebi);
}

TEST(StoreSizes, SeveralNodesDivideAllButTheOpenFiles) {
  const Machine part = PartOf({.memory_bytes = 64, .cores = 16, .open_files = 1024, .disk_bytes = 400}, 4);
  EXPECT_EQ(part.memory_bytes, 16u);
  EXPECT_EQ(part.cores, 4);
  EXPECT_EQ(part.open_files, 1024u);
  EXPECT_EQ(part.disk_bytes, 100u);
  EXPECT_EQ(PartOf({.cores = 2}, 4).cores, 1);
  EXPECT_EQ(PartOf({}, 4).cores, 0) << "what is not known stays so";
}

TEST(StoreSizes, ThreadsAndFilesFollowTheMachine) {
  const RocksOptions large =
      SizesFor(1024 * kMebi, {.cores = 8, .open_files = 1 << 20, .disk_bytes = kMebi * kMebi}).rocks;
  EXPECT_EQ(large.compaction_threads, 4);
  EXPECT_EQ(large.open_files, 65536);
  EXPECT_EQ(large.write_buffer_bytes, 256 * kMebi);
  EXPECT_EQ(large.file_bytes, 64 * kMebi);
  const RocksOptions small =
      SizesFor(1024 * kMebi, {.cores = 1, .open_files = 1024, .disk_bytes = 256 * kMebi}).rocks;
  EXPECT_EQ(small.compaction_threads, 1);
  EXPECT_EQ(small.open_files, 512);
  EXPECT_EQ(small.write_buffer_bytes, 16 * kMebi);
  EXPECT_EQ(small.file_bytes, 2 * kMebi);
}

TEST(NetworkBytes, FollowTheStoreAndFitBesideIt) {
  EXPECT_EQ(NetworkBytesFor(256 * kMebi, {.memory_bytes = 1024 * kMebi}), 64 * kMebi);
  EXPECT_EQ(NetworkBytesFor(256 * kMebi, {.memory_bytes = 65536 * kMebi}), 64 * kMebi);
  EXPECT_EQ(NetworkBytesFor(1024 * kMebi, {.memory_bytes = 4096 * kMebi}), 256 * kMebi);
  EXPECT_EQ(NetworkBytesFor(1024 * kMebi, {}), 256 * kMebi);
  EXPECT_EQ(NetworkBytesFor(3328 * kMebi, {.memory_bytes = 4096 * kMebi}), 64 * kMebi);
  EXPECT_EQ(NetworkBytesFor(16384 * kMebi, {.memory_bytes = 65536 * kMebi}), 512 * kMebi);
}

}  // namespace
}  // namespace gyre
