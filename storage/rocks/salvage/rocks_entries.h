// The entries of some SST files, deletions included: for storage/rocks only.
//
// A rebuild leaves a damaged file behind. Without that file's deletions, the rows that they hid in older
// files would reappear. RocksDB's reader of single files skips deletions. It lists them only for a whole
// store, so the files get a small store of their own, made of hard links.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <memory>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/utilities/debug.h>
#include <string>
#include <vector>

#include "storage/engine.h"

namespace gyre {

// Threads: one.
class FileEntries {
 public:
  // Makes the directory `scratch`, and removes it at the end. No entry can be read if that fails, or if the
  // first block, the last block or the footer of a file is damaged.
  // REQUIRES: the files are of one column family, without empty values, range deletions or blob files.
  FileEntries(const std::vector<rocksdb::LiveFileMetaData>& files, std::string scratch);
  FileEntries(const FileEntries&) = delete;
  FileEntries& operator=(const FileEntries&) = delete;
  ~FileEntries();

  // Calls `erased` with the deletions in each page of entries, also if there are none. Adds each range that
  // cannot be read to `unreadable`, and calls `erased` without keys for it. The first error of `erased` ends
  // the listing, and is returned.
  absl::Status ListErasures(absl::FunctionRef<absl::Status(const std::vector<std::string>& keys)> erased,
                            std::vector<KeyRange>& unreadable);

  // False if no file writes or erases `key`. True where that cannot be read. This reads ahead, so it is much
  // cheaper than a look-up where the keys are close together.
  // REQUIRES: no higher key was asked for before.
  bool MayHave(const std::string& key);

 private:
  std::vector<rocksdb::KeyVersion> Read(const std::string& from, size_t count_max) const;
  void ReadPage(const std::string& from);

  const std::string scratch_;
  KeyRange keys_;                    // of all files; both ends are empty without files
  std::unique_ptr<rocksdb::DB> db_;  // nullptr: nothing can be read
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  std::vector<rocksdb::KeyVersion> page_;
  size_t page_entries_ = 1;  // of the next page
};

}  // namespace gyre
