// Whatever blocks of whatever files of a store rot: of each row the newest version that lies in a whole block
// is salvaged, once.
//
// Values are random bytes, which no compression changes, and bear a mark. So a test finds in the files where
// each version of each row lies, and knows what it destroys.
#include <algorithm>
#include <gtest/gtest.h>
#include <optional>
#include <random>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>
#include <set>

#include "storage/rescue/salvage.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/salvage/rocks_sharing.h"
#include "tests/storage/at_once.h"
#include "tests/storage/rocks/rocks_world.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

namespace fs = std::filesystem;

constexpr int kRows = 60;
constexpr size_t kBlockBytes = 8 << 10;
constexpr std::string_view kMark = "A version that is written: ";
constexpr size_t kNumberBytes = 8;

// What was written of a row, one after the other. An erased row has versions without a record.
struct Version {
  size_t number = 0;
  std::string record = {};
};

// Where a version lies in a file.
struct Place {
  fs::path file;
  size_t offset = 0;
};

enum class Readable : uint8_t { kYes, kNo, kPerhaps };

// A store with rows in several levels, several files of level 0, and the log.
class RottingStore {
 public:
  RottingStore(int seed, size_t value_bytes) : random_(seed), value_bytes_(value_bytes) {
    world_.Close();
    absl::StatusOr<std::shared_ptr<OpenedRocks>> opened = OpenRocks(path(), {});
    EXPECT_TRUE(opened.ok()) << opened.status();
    opened_ = *std::move(opened);
    // Files of a few blocks, merged when the test says so.
    EXPECT_TRUE(
        opened_->db
            ->SetOptions(family(), {{"target_file_size_base", "65536"}, {"disable_auto_compactions", "true"}})
            .ok());
  }

  void Fill() {
    for (int row = 0; row < kRows; ++row) Put(row);
    Merge(6);
    for (int i = 0; i < kRows / 2; ++i) Change();
    Merge(5);
    for (int file = 0; file < 3; ++file) {
      for (int i = 0; i < kRows / 5; ++i) Change();
      Flush();
    }
    for (int i = 0; i < kRows / 10; ++i) Change();
  }

  void Put(int row, uint64_t expires_ms = 0) {
    std::string value(value_bytes_, '\0');
    for (char& byte : value) byte = static_cast<char>(random_());
    std::string number = std::to_string(++written_);
    number.insert(0, kNumberBytes - number.size(), '0');
    value.replace(value_bytes_ / 2, kMark.size() + kNumberBytes, std::string(kMark) + number);
    Record record;
    ApplyPut(record, {.dot = {{1, 0}, Timestamp(written_)}, .expires_ms = expires_ms, .value = value},
             nullptr);
    versions_[row].push_back({written_, EncodeRecord(record)});
    EXPECT_TRUE(
        opened_->db->Put(rocksdb::WriteOptions(), family(), RowKeyOf(row), versions_[row].back().record)
            .ok());
  }
  void PutRubbish(int row) {
    std::string record = versions_.at(row).back().record;
    record.back() ^= 1;
    EXPECT_TRUE(opened_->db->Put(rocksdb::WriteOptions(), family(), RowKeyOf(row), record).ok());
  }
  void Erase(int row) {
    versions_[row].push_back({});
    EXPECT_TRUE(opened_->db->Delete(rocksdb::WriteOptions(), family(), RowKeyOf(row)).ok());
  }
  void Flush() { EXPECT_TRUE(opened_->db->Flush(rocksdb::FlushOptions(), family()).ok()); }
  // All that lies above `level` goes to it.
  void Merge(int level) {
    Flush();
    std::vector<std::string> above;
    for (const rocksdb::LiveFileMetaData& file : Live()) {
      if (file.level < level) above.push_back(file.relative_filename);
    }
    rocksdb::CompactionOptions options;
    options.compression =
        rocksdb::kSnappyCompression;  // RocksDB 9 has none of its own for a level that is not in use
    EXPECT_TRUE(opened_->db->CompactFiles(options, family(), above, level).ok());
  }

