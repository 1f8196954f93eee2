// Hides the differences between the supported versions of RocksDB. Everything that opens a store, or writes a
// file of one, goes through these functions. See deploy/cmake/LIBRARIES.md.
#pragma once

#include <memory>
#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <string>
#include <vector>

namespace gyre {

// Set each option that decides what is written to disk, to a value that RocksDB 7.8 can read. The defaults
// change between versions, and a store must open with every supported one.
void PinFormat(rocksdb::DBOptions& database);
// Replaces the family's table factory by one with the options `table`.
void PinFormat(rocksdb::ColumnFamilyOptions& family, rocksdb::BlockBasedTableOptions table = {});

// As DB::Open, whose signature depends on the version. The caller must destroy `handles` before `db`.
rocksdb::Status OpenDatabase(const rocksdb::DBOptions& options, const std::string& path,
                             const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                             std::vector<rocksdb::ColumnFamilyHandle*>& handles,
                             std::unique_ptr<rocksdb::DB>& db);
// The same for a store that has only the default column family.
rocksdb::Status OpenDatabase(const rocksdb::Options& options, const std::string& path,
                             std::unique_ptr<rocksdb::DB>& db);

}  // namespace gyre
