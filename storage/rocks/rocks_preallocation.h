// Limits the disk space that RocksDB reserves for a file before it writes there: for storage/rocks_*.cc only.
//
// RocksDB preallocates a write-ahead log by the size of a memtable, and a compaction's output by its target
// size. After a start with a long log, that can be over 100 MiB, which the log keeps until it is closed. A
// node with little free space would lose its reserve, and refuse the writes that could close the log. On
// ext4, a preallocation that fails also keeps the blocks that it did get, and so fills the disk.
//
// Small steps have a cost for logs, though. An ext4 inode holds four extents. A file with more needs a block
// to list them, and each sync then writes that block, too. So a log takes larger steps if space is plentiful.
#pragma once

#include <cstddef>
#include <memory>
#include <rocksdb/file_system.h>

namespace gyre {

// It is not zero, so that the log and the MANIFEST usually survive a short time without any free space.
inline constexpr size_t kPreallocationStepBytes = 1 << 20;

// Returns a file system that does what `base` does, except that a new file is preallocated in steps of at
// most kPreallocationStepBytes. A log's step may be larger: up to a thousandth of the space that is free when
// it is created, and up to what RocksDB chooses for a memtable of `memtable_bytes`. Threads: any.
std::shared_ptr<rocksdb::FileSystem> LimitPreallocation(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                        size_t memtable_bytes);

}  // namespace gyre