  // From now on it is at rest, and may rot.
  void Close() {
    std::set<int> levels;
    for (const rocksdb::LiveFileMetaData& file : Live()) {
      levels.insert(file.level);
      files_.push_back(fs::path(path()) / file.relative_filename);
    }
    levels_ = levels.size();
    opened_.reset();
    for (const fs::path& file : files_) {
      const std::string content = ContentOf(file);
      for (size_t at = content.find(kMark); at != std::string::npos; at = content.find(kMark, at + 1)) {
        places_[std::stoul(content.substr(at + kMark.size(), kNumberBytes))] = {file, at};
      }
    }
  }

  // The block that this version lies in. False: it lies in none, or has done so.
  bool Rot(size_t number) {
    const auto place = places_.find(number);
    if (place == places_.end() || !rotten_numbers_.insert(number).second) return false;
    FlipByte(place->second.file, place->second.offset);
    rotten_.push_back(place->second);
    return true;
  }
  void CutOff(const fs::path& file) {
    fs::resize_file(file, fs::file_size(file) / 2);
    gone_.insert(file);
  }

  Readable CanBeRead(const std::vector<Version>& versions, size_t index) const {
    const auto place = places_.find(versions[index].number);
    if (place == places_.end()) {  // in the log, or merged away
      return index + 1 == versions.size() ? Readable::kYes : Readable::kNo;
    }
    const auto& [file, offset] = place->second;
    if (gone_.contains(file)) return Readable::kNo;
    Readable readable = Readable::kYes;
    for (const Place& rotten : rotten_) {
      if (rotten.file != file) continue;
      const size_t apart = std::max(rotten.offset, offset) - std::min(rotten.offset, offset);
      if (apart == 0) return Readable::kNo;
      // A block has at most this and one row more, and no more than one of these.
      if (value_bytes_ < kBlockBytes && apart < kBlockBytes + 2 * value_bytes_) readable = Readable::kPerhaps;
    }
    return readable;
  }

  // What was salvaged of a row is the newest version of it that can be read. One that was erased may be gone.
  void ExpectNewestReadable(const std::map<std::string, std::string>& rows) const {
    for (const auto& [row, versions] : versions_) {
      SCOPED_TRACE("row " + std::to_string(row));
      const auto found = rows.find(RowKeyOf(row));
      bool erased = false;
      for (size_t index = versions.size(); index-- > 0;) {
        if (versions[index].record.empty()) {
          erased = true;
          continue;
        }
        const Readable readable = CanBeRead(versions, index);
        if (found != rows.end() && found->second == versions[index].record) {
          EXPECT_NE(readable, Readable::kNo);
          break;
        }
        if (readable != Readable::kYes) continue;
        EXPECT_TRUE(found == rows.end()) << "an older version than " << index << " was salvaged";
        EXPECT_TRUE(erased) << "version " << index << " was not salvaged";
        break;
      }
    }
  }

  size_t Next(size_t below) { return random_() % below; }
  std::string path() const { return world_.path(); }
  size_t levels() const { return levels_; }
  size_t written() const { return written_; }
  const std::vector<fs::path>& files() const { return files_; }
  const std::vector<Version>& versions(int row) const { return versions_.at(row); }

 private:
  rocksdb::ColumnFamilyHandle* family() const { return opened_->Family(Table::kRows); }
  void Change() {
    const int row = static_cast<int>(Next(kRows));
    if (Next(8) > 0) {
      Put(row);
    } else {
      Erase(row);
    }
  }
  std::vector<rocksdb::LiveFileMetaData> Live() const {
    std::vector<rocksdb::LiveFileMetaData> live;
    opened_->db->GetLiveFilesMetaData(&live);
    std::erase_if(live, [](const auto& file) { return file.column_family_name != "rows"; });
    return live;
  }

  RocksWorld world_;
  std::shared_ptr<OpenedRocks> opened_;
  std::mt19937_64 random_;
  const size_t value_bytes_;
  size_t written_ = 0;
  std::map<int, std::vector<Version>> versions_;
  std::vector<fs::path> files_;
  size_t levels_ = 0;
  std::map<size_t, Place> places_;
  std::set<size_t> rotten_numbers_;
  std::vector<Place> rotten_;
  std::set<fs::path> gone_;
};

