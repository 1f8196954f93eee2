// A file system for RocksDB that refuses, and loses power, on demand.
//
// What is written goes to real files, so that whatever looks past RocksDB sees them too; what of it is
// durable the disk below knows (lossy_disk.h). Nothing is synced for real, so it is fast. As seeds go: the
// driver's operations and what befalls them are the seed's, but RocksDB's own threads come in between as they
// like.
//
// Threads: any.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/system_clock.h>
#include <string>
#include <utility>

#include "tests/storage/lossy_disk.h"

namespace gyre {

enum FileOp : unsigned {
  kOpCreate = 1,
  kOpAppend = 2,
  kOpSync = 4,
  kOpRename = 8,
  kOpDelete = 16,
  kOpSyncDirectory = 32,
  kOpRead = 64,       // here and there, as for a get
  kOpReadAll = 128,   // from the beginning, as at a start
  kOpSyncLeft = 256,  // of a log that is not the newest any more
  kOpOpen = 512,      // to read here and there
};
constexpr unsigned kOpsThatWrite =
    kOpCreate | kOpAppend | kOpSync | kOpRename | kOpDelete | kOpSyncDirectory | kOpSyncLeft;

class FaultFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  // Of the next operations of the kinds `ops`, the first `after` pass and then `count` fail.
  struct Fault {
    unsigned ops = 0;
    uint64_t after = 0;
    uint64_t count = 0;
    rocksdb::IOStatus status;
  };

  FaultFileSystem(const std::string& path, uint64_t seed)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), disk_(path), random_(seed) {}
  static const char* kClassName() { return "FaultFileSystem"; }
  const char* Name() const override { return kClassName(); }
  const std::string& store() const { return disk_.store(); }

  void Inject(Fault fault) {
    const std::lock_guard lock(mutex_);
    fault_ = std::move(fault);
  }
  // The power goes at the write after the next `operations` ones. What comes after is done as ever, but is
  // not there any more after Restart: a process that is about to vanish is not told so.
  void CutPowerAfter(uint64_t operations) {
    const std::lock_guard lock(mutex_);
    cut_armed_ = true;
    writes_to_cut_ = operations;
  }
  // Neither, as far as they have not happened yet.
  void Calm() {
    const std::lock_guard lock(mutex_);
    fault_.count = 0;
    cut_armed_ = false;
  }
  // What there is after the cut; if there was none, after one now. REQUIRES: the store is closed.
  void Restart() {
    const std::lock_guard lock(mutex_);
    if (powered_) disk_.LosePower(random_);
    disk_.Restart();
    powered_ = true;
    cut_armed_ = false;
    fault_.count = 0;
  }

  bool powered() const { return powered_; }
  uint64_t refused() const { return refused_; }  // operations, by faults
  uint64_t created(const std::string& extension) {
    const std::lock_guard lock(mutex_);
    return created_[extension];
  }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus ReopenWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewSequentialFile(const std::string& name, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& name, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override;

  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to, const rocksdb::IOOptions&,
                               rocksdb::IODebugContext*) override {
    return Do(kOpRename, [&] { disk_.Rename(from, to); });
  }
  rocksdb::IOStatus DeleteFile(const std::string& name, const rocksdb::IOOptions&,
                               rocksdb::IODebugContext*) override {
    return Do(kOpDelete, [&] { disk_.Remove(name); });
  }

  // What the store does not do so far, and the disk below does not know.
  rocksdb::IOStatus ReuseWritableFile(const std::string&, const std::string&, const rocksdb::FileOptions&,
                                      std::unique_ptr<rocksdb::FSWritableFile>*,
                                      rocksdb::IODebugContext*) override {
    return Unknown();
  }
  rocksdb::IOStatus NewRandomRWFile(const std::string&, const rocksdb::FileOptions&,
                                    std::unique_ptr<rocksdb::FSRandomRWFile>*,
                                    rocksdb::IODebugContext*) override {
    return Unknown();
  }
  rocksdb::IOStatus LinkFile(const std::string&, const std::string&, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    return Unknown();
  }
  rocksdb::IOStatus Truncate(const std::string&, size_t, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    return Unknown();
  }

 private:
  class Writable;
  class Readable;
  class Sequence;
  class Directory;

  static rocksdb::IOStatus Unknown() { return rocksdb::IOStatus::NotSupported("not in this test"); }

  // What is to be said of the next operation; OK when it is to be done. REQUIRES: mutex_ is held.
  rocksdb::IOStatus Judge(unsigned op) {
    if (cut_armed_ && powered_ && (op & kOpsThatWrite) != 0 && writes_to_cut_-- == 0) {
      powered_ = false;
      disk_.LosePower(random_);
    }
    if ((fault_.ops & op) == 0 || fault_.count == 0) return {};
    if (fault_.after > 0) {
      --fault_.after;
      return {};
    }
    --fault_.count;
    ++refused_;
    return fault_.status;
  }
  rocksdb::IOStatus Do(unsigned op, const std::function<void()>& act) {
    const std::lock_guard lock(mutex_);
    rocksdb::IOStatus status = Judge(op);
    if (status.ok()) act();
    return status;
  }

  std::mutex mutex_;  // of all below
  LossyDisk disk_;
  std::mt19937_64 random_;
  Fault fault_;
  bool cut_armed_ = false;
  uint64_t writes_to_cut_ = 0;
  std::atomic<bool> powered_ = true;
  std::atomic<uint64_t> refused_ = 0;
  std::string log_;  // the newest
  std::map<std::string, uint64_t> created_;
};

