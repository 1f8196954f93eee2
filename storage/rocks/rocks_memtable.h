// The memtable of rows, as a B-tree: for storage/rocks_*.cc only.
//
// RocksDB's skip list visits many entries to place one, each of them far from the others, and waits for
// memory at most of them. The tree holds the first eight bytes of each key itself, which tell nearly all rows
// apart, so it visits a few nodes and no entry. Nothing on disk depends on it.
#pragma once

#include <memory>
#include <rocksdb/memtablerep.h>

namespace gyre {

// REQUIRES: the column family orders its keys by their bytes.
std::shared_ptr<rocksdb::MemTableRepFactory> BTreeMemtables();

}  // namespace gyre