class SalvageOfRot : public testing::Test {
 protected:
  Salvaged Salvage(const RottingStore& store) {
    const auto damaged = RocksEngine::OpenDamaged(store.path(), directory_.path() + "/scratch");
    EXPECT_TRUE(damaged.ok()) << damaged.status();
    if (!damaged.ok()) return {};
    Store fresh(fresh_.engine());
    const absl::StatusOr<Salvaged> salvaged = gyre::Salvage(**damaged, fresh, [] { return true; });
    EXPECT_TRUE(salvaged.ok()) << salvaged.status();
    if (!salvaged.ok()) return {};
    rows_ = Contents(fresh_.engine(), Table::kRows);
    EXPECT_EQ(salvaged->rows, rows_.size());
    EXPECT_EQ(VerifyAll(fresh)->differences, 0u);  // the sums count each row once
    return *salvaged;
  }
  bool Has(const RottingStore& store, int row, size_t version) const {
    const auto found = rows_.find(RowKeyOf(row));
    return found != rows_.end() && found->second == store.versions(row)[version].record;
  }

  RocksWorld fresh_;
  TemporaryDirectory directory_;
  std::map<std::string, std::string> rows_;
};

class SalvageOfRandomRot : public SalvageOfRot,
                           public testing::WithParamInterface<std::tuple<int, size_t>> {};

TEST_P(SalvageOfRandomRot, Case79_TheNewestVersionInAWholeBlockIsCopied) {
  const auto [seed, value_bytes] = GetParam();
  RottingStore store(seed, value_bytes);
  store.Fill();
  store.Close();
  ASSERT_EQ(store.levels(), 3u);
  const size_t rotten = 1 + store.Next(value_bytes > kBlockBytes ? 40 : 4);
  size_t places = 0;
  for (size_t i = 0; i < rotten; ++i) places += store.Rot(1 + store.Next(store.written())) ? 1 : 0;
  if (seed % 4 == 0) store.CutOff(store.files()[store.Next(store.files().size())]);
  const Salvaged salvaged = Salvage(store);
  store.ExpectNewestReadable(rows_);
  EXPECT_LE(salvaged.places, places + (seed % 4 == 0 ? 1 : 0));
  EXPECT_EQ(salvaged.places == 0, places == 0 && seed % 4 != 0);
}

// Values for which a block is one row, so that it is known what rots; and some that share one.
INSTANTIATE_TEST_SUITE_P(Seeds, SalvageOfRandomRot,
                         testing::Combine(testing::Range(1, 13), testing::Values(9000, 400)));

// The new store has the whole files themselves, and of the damaged one what can be read.
class SharingOfRot : public testing::TestWithParam<int> {
 protected:
  // nullopt: nothing can be shared.
  std::optional<Salvaged> Rebuild(const RottingStore& store) {
    const std::string path = directory_.path() + "/new";
    const std::string crashed = directory_.path() + "/crashed";
    fs::remove_all(path);
    const auto damaged = RocksEngine::OpenDamaged(store.path(), directory_.path() + "/scratch");
    const auto go_on = [] { return true; };
    if (!(*damaged)->Examine(*SurveySstFiles(store.path(), go_on), go_on)->can_share) return std::nullopt;
    EXPECT_EQ((*damaged)->ShareWholeFiles(path, go_on), absl::OkStatus());
    absl::StatusOr<Salvaged> salvaged;
    {
      const auto engine = RocksEngine::Open(path, {.bulk_load = true});
      Store fresh(**engine);
      salvaged = Salvage(**damaged, fresh, go_on);
      const EngineWrite claim = {Table::kMeta, "claim", Bytes("")};
      EXPECT_TRUE(fresh.Commit({}, {&claim, 1}, Durability::kDisk).ok());
      // What a crash would leave. Closing the engine would flush what a sync has missed.
      fs::remove_all(crashed);
      fs::create_directory(crashed);
      for (const fs::directory_entry& file : fs::directory_iterator(path)) {
        std::error_code obsolete;  // RocksDB deletes such files in the background
        fs::copy_file(file, crashed / file.path().filename(), obsolete);
      }
    }
    uint64_t logged_bytes = 0;
    for (const fs::directory_entry& file : fs::recursive_directory_iterator(path))
      logged_bytes += file.path().extension() == ".log" ? file.file_size() : 0;
    EXPECT_EQ(logged_bytes, 0U) << "the rows take their room only once";
    const auto engine = RocksEngine::Open(crashed, {.auto_compaction = false});
    rows_ = Contents(**engine, Table::kRows);
    collect_index_ = Contents(**engine, Table::kCollect);
    Store rebuilt(**engine);
    EXPECT_EQ(VerifyAll(rebuilt)->differences, 0u) << "no sum is claimed that the rows do not have";
    return salvaged.value();
  }

