// Takes the blocks of deleted SST files out of the block cache: for storage/rocks_*.cc only.
//
// RocksDB evicts a block only when the cache is full, even if a compaction has long replaced its file. So a
// node with 10 MB of busy rows would slowly fill a cache of several GB with blocks that nothing can read.
#pragma once

#include <cstdint>
#include <rocksdb/db.h>
#include <span>

namespace gyre {

inline constexpr uint64_t kSpareCacheBytes = 8 << 20;

// Evicts the least recently used blocks, if the cache holds more than twice the uncompressed size of all SST
// files, plus kSpareCacheBytes. The families must share one cache.
void TrimBlockCache(rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families);

}  // namespace gyre
