// Writes the note of how much of the MANIFEST is synced.
#include "storage/rocks/rocks_synced.h"

#include <algorithm>
#include <rocksdb/env.h>
#include <vector>

#include "storage/rescue/file_check.h"

namespace gyre {

void SyncedNote::Write(rocksdb::DB& db) {
  const absl::MutexLock lock(&mutex_);
  if (!place_) place_.emplace(db.GetName());
  if (!place_->Check().ok()) return;  // another store lies there now
  std::vector<std::string> names;
  uint64_t bytes = 0;  // RocksDB raises this after the sync
  if (!db.GetLiveFiles(names, &bytes, /*flush_memtable=*/false).ok()) return;
  if (bytes == 0) return;  // RocksDB has failed to write this MANIFEST, and CURRENT may name an older one
  const auto manifest =
      std::ranges::find_if(names, [](const auto& name) { return name.starts_with("/MANIFEST-"); });
  if (manifest == names.end()) return;
  const std::string note = EncodeSynced(manifest->substr(1), bytes);
  if (note == written_) return;
  const std::string path = db.GetName() + "/" + kSyncedFile;
  rocksdb::Env* const env = db.GetEnv();
  if (rocksdb::WriteStringToFile(env, note, path + ".new", /*should_sync=*/true).ok() &&
      env->RenameFile(path + ".new", path).ok()) {
    written_ = note;
  }
}

}  // namespace gyre
