// The file system that guards the MANIFEST.
#include "storage/rocks/rocks_manifest.h"

#include <cstdint>
#include <filesystem>
#include <rocksdb/file_system.h>
#include <string>
#include <utility>

namespace gyre {
namespace {

bool NamesAManifest(const std::filesystem::path& path) {
  return path.filename().string().starts_with("MANIFEST-");
}

// RocksDB syncs each edit before it applies it. So unsynced bytes belong to edits that it has given up.
class ManifestFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Sync(options, debug);
    if (status.ok()) synced_bytes_ = target()->GetFileSize(options, debug);
    return status;
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Fsync(options, debug);
    if (status.ok()) synced_bytes_ = target()->GetFileSize(options, debug);
    return status;
  }

  // Truncating needs no free space. If the disk refuses even that, nothing else would help.
  rocksdb::IOStatus Close(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    if (target()->GetFileSize(options, debug) > synced_bytes_ &&
        target()->Truncate(synced_bytes_, options, debug).ok()) {
      target()->Sync(options, debug).PermitUncheckedError();
    }
    return target()->Close(options, debug);
  }

 private:
  uint64_t synced_bytes_ = 0;
};

class ManifestFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "ManifestFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(name, options, file, debug);
    if (status.ok() && NamesAManifest(name)) *file = std::make_unique<ManifestFile>(std::move(*file));
    return status;
  }

  // This needs no lock: CURRENT only ever moves to a MANIFEST that is newer than all that RocksDB deletes.
  rocksdb::IOStatus DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    const std::filesystem::path path = name;
    if (NamesAManifest(path)) {
      std::string current;
      rocksdb::IOStatus read = rocksdb::ReadFileToString(target(), path.parent_path() / "CURRENT", &current);
      if (!read.ok() && !read.IsPathNotFound()) return read;  // A store that is being created has none.
      if (current == path.filename().string() + "\n")
        return rocksdb::IOStatus::IOError("it is kept, because no newer MANIFEST could be written");
    }
    return target()->DeleteFile(name, options, debug);
  }
};

// NewCompositeEnv would drop the clock and the threads of `base`.
class ManifestEnv final : public rocksdb::EnvWrapper {
 public:
  ManifestEnv(rocksdb::Env& base, const std::shared_ptr<rocksdb::FileSystem>& files) : EnvWrapper(&base) {
    file_system_ = std::make_shared<ManifestFileSystem>(files);
    system_clock_ = base.GetSystemClock();
  }
  const char* Name() const override { return "ManifestEnv"; }

  // RocksDB writes a MANIFEST through the file system, but deletes it through the Env.
  rocksdb::Status DeleteFile(const std::string& name) override {
    return file_system_->DeleteFile(name, {}, nullptr);
  }
};

}  // namespace

std::unique_ptr<rocksdb::Env> GuardManifest(rocksdb::Env& base,
                                            const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_unique<ManifestEnv>(base, files);
}

}  // namespace gyre
