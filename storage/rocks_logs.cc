// Closed write-ahead logs leave the page cache, and the oldest the disk.
#include "storage/rocks_logs.h"

#include <cstddef>
#include <memory>
#include <rocksdb/env.h>
#include <rocksdb/transaction_log.h>

namespace gyre {

void ClosedLogs::Written(rocksdb::DB& db, uint64_t bytes, Durability durability) {
  if (bytes_since_look_.fetch_add(bytes) + bytes < kBytesBetweenLooks) return;
  bytes_since_look_ = 0;
  rocksdb::VectorLogPtr logs;  // the oldest first
  if (!db.GetSortedWalFiles(logs).ok()) return;
  // Pages that are not synced would be written out now, while the next batch waits.
  if (durability == Durability::kDisk) Uncache(db, logs);
  Prune(db, logs);
}

void ClosedLogs::Uncache(rocksdb::DB& db, const rocksdb::VectorLogPtr& logs) {
  for (size_t i = 0; i + 1 < logs.size(); ++i) {  // the last one is in use
    if (logs[i]->LogNumber() <= last_uncached_) continue;
    last_uncached_ = logs[i]->LogNumber();
    std::unique_ptr<rocksdb::SequentialFile> file;
    if (db.GetEnv()->NewSequentialFile(db.GetName() + logs[i]->PathName(), &file, {}).ok())
      file->InvalidateCache(0, /*length=*/0).PermitUncheckedError();  // 0: to its end
  }
}

void ClosedLogs::Prune(rocksdb::DB& db, const rocksdb::VectorLogPtr& logs) const {
  uint64_t bytes = 0;
  for (auto log = logs.rbegin(); log != logs.rend(); ++log) {
    if ((*log)->Type() != rocksdb::kArchivedLogFile) continue;
    bytes += (*log)->SizeFileBytes();
    if (bytes > archive_bytes_max_) db.DeleteFile((*log)->PathName()).PermitUncheckedError();
  }
}

}  // namespace gyre