// RocksDB waits a second when it could not write a table, in the hope that the disk will do better.
class ImpatientEnv final : public rocksdb::EnvWrapper {
 public:
  explicit ImpatientEnv(const std::shared_ptr<FaultFileSystem>& files)
      : EnvWrapper(rocksdb::NewCompositeEnv(files)) {
    system_clock_ = std::make_shared<Clock>(system_clock_);
  }
  const char* Name() const override { return "ImpatientEnv"; }

 private:
  class Clock final : public rocksdb::SystemClockWrapper {
   public:
    using SystemClockWrapper::SystemClockWrapper;
    const char* Name() const override { return "ImpatientClock"; }
    void SleepForMicroseconds(int) override {}
  };
};

class FaultFileSystem::Writable final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  Writable(FaultFileSystem& files, std::string name, LossyDisk::BodyRef body,
           std::unique_ptr<rocksdb::FSWritableFile> file)
      : FSWritableFileOwnerWrapper(std::move(file)),
        files_(files),
        name_(std::move(name)),
        body_(std::move(body)) {}

  // Of an append that fails some of the bytes may be written.
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    const std::lock_guard lock(files_.mutex_);
    const rocksdb::IOStatus verdict = files_.Judge(kOpAppend);
    const size_t bytes = verdict.ok() ? data.size() : files_.random_() % (data.size() + 1);
    if (bytes > 0) {
      rocksdb::IOStatus status = target()->Append(rocksdb::Slice(data.data(), bytes), options, debug);
      if (!status.ok()) return status;
    }
    body_->bytes += bytes;
    return verdict;
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&, rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  // RocksDB syncs a log that it has left from two threads, and when the first fails the second meets an
  // assert of it, which ends the process (as of 7.8): so this is not made to fail.
  rocksdb::IOStatus Sync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    const std::lock_guard lock(files_.mutex_);
    const bool left = name_.ends_with(".log") && name_ != files_.log_;
    rocksdb::IOStatus status = files_.Judge(left ? kOpSyncLeft : kOpSync);
    if (status.ok()) {
      LossyDisk::Sync(*body_);
    } else {
      body_->sync_failed = true;
    }
    return status;
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    return Sync(options, debug);
  }
  rocksdb::IOStatus RangeSync(uint64_t, uint64_t, const rocksdb::IOOptions&,
                              rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();  // a hint: it makes nothing durable
  }
  rocksdb::IOStatus Allocate(uint64_t, uint64_t, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }
  // After a power cut the bytes stay, because Restart may need them.
  rocksdb::IOStatus Truncate(uint64_t bytes, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    const std::lock_guard lock(files_.mutex_);
    if (bytes < body_->synced || bytes > body_->bytes) return Unknown();
    if (!files_.powered_) return rocksdb::IOStatus::OK();
    body_->bytes = bytes;
    return target()->Truncate(bytes, options, debug);
  }

 private:
  FaultFileSystem& files_;
  const std::string name_;
  const LossyDisk::BodyRef body_;
};

class FaultFileSystem::Readable final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  Readable(FaultFileSystem& files, std::unique_ptr<rocksdb::FSRandomAccessFile> file)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), files_(files) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    rocksdb::IOStatus status = files_.Do(kOpRead, [] {});
    if (!status.ok()) return status;
    return target()->Read(offset, bytes, options, result, scratch, debug);
  }
  rocksdb::IOStatus MultiRead(rocksdb::FSReadRequest* requests, size_t count,
                              const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    for (size_t i = 0; i < count; ++i) {
      rocksdb::FSReadRequest& each = requests[i];
      each.status = Read(each.offset, each.len, options, &each.result, each.scratch, debug);
    }
    return rocksdb::IOStatus::OK();
  }

 private:
  FaultFileSystem& files_;
};