  TemporaryDirectory directory_;
  std::map<std::string, std::string> rows_;
  std::map<std::string, std::string> collect_index_;
};

TEST_P(SharingOfRot, TheNewestVersionInAWholeBlockIsThere) {
  RottingStore store(GetParam(), GetParam() % 2 == 0 ? 9000 : 400);
  store.Fill();
  store.Close();
  if (GetParam() % 4 == 0) {
    store.CutOff(store.files()[store.Next(store.files().size())]);
  } else {
    for (int i = 0; i < 100 && !store.Rot(1 + store.Next(store.written())); ++i) {
    }
  }
  const std::map<std::string, std::string> before = FilesOf(store.path());
  const std::optional<Salvaged> salvaged = Rebuild(store);
  ASSERT_TRUE(salvaged);
  EXPECT_EQ(salvaged->places, 1u);
  store.ExpectNewestReadable(rows_);
  // One link each in the store, in its layout for reading, and in the new store.
  const auto is_shared = [](const fs::path& file) { return fs::hard_link_count(file) == 3; };
  EXPECT_EQ(std::ranges::count_if(store.files(), is_shared) + 1, std::ssize(store.files()));
  EXPECT_TRUE(FilesOf(store.path()) == before);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SharingOfRot, testing::Range(1, 13));

TEST_F(SharingOfRot, TwoDamagedFilesWithTheSameKeysAreLeftToACopy) {
  RottingStore store(1, 9000);
  for (int file = 0; file < 2; ++file) {
    for (int row = 0; row < kRows; ++row) store.Put(row);
    store.Flush();
  }
  store.Close();
  ASSERT_TRUE(store.Rot(store.versions(3)[0].number) && store.Rot(store.versions(9)[1].number));
  EXPECT_FALSE(Rebuild(store));
}

TEST_F(SharingOfRot, WhatNewerFilesWriteOrEraseOverrulesTheDamagedOne) {
  constexpr int kManyRows = 900;
  RottingStore store(1, 400);
  for (int row = 0; row < kManyRows; ++row) store.Put(row);
  store.Merge(6);
  for (int row = 0; row < kManyRows; row += 3) store.Erase(row);
  store.Merge(5);
  for (int row = 1; row < kManyRows; row += 3) store.Put(row);
  store.Close();
  ASSERT_TRUE(store.Rot(store.versions(2)[0].number));
  ASSERT_TRUE(Rebuild(store));
  store.ExpectNewestReadable(rows_);
  for (int row = 0; row < kManyRows; row += 3) EXPECT_FALSE(rows_.contains(RowKeyOf(row))) << row;
}

TEST_F(SharingOfRot, ARowThatReappearsBelowABadRecordIsListedAsCollectible) {
  RottingStore store(1, 400);
  store.Put(0, /*expires_ms=*/1000);
  store.Merge(6);
  store.PutRubbish(0);
  store.Flush();
  store.Close();
  const fs::path newer = std::ranges::max(store.files());
  rocksdb::SstFileReader reader(OptionsForFiles());
  ASSERT_TRUE(reader.Open(newer).ok());
  FlipByte(newer, reader.GetTableProperties()->data_size + 3);  // in the filter
  ASSERT_TRUE(Rebuild(store));
  const std::string& record = store.versions(0)[0].record;
  EXPECT_EQ(rows_.at(RowKeyOf(0)), record);
  EXPECT_TRUE(collect_index_.contains(MakeCollectKey(RowKeyOf(0), CollectibleFrom(record))));
}

