// The steps in which new files are preallocated.
#include "storage/rocks/rocks_preallocation.h"

#include <gtest/gtest.h>
#include <optional>
#include <string>

#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

// Reports the given free space, or an error if there is none.
class StatedFreeSpace final : public rocksdb::FileSystemWrapper {
 public:
  explicit StatedFreeSpace(std::optional<uint64_t> bytes)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), bytes_(bytes) {}

  const char* Name() const override { return "StatedFreeSpace"; }

  rocksdb::IOStatus GetFreeSpace(const std::string&, const rocksdb::IOOptions&, uint64_t* bytes,
                                 rocksdb::IODebugContext*) override {
    if (!bytes_) return rocksdb::IOStatus::NotSupported();
    *bytes = *bytes_;
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::optional<uint64_t> bytes_;
};

// The step of a new file for which RocksDB asks for `wanted_bytes`, in a store with memtables of 8 MB.
size_t PreallocationStep(const std::string& name, std::optional<uint64_t> free_bytes,
                         size_t wanted_bytes = 140'000'000) {
  const TemporaryDirectory directory;
  const auto files = LimitPreallocation(std::make_shared<StatedFreeSpace>(free_bytes), 8'000'000);
  std::unique_ptr<rocksdb::FSWritableFile> file;
  EXPECT_TRUE(files->NewWritableFile(directory.path() + "/" + name, {}, &file, nullptr).ok());
  if (!file) return 0;
  file->SetPreallocationBlockSize(wanted_bytes);
  size_t step = 0;
  size_t steps_taken = 0;
  file->GetPreallocationStatus(&step, &steps_taken);
  return step;
}

TEST(RocksPreallocation, ALogGetsItsUsualSizeInOneStepIfSpaceIsPlentiful) {
  EXPECT_EQ(PreallocationStep("000004.log", 100'000'000'000), 8'800'000U);
  EXPECT_EQ(PreallocationStep("000004.log", 100'000'000'000, 70'000), 70'000U);
}

TEST(RocksPreallocation, ALogsStepShrinksWithTheFreeSpace) {
  EXPECT_EQ(PreallocationStep("000004.log", 4'000'000'000), 4'000'000U);
  EXPECT_EQ(PreallocationStep("000004.log", 100'000'000), kPreallocationStepBytes);
  EXPECT_EQ(PreallocationStep("000004.log", 0), kPreallocationStepBytes);
  EXPECT_EQ(PreallocationStep("000004.log", std::nullopt), kPreallocationStepBytes);
}

TEST(RocksPreallocation, OtherFilesAlwaysTakeSmallSteps) {
  EXPECT_EQ(PreallocationStep("000005.sst", 100'000'000'000), kPreallocationStepBytes);
  EXPECT_EQ(PreallocationStep("MANIFEST-000006", 100'000'000'000), kPreallocationStepBytes);
}

}  // namespace
}  // namespace gyre
