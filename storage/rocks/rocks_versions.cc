// The templates let one source name options and overloads that only some versions have.
#include "storage/rocks/rocks_versions.h"

#include <rocksdb/version.h>

namespace gyre {
namespace {

template <typename Options>
void PinNewerDatabaseOptions(Options& db) {
  // It adds records to the log that file_check.cc rejects.
  if constexpr (requires { db.track_and_verify_wals; }) db.track_and_verify_wals = false;
  // rocks_synced.cc expects each opening to begin a new MANIFEST.
  if constexpr (requires { db.reuse_manifest_on_open; }) db.reuse_manifest_on_open = false;
  // ClosedLogs takes the newest log for the one in use.
  if constexpr (requires { db.async_wal_precreate; }) db.async_wal_precreate = false;
  if constexpr (requires { db.write_identity_file; }) db.write_identity_file = true;
  // These two add fields to the MANIFEST.
  if constexpr (requires { db.fast_sst_open; }) db.fast_sst_open = false;
  if constexpr (requires { db.optimize_manifest_for_recovery; }) db.optimize_manifest_for_recovery = false;
}

template <typename Family, typename Table>
void PinNewerFamilyOptions(Family& family, Table& table) {
  if constexpr (requires { family.enable_blob_direct_write; }) family.enable_blob_direct_write = false;
  // Reads ignore range deletions (see ToRead), so RocksDB must not turn our deletions into one.
  if constexpr (requires { family.min_tombstones_for_range_conversion; })
    family.min_tombstones_for_range_conversion = 0;
  if constexpr (requires { table.separate_key_value_in_data_block; })
    table.separate_key_value_in_data_block = false;
  if constexpr (requires { table.uniform_cv_threshold; }) table.uniform_cv_threshold = -1;
  if constexpr (requires { table.super_block_alignment_size; }) table.super_block_alignment_size = 0;
}

template <typename... Arguments>
rocksdb::Status OpenInto(std::unique_ptr<rocksdb::DB>& db, const Arguments&... arguments) {
#if ROCKSDB_MAJOR >= 11
  return rocksdb::DB::Open(arguments..., &db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(arguments..., &opened);
  db.reset(opened);
  return status;
#endif
}

}  // namespace

void PinFormat(rocksdb::DBOptions& database) {
  database.wal_compression = rocksdb::kNoCompression;
  database.recycle_log_file_num = 0;
  database.write_dbid_to_manifest = false;
  database.max_manifest_file_size = 1 << 30;
  PinNewerDatabaseOptions(database);
}

void PinFormat(rocksdb::ColumnFamilyOptions& family, rocksdb::BlockBasedTableOptions table) {
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinarySearch;
  family.compaction_style = rocksdb::kCompactionStyleLevel;
  family.num_levels = 7;
  family.compression = rocksdb::kLZ4Compression;
  family.bottommost_compression = rocksdb::kDisableCompressionOption;
  family.blob_compression_type = rocksdb::kLZ4Compression;
  PinNewerFamilyOptions(family, table);
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

rocksdb::Status OpenDatabase(const rocksdb::DBOptions& options, const std::string& path,
                             const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                             std::vector<rocksdb::ColumnFamilyHandle*>& handles,
                             std::unique_ptr<rocksdb::DB>& db) {
  return OpenInto(db, options, path, families, &handles);
}

rocksdb::Status OpenDatabase(const rocksdb::Options& options, const std::string& path,
                             std::unique_ptr<rocksdb::DB>& db) {
  return OpenInto(db, options, path);
}

}  // namespace gyre