TEST_F(SharingOfRot, ARottenFilterCostsNoRow) {
  RottingStore store(1, 400);
  for (int row = 0; row < kRows; ++row) store.Put(row);
  store.Flush();
  store.Close();
  rocksdb::SstFileReader reader(OptionsForFiles());
  ASSERT_TRUE(reader.Open(store.files().at(0)).ok());
  FlipByte(store.files().at(0), reader.GetTableProperties()->data_size + 3);  // the filter follows the rows
  EXPECT_EQ(Rebuild(store).value().rows, size_t{kRows});
  store.ExpectNewestReadable(rows_);
}

// An older file has rows that expire, a newer one erases them, and the newest writes every tenth again.
class SharingOfErasures : public SharingOfRot {
 protected:
  static constexpr int kErased = 3000;
  static constexpr size_t kWrittenAgain = kErased / 10;

  void SetUp() override {
    for (int row = 0; row < kErased; ++row) store_.Put(row, /*expires_ms=*/1000);
    store_.Merge(6);
    for (int row = 0; row < kErased; ++row) store_.Erase(row);
    store_.Flush();
    for (int row = 0; row < kErased; row += 10) store_.Put(row);
    store_.Close();
    erasures_ = std::ranges::max(store_.files());
    rocksdb::SstFileReader reader(OptionsForFiles());
    ASSERT_TRUE(reader.Open(erasures_).ok());
    sizes_ = *reader.GetTableProperties();
    ASSERT_EQ(sizes_.num_deletions, uint64_t{kErased});
    ASSERT_GE(sizes_.num_data_blocks, 10U);
  }

  // Also expects that the index lists exactly those rows: no release collects a row that it lacks.
  size_t RowsThatReappearAfterRotAt(uint64_t offset) {
    FlipByte(erasures_, offset);
    EXPECT_TRUE(Rebuild(store_));
    FlipByte(erasures_, offset);
    std::map<std::string, std::string> reappeared;
    for (const auto& [key, record] : rows_) {
      const Timestamp cut = CollectibleFrom(record);
      if (cut != kNeverCollectible) reappeared[MakeCollectKey(key, cut)] = "";
    }
    EXPECT_TRUE(collect_index_ == reappeared);
    EXPECT_EQ(rows_.size() - reappeared.size(), kWrittenAgain);
    return reappeared.size();
  }

  RottingStore store_{1, 100};
  fs::path erasures_;
  rocksdb::TableProperties sizes_;
};

TEST_F(SharingOfErasures, OnlyTheRowsOfTheRottenBlockReappear) {
  const size_t rows = RowsThatReappearAfterRotAt(sizes_.data_size / 2);
  EXPECT_GT(rows, 0U);
  EXPECT_LE(rows, kErased / (sizes_.num_data_blocks - 1));
}

TEST_F(SharingOfErasures, ARottenFilterBringsNoRowBack) {
  EXPECT_EQ(RowsThatReappearAfterRotAt(sizes_.data_size + 3), 0U);
}

TEST_F(SharingOfErasures, WithARottenEndOrIndexAllRowsReappearAndAreListed) {
  for (const uint64_t offset :
       {uint64_t{3}, sizes_.data_size - 10, sizes_.data_size + sizes_.filter_size + sizes_.index_size / 2,
        fs::file_size(erasures_) - 1})
    EXPECT_EQ(RowsThatReappearAfterRotAt(offset), kErased - kWrittenAgain) << "at byte " << offset;
}

// RocksDB does not open such a file at level 0, and does at the others.
class SharingOfRottenIndex : public SharingOfRot {};
INSTANTIATE_TEST_SUITE_P(Levels, SharingOfRottenIndex, testing::Values(0, 6));

