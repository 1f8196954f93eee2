// Which write-ahead logs leave the page cache, and which the disk.
#include "storage/rocks/rocks_logs.h"

#include <absl/synchronization/notification.h>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <memory>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/transaction_log.h>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "storage/rocks/rocks_versions.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

// Notes the files of which all is to leave the page cache.
class UncacheWatch final : public rocksdb::FileSystemWrapper {
 public:
  UncacheWatch() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "UncacheWatch"; }
  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewSequentialFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<File>(std::move(*file), path, *this);
    return status;
  }

  std::vector<uint64_t> uncached;  // their numbers

 private:
  struct File final : rocksdb::FSSequentialFileOwnerWrapper {
    File(std::unique_ptr<rocksdb::FSSequentialFile> file, const std::filesystem::path& path, UncacheWatch& by)
        : FSSequentialFileOwnerWrapper(std::move(file)), name(path.stem()), watch(by) {}
    rocksdb::IOStatus InvalidateCache(size_t offset, size_t length) override {
      if (offset == 0 && length == 0) watch.uncached.push_back(std::stoull(name));
      return rocksdb::IOStatus::OK();
    }

    const std::string name;
    UncacheWatch& watch;
  };
};

// Once it is armed, stops the thread that deletes a file with that suffix until it is released.
class DeletionGate final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "DeletionGate"; }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (armed && path.ends_with(suffix) && armed.exchange(false)) {
      reached.Notify();
      released.WaitForNotification();
    }
    return target()->DeleteFile(path, options, debug);
  }

  std::string suffix = ".sst";  // set before it is armed
  std::atomic<bool> armed = false;
  absl::Notification reached;
  absl::Notification released;
};

class ClosedLogsTest : public testing::Test {
 protected:
  static constexpr uint64_t kValueBytes = 100'000;
  static constexpr uint64_t kLook = ClosedLogs::kBytesBetweenLooks;

  void SetUp() override {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.env = env_.get();
    options.WAL_size_limit_MB = 1024;
    ASSERT_TRUE(OpenDatabase(options, directory_.path(), db_).ok());
  }

  // Writes a value, and says into which log.
  uint64_t Log() {
    EXPECT_TRUE(db_->Put({}, "key", std::string(kValueBytes, 'v')).ok());
    std::unique_ptr<rocksdb::LogFile> log;
    EXPECT_TRUE(db_->GetCurrentWalFile(&log).ok());
    return log->LogNumber();
  }
  // The same into a log that is then closed and archived.
  uint64_t ArchivedLog() {
    const uint64_t number = Log();
    EXPECT_TRUE(db_->Flush({}).ok());
    EXPECT_TRUE(db_->PauseBackgroundWork().ok());  // waits for all that follows the flush
    EXPECT_TRUE(db_->ContinueBackgroundWork().ok());
    return number;
  }
  std::vector<uint64_t> Logs() {
    std::vector<uint64_t> numbers;
    for (const auto& file : std::filesystem::recursive_directory_iterator(directory_.path())) {
      if (file.path().extension() == ".log") numbers.push_back(std::stoull(file.path().stem()));
    }
    std::ranges::sort(numbers);
    return numbers;
  }

