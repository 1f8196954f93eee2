// The order of keys in RocksDB: for storage/rocks_*.cc only.
#pragma once

#include <rocksdb/comparator.h>

namespace gyre {

// Orders as rocksdb::BytewiseComparator does, and has its name, as what is on disk does not depend on which
// of the two wrote it. Faster where the first eight bytes differ, as those of nearly all rows do: the
// keyspace and half of the token. Flushes and compactions do little but compare. Lives as long as the
// process.
const rocksdb::Comparator* KeyOrder();

}  // namespace gyre
