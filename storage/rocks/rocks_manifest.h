// Keeps the MANIFEST usable after RocksDB has failed to write it: for storage/rocks_*.cc only.
//
// RocksDB suspends file deletions when a flush or an automatic compaction cannot write the MANIFEST. It does
// not when SetOptions, CompactFiles or DeleteFilesInRange cannot. Its next search for obsolete files, which
// any failed CompactFiles starts, can then leave a store that does not open:
//
//   - After a failed write to MANIFEST-5, the next edit begins MANIFEST-9. If that fails too, RocksDB 7.8
//     takes MANIFEST-9 for the live one, and deletes MANIFEST-5, which CURRENT still names.
//   - The edit of a compaction reaches the file, but the sync fails. RocksDB deletes the compaction's output,
//     which the MANIFEST now lists.
//
// Both are prevented below RocksDB, so no caller has to take care. Suspending all deletions instead would
// race with other threads, and would keep the output of a failed compaction on a disk that it has filled.
#pragma once

#include <memory>
#include <rocksdb/env.h>

namespace gyre {

// Returns an Env that does what `base` does, with `files` as its file system, except that
//   - it refuses to delete a MANIFEST that CURRENT names, or while CURRENT cannot be read;
//   - it truncates a MANIFEST to its synced bytes when RocksDB closes it, as RocksDB does after a failed
//   edit.
// A MANIFEST that was spared remains until the next search for obsolete files after CURRENT has changed.
//
// `base` must outlive the result. Threads: any.
std::unique_ptr<rocksdb::Env> GuardManifest(rocksdb::Env& base,
                                            const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace gyre
