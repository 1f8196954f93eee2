// SST files that pass from one store to another as they are: for storage/rocks_*.cc only.
#pragma once

#include <absl/status/status.h>
#include <rocksdb/metadata.h>
#include <rocksdb/options.h>
#include <string>
#include <vector>

namespace gyre {

// The same options without a block cache, for a damaged file.
// With a block cache, opening a file reads all partitions of its filter and index. One bad bit there would
// cost all its rows.
rocksdb::Options Lazily(rocksdb::Options options);

// Reads the whole file, past the caches. False also where it is missing, or the disk refuses.
bool IsWholeSst(const std::string& path);

// Makes a store in the new directory `path` that has hard links to `files`, each in its column family and at
// its level. Errors: those of RocksEngine::Open. REQUIRES: none is of the default column family.
absl::Status MakeStoreOf(const std::vector<rocksdb::LiveFileMetaData>& files, const std::string& path,
                         const rocksdb::Options& options);

}  // namespace gyre
