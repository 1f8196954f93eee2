// A store with several levels, and so many tables that RocksDB opens some of them only when they are read.
#pragma once

#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "storage/rocks/rocks_open.h"
#include "tests/storage/fault_file_system.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {

class ManyTables {
 public:
  // Of a table, where RocksDB keeps what it needs to read the rest.
  struct Table {
    std::string path;
    int level = 0;
    size_t index = 0;   // among those of its level, in the order of their keys
    size_t others = 0;  // of its level
    uint64_t data_bytes = 0;
    uint64_t filter_bytes = 0;
    uint64_t index_bytes = 0;
    uint64_t bytes = 0;
  };

  ManyTables() {
    const std::shared_ptr<OpenedRocks> opened = *OpenRocks();
    rocksdb::DB& db = *opened->db;
    rocksdb::ColumnFamilyHandle* const rows = opened->Family(gyre::Table::kRows);
    std::mt19937_64 random(1);
    // The lowest level has every key, the others some: of each key the newest is in the highest.
    for (const auto& [level, one_of] : {std::pair(6, 1), {5, 3}, {0, 40}, {0, 41}}) {
      for (int i = 0; i < kRows; i += one_of) {
        std::string value(4000, '\0');
        for (char& byte : value) byte = static_cast<char>(random());
        EXPECT_TRUE(db.Put(rocksdb::WriteOptions(), rows, RowKeyOf(i), value).ok());
        content_[RowKeyOf(i)] = value;
      }
      EXPECT_TRUE(db.Flush(rocksdb::FlushOptions(), rows).ok());
      if (level > 0) Merge(db, rows, level);
    }
    Describe(db, rows);
  }

  absl::StatusOr<std::unique_ptr<Engine>> Open() const { return RocksEngine::Open(path(), Options()); }
  absl::StatusOr<std::shared_ptr<OpenedRocks>> OpenRocks() const {
    return gyre::OpenRocks(path(), Options());
  }

  const std::string& path() const { return files_->store(); }
  FaultFileSystem& files() { return *files_; }
  const std::vector<Table>& tables() const { return tables_; }
  const std::map<std::string, std::string>& content() const { return content_; }

  // The first, the second, one in the middle and the last of each level.
  std::vector<Table> SomeOfEachLevel() const {
    std::vector<Table> some;
    for (const Table& table : tables_) {
      const size_t wanted[] = {0, 1, table.others / 2, table.others - 1};
      if (std::ranges::find(wanted, table.index) != std::end(wanted)) some.push_back(table);
    }
    return some;
  }

 private:
  static constexpr int kRows = 1000;

  // RocksDB 9 would drain level 5 at once, as one that so few bytes do not need.
  RocksOptions Options() const { return {.env = &env_, .auto_compaction = false}; }

  static void Merge(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* rows, int level) {
    rocksdb::ColumnFamilyMetaData all;
    db.GetColumnFamilyMetaData(rows, &all);
    std::vector<std::string> new_ones;
    for (const rocksdb::SstFileMetaData& file : all.levels[0].files) {
      new_ones.push_back(file.relative_filename);
    }
    rocksdb::CompactionOptions options;
    options.output_file_size_limit = 8 << 10;
    options.compression =
        rocksdb::kSnappyCompression;  // RocksDB 9 has none of its own for a level that is not in use
    EXPECT_TRUE(db.CompactFiles(options, rows, new_ones, level).ok());
  }

  void Describe(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* rows) {
    rocksdb::TablePropertiesCollection properties;
    EXPECT_TRUE(db.GetPropertiesOfAllTables(rows, &properties).ok());
    rocksdb::ColumnFamilyMetaData all;
    db.GetColumnFamilyMetaData(rows, &all);
    for (const rocksdb::LevelMetaData& level : all.levels) {
      for (size_t i = 0; i < level.files.size(); ++i) {
        const std::string file = path() + "/" + level.files[i].relative_filename;
        const auto found = properties.find(file);
        ASSERT_NE(found, properties.end()) << file;
        tables_.push_back({.path = file,
                           .level = level.level,
                           .index = i,
                           .others = level.files.size(),
                           .data_bytes = found->second->data_size,
                           .filter_bytes = found->second->filter_size,
                           .index_bytes = found->second->index_size,
                           .bytes = level.files[i].size});
      }
    }
  }

  TemporaryDirectory directory_;
  std::shared_ptr<FaultFileSystem> files_ = std::make_shared<FaultFileSystem>(directory_.path(), /*seed=*/1);
  mutable ImpatientEnv env_{files_};
  std::map<std::string, std::string> content_;
  std::vector<Table> tables_;
};

}  // namespace gyre
