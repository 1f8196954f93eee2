// The file system that limits preallocation.
#include "storage/rocks/rocks_preallocation.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace gyre {
namespace {

class SmallStepFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  SmallStepFile(std::unique_ptr<rocksdb::FSWritableFile> file, size_t step_bytes_max)
      : FSWritableFileOwnerWrapper(std::move(file)), step_bytes_max_(step_bytes_max) {}

  void SetPreallocationBlockSize(size_t bytes) override {
    target()->SetPreallocationBlockSize(std::min(bytes, step_bytes_max_));
  }

 private:
  const size_t step_bytes_max_;
};

class SmallStepFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  SmallStepFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, size_t memtable_bytes)
      : FileSystemWrapper(base), usual_log_bytes_(memtable_bytes + (memtable_bytes / 10)) {}

  const char* Name() const override { return "SmallStepFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(name, options, file, debug);
    if (status.ok()) *file = std::make_unique<SmallStepFile>(std::move(*file), StepBytesMax(name));
    return status;
  }

 private:
  size_t StepBytesMax(const std::string& name) {
    uint64_t free_bytes = 0;
    if (!name.ends_with(".log") || !GetFreeSpace(name, {}, &free_bytes, nullptr).ok())
      return kPreallocationStepBytes;
    return std::max<uint64_t>(kPreallocationStepBytes, std::min(free_bytes / 1000, usual_log_bytes_));
  }

  const uint64_t usual_log_bytes_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> LimitPreallocation(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                        size_t memtable_bytes) {
  return std::make_shared<SmallStepFileSystem>(base, memtable_bytes);
}

}  // namespace gyre