class FaultFileSystem::Sequence final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  Sequence(FaultFileSystem& files, std::unique_ptr<rocksdb::FSSequentialFile> file)
      : FSSequentialFileOwnerWrapper(std::move(file)), files_(files) {}

  rocksdb::IOStatus Read(size_t bytes, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = files_.Do(kOpReadAll, [] {});
    if (!status.ok()) return status;
    return target()->Read(bytes, options, result, scratch, debug);
  }

 private:
  FaultFileSystem& files_;
};

class FaultFileSystem::Directory final : public rocksdb::FSDirectoryWrapper {
 public:
  Directory(FaultFileSystem& files, std::string name, std::unique_ptr<rocksdb::FSDirectory> directory)
      : FSDirectoryWrapper(std::move(directory)), files_(files), name_(std::move(name)) {}

  rocksdb::IOStatus Fsync(const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
    return files_.Do(kOpSyncDirectory, [&] { files_.disk_.SyncDirectory(name_); });
  }
  rocksdb::IOStatus FsyncWithDirOptions(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug,
                                        const rocksdb::DirFsyncOptions&) override {
    return Fsync(options, debug);
  }

 private:
  FaultFileSystem& files_;
  const std::string name_;
};

// Under a name that is taken it is another file: the one before may come back with a loss of power.
inline rocksdb::IOStatus FaultFileSystem::NewWritableFile(const std::string& name,
                                                          const rocksdb::FileOptions& options,
                                                          std::unique_ptr<rocksdb::FSWritableFile>* file,
                                                          rocksdb::IODebugContext* debug) {
  const std::lock_guard lock(mutex_);
  rocksdb::IOStatus status = Judge(kOpCreate);
  if (!status.ok()) return status;
  const LossyDisk::BodyRef body = disk_.NewBody();
  std::unique_ptr<rocksdb::FSWritableFile> opened;
  status = target()->NewWritableFile(body->path, options, &opened, debug);
  if (!status.ok()) return status;
  disk_.Name(name, body);
  ++created_[std::filesystem::path(name).extension()];
  if (name.ends_with(".log")) log_ = name;
  *file = std::make_unique<Writable>(*this, name, body, std::move(opened));
  return status;
}

inline rocksdb::IOStatus FaultFileSystem::ReopenWritableFile(const std::string& name,
                                                             const rocksdb::FileOptions& options,
                                                             std::unique_ptr<rocksdb::FSWritableFile>* file,
                                                             rocksdb::IODebugContext* debug) {
  const std::lock_guard lock(mutex_);
  const LossyDisk::BodyRef body = disk_.BodyOf(name);
  if (body == nullptr) return Unknown();
  rocksdb::IOStatus status = Judge(kOpCreate);
  if (!status.ok()) return status;
  std::unique_ptr<rocksdb::FSWritableFile> opened;
  status = target()->ReopenWritableFile(body->path, options, &opened, debug);
  if (status.ok()) *file = std::make_unique<Writable>(*this, name, body, std::move(opened));
  return status;
}

inline rocksdb::IOStatus FaultFileSystem::NewRandomAccessFile(
    const std::string& name, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus status = Do(kOpOpen, [] {});
  if (!status.ok()) return status;
  std::unique_ptr<rocksdb::FSRandomAccessFile> opened;
  status = target()->NewRandomAccessFile(name, options, &opened, debug);
  if (status.ok()) *file = std::make_unique<Readable>(*this, std::move(opened));
  return status;
}

inline rocksdb::IOStatus FaultFileSystem::NewSequentialFile(const std::string& name,
                                                            const rocksdb::FileOptions& options,
                                                            std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                                            rocksdb::IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSSequentialFile> opened;
  rocksdb::IOStatus status = target()->NewSequentialFile(name, options, &opened, debug);
  if (status.ok()) *file = std::make_unique<Sequence>(*this, std::move(opened));
  return status;
}

inline rocksdb::IOStatus FaultFileSystem::NewDirectory(const std::string& name,
                                                       const rocksdb::IOOptions& options,
                                                       std::unique_ptr<rocksdb::FSDirectory>* directory,
                                                       rocksdb::IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSDirectory> opened;
  rocksdb::IOStatus status = target()->NewDirectory(name, options, &opened, debug);
  if (status.ok()) *directory = std::make_unique<Directory>(*this, name, std::move(opened));
  return status;
}

}  // namespace gyre