TEST_P(SharingOfRottenIndex, ARottenPartitionCostsOnlyItsRows) {
  constexpr int kManyRows = 3000;
  RottingStore store(1, 2000);
  for (int row = 0; row < kManyRows; ++row) store.Put(row);
  GetParam() == 0 ? store.Flush() : store.Merge(GetParam());
  store.Close();
  ASSERT_EQ(store.files().size(), 1u);
  rocksdb::SstFileReader reader(OptionsForFiles());
  ASSERT_TRUE(reader.Open(store.files()[0]).ok());
  const rocksdb::TableProperties sizes = *reader.GetTableProperties();
  ASSERT_GE(sizes.index_partitions, 4u);
  FlipByte(store.files()[0], sizes.data_size + sizes.filter_size + sizes.index_size / 3);
  EXPECT_EQ(Rebuild(store).value().places, 1u);
  EXPECT_LT(rows_.size(), size_t{kManyRows});
  EXPECT_GT(rows_.size(), kManyRows - kManyRows / (sizes.index_partitions - 2));
}

// Behind the rows lie the partitions of filter and index, the properties and the footer.
TEST_F(SharingOfRot, NoPartOfAFileRotsUnnoticed) {
  RottingStore store(1, 400);
  for (int row = 0; row < kRows; ++row) store.Put(row);
  store.Flush();
  store.Close();
  const fs::path file = store.files().at(0);
  constexpr uintmax_t kFooterPadding = 53;  // no checksum covers it, and nobody reads it
  for (uintmax_t back = kFooterPadding + 1; back <= fs::file_size(file); back += back < 2000 ? 7 : 997) {
    FlipByte(file, fs::file_size(file) - back);
    EXPECT_FALSE(IsWholeSst(file)) << back << " bytes before its end";
    FlipByte(file, fs::file_size(file) - back);
  }
  EXPECT_TRUE(IsWholeSst(file));
}

// What led to all this: the range of a rotten block was passed over in all files.
TEST_F(SalvageOfRot, Case79_WhatOtherFilesHoldOfTheRangeOfARottenBlockIsCopied) {
  RottingStore store(1, 400);
  for (int row = 0; row < kRows; ++row) store.Put(row);
  store.Merge(6);
  store.Put(7);
  store.Flush();
  for (int row = 0; row < kRows; row += 3) store.Put(row);
  store.Flush();
  store.Close();
  ASSERT_TRUE(store.Rot(store.versions(7)[1].number));  // alone in its block, and its file
  EXPECT_EQ(Salvage(store).places, 1u);
  for (int row = 0; row < kRows; ++row) EXPECT_TRUE(Has(store, row, row % 3 == 0 ? 1 : 0)) << row;
}

TEST_F(SalvageOfRot, Case79_BlocksBetweenRottenOnesAreCopied) {
  RottingStore store(1, 9000);
  for (int row = 0; row < kRows; ++row) store.Put(row);
  store.Merge(6);
  store.Close();
  std::vector<int> in_order(kRows);
  for (int row = 0; row < kRows; ++row) in_order[static_cast<size_t>(row)] = row;
  std::ranges::sort(in_order, {}, RowKeyOf);
  for (size_t i = 0; i < kRows; i += 2) ASSERT_TRUE(store.Rot(store.versions(in_order[i])[0].number));
  EXPECT_EQ(Salvage(store).places, kRows / 2);
  for (size_t i = 0; i < kRows; ++i) EXPECT_EQ(Has(store, in_order[i], 0), i % 2 == 1) << i;
}

TEST_F(SalvageOfRot, WhatCanBeReadToBeErasedIsNotCopied) {
  RottingStore store(1, 9000);
  for (int row = 0; row < kRows; ++row) store.Put(row);
  store.Merge(6);
  for (int row = 0; row < kRows; row += 2) store.Put(row);
  store.Flush();
  for (int row = 0; row < kRows; row += 3) store.Erase(row);
  store.Flush();
  store.Erase(5);  // in the log
  store.Close();
  for (int row = 0; row < kRows; row += 2) ASSERT_TRUE(store.Rot(store.versions(row)[1].number));
  EXPECT_GE(Salvage(store).places, 1u);
  for (int row = 0; row < kRows; ++row) {
    EXPECT_EQ(Has(store, row, 0), row % 3 > 0 && row != 5) << row;
    EXPECT_EQ(rows_.contains(RowKeyOf(row)), row % 3 > 0 && row != 5) << row;
  }
}

}  // namespace
}  // namespace gyre
