// The file system that limits preallocation.
#include "storage/rocks/rocks_preallocation.h"

#include <algorithm>
#include <string>
#include <utility>

namespace gyre {
namespace {

class SmallStepFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  void SetPreallocationBlockSize(size_t bytes) override {
    target()->SetPreallocationBlockSize(std::min(bytes, kPreallocationBytesMax));
  }
};

class SmallStepFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "SmallStepFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(name, options, file, debug);
    if (status.ok()) *file = std::make_unique<SmallStepFile>(std::move(*file));
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> LimitPreallocation(const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<SmallStepFileSystem>(base);
}

}  // namespace gyre