  TemporaryDirectory directory_;
  const std::shared_ptr<UncacheWatch> watch_ = std::make_shared<UncacheWatch>();
  const std::shared_ptr<DeletionGate> gate_ = std::make_shared<DeletionGate>(watch_);
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(gate_);
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(ClosedLogsTest, LeaveThePageCacheOnceWhenTheyAreSynced) {
  ClosedLogs logs(/*archive_bytes_max=*/UINT64_MAX);
  const uint64_t first = ArchivedLog();
  const uint64_t second = Log();
  logs.Written(*db_, kLook, Durability::kMemory);
  logs.Written(*db_, kLook - 1, Durability::kDisk);
  EXPECT_THAT(watch_->uncached, testing::IsEmpty());
  logs.Written(*db_, 1, Durability::kDisk);
  EXPECT_THAT(watch_->uncached, testing::ElementsAre(first));

  ASSERT_EQ(ArchivedLog(), second);
  const uint64_t third = Log();
  logs.Written(*db_, kLook, Durability::kDisk);
  EXPECT_THAT(watch_->uncached, testing::ElementsAre(first, second));
  EXPECT_THAT(Logs(), testing::ElementsAre(first, second, third));
}

TEST_F(ClosedLogsTest, TheOldestLeaveAnArchiveThatIsTooLarge) {
  ClosedLogs logs(/*archive_bytes_max=*/5 * kValueBytes / 2);
  const std::vector<uint64_t> written = {ArchivedLog(), ArchivedLog(), ArchivedLog(), Log()};
  logs.Written(*db_, kLook, Durability::kMemory);
  EXPECT_THAT(Logs(), testing::ElementsAre(written[1], written[2], written[3]));
}

TEST_F(ClosedLogsTest, OnlyArchivedLogsAreDeleted) {
  ClosedLogs logs(/*archive_bytes_max=*/0);
  ArchivedLog();
  const uint64_t in_use = Log();
  const std::string other = directory_.path() + "/archive/000001.log.copy";
  std::ofstream(other) << "an operator's file";
  logs.Written(*db_, kLook, Durability::kDisk);
  EXPECT_THAT(Logs(), testing::ElementsAre(in_use));
  EXPECT_TRUE(std::filesystem::exists(other));
}

TEST_F(ClosedLogsTest, TheWriterDoesNotWaitWhileForgottenLogsAreDeleted) {
  const std::vector<uint64_t> written = {ArchivedLog(), ArchivedLog(), ArchivedLog(), Log()};
  {
    ClosedLogs logs(/*archive_bytes_max=*/UINT64_MAX);
    logs.ForgetBefore(written[2]);
    gate_->suffix = ".log";
    gate_->armed = true;
    const std::future<void> writer = std::async(std::launch::async, [&] {
      logs.Written(*db_, kLook, Durability::kDisk);
      EXPECT_TRUE(gate_->reached.WaitForNotificationWithTimeout(absl::Seconds(30)));
      logs.Written(*db_, kLook, Durability::kDisk);
    });
    EXPECT_EQ(writer.wait_for(std::chrono::seconds(30)), std::future_status::ready);
    EXPECT_EQ(Logs(), written);
    gate_->released.Notify();
  }
  EXPECT_THAT(Logs(), testing::ElementsAre(written[2], written[3]));
}

// RocksDB may never wake a thread that waits for an ending iterator. So neither trimming nor reading the logs
// may wait for one at all.
TEST_F(ClosedLogsTest, NothingWaitsForAnIteratorThatEnds) {
  ClosedLogs logs(/*archive_bytes_max=*/3 * kValueBytes / 2);
  ArchivedLog();
  const uint64_t kept = ArchivedLog();
  // The compaction leaves the iterator as the last user of two SST files, so its end deletes them.
  std::unique_ptr<rocksdb::Iterator> iterator(db_->NewIterator({}));
  rocksdb::CompactRangeOptions rewrite;
  rewrite.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  ASSERT_TRUE(db_->CompactRange(rewrite, nullptr, nullptr).ok());
  const uint64_t in_use = Log();
  gate_->armed = true;
  std::thread ending([&] { iterator.reset(); });
  EXPECT_TRUE(gate_->reached.WaitForNotificationWithTimeout(absl::Seconds(30)));

  std::future<bool> replayed = std::async(std::launch::async, [&] {
    logs.Written(*db_, kLook, Durability::kDisk);
    std::unique_ptr<rocksdb::TransactionLogIterator> updates;
    return db_->GetUpdatesSince(db_->GetLatestSequenceNumber(), &updates).ok() && updates->Valid();
  });
  EXPECT_EQ(replayed.wait_for(std::chrono::seconds(30)), std::future_status::ready);
  gate_->released.Notify();
  ending.join();
  EXPECT_TRUE(replayed.get());
  EXPECT_THAT(Logs(), testing::ElementsAre(kept, in_use));
}

}  // namespace
}  // namespace gyre
