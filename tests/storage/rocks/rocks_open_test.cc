// What opening a store makes of its logs.
#include "storage/rocks/rocks_open.h"

#include <filesystem>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "storage/rocks/rocks_preallocation.h"
#include "storage/rocks/rocks_pressure.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

TEST(RocksOpen, ALogOfManyMemtablesBecomesOneFile) {
  constexpr size_t kMemtableBytes = 256 << 10;
  const RocksOptions options = {.write_buffer_bytes = kMemtableBytes * 2 * kMemtablesPerFlush,
                                .auto_compaction = false};
  for (const bool damaged : {false, true}) {
    const TemporaryDirectory directory;
    std::shared_ptr<OpenedRocks> store = OpenRocks(directory.path(), options).value();
    const auto rows = [&] { return store->Family(Table::kRows); };
    const std::string value(kMemtableBytes / 64, 'v');
    for (int row = 0; row < 8 * 64; ++row)
      ASSERT_TRUE(store->db->Put(rocksdb::WriteOptions(), rows(), std::to_string(row), value).ok());
    ASSERT_EQ(FilesAtLevel(*store->db, rows(), 0), 0U);
    const rocksdb::Options before = store->db->GetOptions(rows());

    store.reset();
    store = OpenRocks(directory.path(), options, damaged).value();
    EXPECT_EQ(FilesAtLevel(*store->db, rows(), 0), 1U);
    EXPECT_EQ(store->db->GetOptions(rows()).write_buffer_size, before.write_buffer_size);
    EXPECT_EQ(store->db->GetOptions(rows()).arena_block_size, before.arena_block_size);
  }
}

TEST(RocksOpen, TheLogAfterAReplayTakesLittleSpaceInAdvance) {
  constexpr size_t kMemtableBytes = 1 << 20;
  const RocksOptions options = {.write_buffer_bytes = kMemtableBytes * 2 * kMemtablesPerFlush};
  const TemporaryDirectory directory;
  std::shared_ptr<OpenedRocks> store = OpenRocks(directory.path(), options).value();
  const auto put = [&](const std::string& value) {
    return store->db->Put(rocksdb::WriteOptions(), store->Family(Table::kRows), "cart", value).ok();
  };
  ASSERT_TRUE(put(std::string(2 * kMemtableBytes, 'v')));
  store.reset();
  store = OpenRocks(directory.path(), options).value();
  ASSERT_TRUE(put("milk"));

  size_t allocated = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory.path())) {
    struct stat file = {};
    if (entry.path().extension() == ".log" && stat(entry.path().c_str(), &file) == 0)
      allocated += static_cast<size_t>(file.st_blocks) * 512;
  }
  EXPECT_GT(allocated, 0U);
  EXPECT_LT(allocated, 2 * kPreallocationStepBytes);
}

}  // namespace
}  // namespace gyre
