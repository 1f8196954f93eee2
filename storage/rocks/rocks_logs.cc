// Closed write-ahead logs leave the page cache, and the oldest the disk.
#include "storage/rocks/rocks_logs.h"

#include <charconv>
#include <map>
#include <memory>
#include <rocksdb/env.h>
#include <string>
#include <string_view>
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
void ClosedLogs::Prune(rocksdb::DB& db) const {
  rocksdb::Env& env = *db.GetEnv();
  const Logs archived = LogsIn(env, db.GetName() + "/archive");
  uint64_t bytes = 0;
  for (auto log = archived.rbegin(); log != archived.rend(); ++log) {
    uint64_t size = 0;
    if (env.GetFileSize(log->second, &size).ok()) bytes += size;
    if (bytes > archive_bytes_max_ || log->first < needed_from_)
      env.DeleteFile(log->second).PermitUncheckedError();
  }
}

}  // namespace gyre
