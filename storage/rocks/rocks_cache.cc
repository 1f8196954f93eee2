// Compares the block cache with the files that it can serve.
#include "storage/rocks/rocks_cache.h"

#include <rocksdb/table.h>
#include <rocksdb/table_properties.h>
#include <rocksdb/version.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include "storage/rocks/rocks_pressure.h"

namespace gyre {

void TrimBlockCache(rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families) {
  const std::shared_ptr<rocksdb::Cache> cache =
      db.GetOptions().table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()->block_cache;
  const auto is_justified_by = [&](uint64_t bytes) {
    return cache->GetUsage() <= 2 * bytes + kSpareCacheBytes;
  };
  // This spares a large store from listing its files.
  uint64_t on_disk = 0;
  for (rocksdb::ColumnFamilyHandle* const family : families)
    on_disk += PropertyOf(db, family, rocksdb::DB::Properties::kLiveSstFilesSize);
  if (is_justified_by(on_disk)) return;

  uint64_t uncompressed = 0;
  for (rocksdb::ColumnFamilyHandle* const family : families) {
    rocksdb::TablePropertiesCollection files;
    if (!db.GetPropertiesOfAllTables(family, &files).ok()) return;
    for (const auto& [name, file] : files)
      uncompressed += file->raw_key_size + file->raw_value_size + file->index_size + file->filter_size;
  }
  if (is_justified_by(uncompressed)) return;
  const size_t capacity = cache->GetCapacity();
  cache->SetCapacity((3 * uncompressed + kSpareCacheBytes) / 2);
  cache->SetCapacity(capacity);
}

}  // namespace gyre
