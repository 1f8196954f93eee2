// Limits the disk space that RocksDB reserves for a file before it writes there: for storage/rocks_*.cc only.
//
// RocksDB preallocates a write-ahead log by the size of a memtable, and a compaction's output by its target
// size. After a start with a long log, that can be over 100 MiB, which the log keeps until it is closed. A
// node with little free space would lose its reserve, and refuse the writes that could close the log. On
// ext4, a preallocation that fails also keeps the blocks that it did get, and so fills the disk.
#pragma once

#include <cstddef>
#include <memory>
#include <rocksdb/file_system.h>

namespace gyre {

// It is not zero, so that the log and the MANIFEST usually survive a short time without any free space.
inline constexpr size_t kPreallocationBytesMax = 1 << 20;

// Returns a file system that does what `base` does, except that a new file is preallocated in steps of at
// most kPreallocationBytesMax. Threads: any.
std::shared_ptr<rocksdb::FileSystem> LimitPreallocation(const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace gyre
