// Closed write-ahead logs leave the page cache, and the oldest the disk.
#include "storage/rocks/rocks_logs.h"

#include <charconv>
#include <map>
#include <memory>
#include <pthread.h>
#include <rocksdb/env.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace gyre {
namespace {

// The paths of the logs in one directory, by their numbers. RocksDB names a log like 000123.log.
//
// DB::GetSortedWalFiles would list them too, but it first waits until no thread is deleting obsolete files.
// Before RocksDB 10.9 an iterator that ends can fail to signal that, and the wait then never ends.
std::map<uint64_t, std::string> LogsIn(rocksdb::Env& env, const std::string& directory) {
  std::map<uint64_t, std::string> logs;
  std::vector<std::string> names;
  if (!env.GetChildren(directory, &names).ok()) return logs;
  const std::string prefix = directory + "/";
  for (const std::string& name : names) {
    uint64_t number = 0;
    const char* const end = name.data() + name.size();
    const auto [suffix, error] = std::from_chars(name.data(), end, number);
    if (error == std::errc() && std::string_view(suffix, end) == ".log") logs[number] = prefix + name;
  }
  return logs;
}

}  // namespace

ClosedLogs::~ClosedLogs() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  thread_.join();
}

void ClosedLogs::Written(rocksdb::DB& db, uint64_t bytes, Durability durability) {
  if (bytes_since_look_.fetch_add(bytes) + bytes < kBytesBetweenLooks) return;
  bytes_since_look_ = 0;
  rocksdb::Env& env = *db.GetEnv();
  // In this order, so that a log which is archived between the two listings is not missed.
  Logs live = LogsIn(env, db.GetName());
  const Logs archived = LogsIn(env, db.GetName() + "/archive");
  // Pages that are not synced would be written out now, while the next batch waits.
  if (durability == Durability::kDisk && !live.empty()) {
    live.erase(live.rbegin()->first);  // the newest is in use
    Logs closed = archived;
    closed.merge(live);
    Uncache(env, closed);
  }
  Prune(db);
}

uint64_t ClosedLogs::NumberInUse(rocksdb::DB& db) {
  const Logs live = LogsIn(*db.GetEnv(), db.GetName());
  return live.empty() ? 0 : live.rbegin()->first;
}

void ClosedLogs::Uncache(rocksdb::Env& env, const Logs& closed) {
  for (const auto& [number, path] : closed) {
    if (number <= last_uncached_) continue;
    last_uncached_ = number;
    std::unique_ptr<rocksdb::SequentialFile> file;
    if (env.NewSequentialFile(path, &file, {}).ok())
      file->InvalidateCache(0, /*length=*/0).PermitUncheckedError();  // 0: to its end
  }
}

// RocksDB keeps no list of archived logs, so their files can be deleted without telling it.
void ClosedLogs::Prune(rocksdb::DB& db) {
  rocksdb::Env& env = *db.GetEnv();
  const Logs archived = LogsIn(env, db.GetName() + "/archive");
  std::vector<std::string> forgotten;
  uint64_t bytes = 0;
  for (auto log = archived.rbegin(); log != archived.rend(); ++log) {
    uint64_t size = 0;
    if (env.GetFileSize(log->second, &size).ok()) bytes += size;
    if (bytes > archive_bytes_max_) {
      env.DeleteFile(log->second).PermitUncheckedError();
    } else if (log->first < needed_from_) {
      forgotten.push_back(log->second);
    }
  }
  const absl::MutexLock lock(&mutex_);
  files_ = env.GetFileSystem();
  to_delete_ = std::move(forgotten);
}

// The oldest first, because Prune would else have to delete those when the archive reaches its limit.
void ClosedLogs::DeleteLoop() {
  pthread_setname_np(pthread_self(), "rocksdb:logs");
  const auto woken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return stopping_ || !to_delete_.empty(); };
  const absl::MutexLock lock(&mutex_);
  for (;;) {
    mutex_.Await(absl::Condition(&woken));
    if (to_delete_.empty()) return;
    const std::shared_ptr<rocksdb::FileSystem> files = files_;
    const std::string path = std::move(to_delete_.back());
    to_delete_.pop_back();
    mutex_.Unlock();
    files->DeleteFile(path, {}, nullptr).PermitUncheckedError();
    mutex_.Lock();
  }
}

}  // namespace gyre
