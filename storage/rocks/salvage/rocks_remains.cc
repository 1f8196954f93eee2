// What is left of a damaged store of RocksDB.
//
// RocksDB keeps its entries in files, which are rows of blocks, and merges the files while it reads: those of
// level 0 may each hold any keys, those of a lower level share out the keys among them, and the higher file
// is the newer. A block that cannot be read ends the merge, whatever the other files hold there. So the files
// are read one by one from there to where they can be merged again, and each block that cannot be read is
// passed over, and no more than that. (The logs are no concern: on opening, RocksDB wrote what they hold to
// files.)
#include <algorithm>
#include <cassert>
#include <filesystem>
#include <memory>
#include <rocksdb/metadata.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/format/bytes.h"
#include "storage/rescue/damage.h"
#include "storage/rescue/damaged_store.h"
#include "storage/rescue/file_check.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/salvage/rocks_entries.h"
#include "storage/rocks/salvage/rocks_sharing.h"

namespace gyre {
namespace {

struct File {
  std::string path;
  std::string smallest;  // key
  std::string largest;
  std::string damaged_to;  // up to where the place that was met last cannot be read
};

// What a file that is read on its own shows for a value in a blob file: 1, then file, offset and size, and
// how it is compressed. No record is that short.
bool IsPlaceOfBlob(std::string_view value) {
  ByteReader in(value);
  return in.Byte() == 1 && in.Varint() > 0 && in.Varint() > 0 && in.Varint() > 0 && in.left() == 1;
}

// Reads the files one by one from where they cannot be merged to where they can again.
class Detour {
 public:
  // `newer`: if only one file will be read, the files that can overrule it. Else nullptr.
  Detour(const OpenedRocks& opened, std::string path, Table table, Remains::Reader& reader,
         FileEntries* newer)
      : db_(*opened.db),
        family_(opened.Family(table)),
        path_(std::move(path)),
        reader_(reader),
        newer_(newer) {
    read_.fill_cache = false;
    read_.iterate_upper_bound = &upper_bound_;
  }

  // `files`: the newest first. Returns how far it read, at most to the end of `range`, which is all that
  // there is to read if `more()`.
  absl::StatusOr<std::string> Read(std::vector<File>& files, const KeyRange& range) {
    // So that no file begins on the way.
    end_ = range.end;
    for (const File& file : files) {
      if (file.smallest > range.begin) end_ = std::min(end_, file.smallest);
    }
    upper_bound_ = rocksdb::Slice(end_);
    mergeable_from_ = range.begin;
    cursors_.clear();
    for (File& file : files) {
      if (file.smallest > range.begin || file.largest < range.begin) continue;
      if (absl::Status status = Open(file, range.begin); !status.ok()) return status;
    }
    while (more_) {
      const Cursor* newest = nullptr;  // of those that are at the first key
      for (const Cursor& cursor : cursors_) {
        if (cursor.AtEntry() && (newest == nullptr || cursor.key() < newest->key())) newest = &cursor;
      }
      if (newest == nullptr) return end_;
      if (mergeable_from_ > range.begin && newest->key() >= mergeable_from_) return mergeable_from_;
      const std::string key(newest->key());
      if (absl::Status status = Tell(key); !status.ok()) return status;
      for (Cursor& cursor : cursors_) {
        if (!cursor.AtEntry() || cursor.key() != key) continue;
        cursor.entry->Next();
        if (cursor.entry->status().ok()) continue;
        if (absl::Status status = Seek(cursor, key + '\0'); !status.ok()) return status;
      }
    }
    return end_;
  }

  bool more() const { return more_; }

 private:
  struct Cursor {
    File* file;
    std::unique_ptr<rocksdb::SstFileReader> reader;
    std::unique_ptr<rocksdb::Iterator> entry;

    bool AtEntry() const { return entry != nullptr && entry->Valid(); }
    std::string_view key() const { return ViewOf(entry->key()); }
  };

  absl::Status Open(File& file, const std::string& begin) {
    Cursor cursor = {&file, std::make_unique<rocksdb::SstFileReader>(Lazily(db_.GetOptions(family_))),
                     nullptr};
    rocksdb::Status opened = cursor.reader->Open(file.path);
    if (opened.ok()) {
      cursor.entry.reset(cursor.reader->NewIterator(read_));
      opened = cursor.entry->status();  // of the index of its blocks
    }
    if (opened.ok()) {
      cursors_.push_back(std::move(cursor));
      return Seek(cursors_.back(), begin);
    }
    return PassOver(file, opened, begin, end_);
  }

  // To the first entry not before `from` that can be read.
  absl::Status Seek(Cursor& cursor, std::string from) {
    while (from < end_ && more_) {
      cursor.entry->Seek(from);
      const rocksdb::Status why = cursor.entry->status();
      if (why.ok()) return absl::OkStatus();
      std::string behind = HasNoIndex(*cursor.file, from) ? BehindIndex(cursor, from) : BehindBlock(from);
      if (absl::Status status = PassOver(*cursor.file, why, from, behind); !status.ok()) {
        return status;
      }
      from = std::move(behind);
      more_ = more_ && reader_.GoOn();
    }
    cursor.entry.reset();
    return absl::OkStatus();
  }

  absl::Status PassOver(File& file, const rocksdb::Status& why, const std::string& from,
                        const std::string& behind) {
    absl::Status what = StatusOf(why, path_);
    if (!absl::IsDataLoss(what)) return what;
    if (file.damaged_to != from) reader_.Damage(what);
    if (newer_ != nullptr) reader_.Uncovered({from, behind});
    file.damaged_to = behind;
    mergeable_from_ = std::max(mergeable_from_, behind);
    return absl::OkStatus();
  }

  // The first key behind `key` at which some file goes on in another block; at most end_. Found by RocksDB's
  // estimates of sizes, which rest on the indexes of blocks alone: keys of one block have nothing between
  // them. REQUIRES: `key` and end_ are apart.
  std::string BehindBlock(const std::string& key) const {
    constexpr size_t kKeyBytesMax = 8 << 10;  // more than any key has
    std::string last;                         // what the last key that is not apart from `key` begins with
    while (last.size() < kKeyBytesMax && !AreApart(key, last + '\0')) {
      int digit = 0;
      for (int step = 128; step > 0; step /= 2) {
        if (!AreApart(key, last + static_cast<char>(digit + step))) digit += step;
      }
      last.push_back(static_cast<char>(digit));
    }
    return last + '\0';
  }

  // Within a partition of an index that cannot be read, RocksDB finds any two keys apart. If it could not
  // open the file for that reason, it finds none apart.
  bool HasNoIndex(const File& file, const std::string& key) const {
    const std::string next = key + '\0';
    return !AreApart(key, std::min(file.largest, end_)) ||
           (AreApart(key, next) && AreApart(next, next + '\0'));
  }

  // Blocks are not known there, so this is found by trying.
  std::string BehindIndex(Cursor& cursor, const std::string& key) const {
    const std::string behind = BehindDamage({key, end_}, [&](const std::string& from) {
      cursor.entry->Seek(from);
      return cursor.entry->status().ok();
    });
    return std::clamp(behind, key + '\0', end_);
  }

  bool AreApart(const std::string& key, const std::string& other) const {
    if (other <= key) return false;
    const rocksdb::Range range(key, other);
    uint64_t bytes = 0;
    db_.GetApproximateSizes(rocksdb::SizeApproximationOptions(), family_, &range, 1, &bytes)
        .PermitUncheckedError();
    return bytes > 0;
  }

  // Files that are read on their own do not show what was erased in them. RocksDB's look-up of one key does,
  // and it ends at the newest file that has something to say of the key: so it meets damage only where
  // that may hide something newer than the newest that can be read, or in a blob.
  absl::Status Tell(const std::string& key) {
    if (newer_ != nullptr && !newer_->MayHave(key)) {
      more_ = reader_.Entry(key, ViewOf(cursors_.front().entry->value()));
      return absl::OkStatus();
    }
    rocksdb::PinnableSlice found;
    absl::Status status = StatusOf(db_.Get(ToRead(), family_, key, &found), path_);
    if (absl::IsNotFound(status)) return absl::OkStatus();
    if (!status.ok() && !absl::IsDataLoss(status)) return status;
    for (const Cursor& cursor : cursors_) {
      if (!cursor.AtEntry() || cursor.key() != key) continue;
      const std::string_view value = status.ok() ? ViewOf(found) : ViewOf(cursor.entry->value());
      if (!status.ok() && IsPlaceOfBlob(value)) continue;
      more_ = reader_.Entry(key, value);
      return absl::OkStatus();
    }
    reader_.Damage(status);
    mergeable_from_ = std::max(mergeable_from_, key + '\0');
    more_ = reader_.GoOn();
    return absl::OkStatus();
  }

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const std::string path_;
  Remains::Reader& reader_;
  FileEntries* const newer_;
  rocksdb::ReadOptions read_ = ToRead();
  std::string end_;
  rocksdb::Slice upper_bound_;
  std::vector<Cursor> cursors_;  // the newest first
  std::string mergeable_from_;   // behind all damage that was met
  bool more_ = true;
};

class RocksRemains final : public DamagedStore {
 public:
  RocksRemains(const std::string& path, const RocksOptions& options, std::shared_ptr<OpenedRocks> opened)
      : path_(path), opened_(std::move(opened)), engine_(MakeRocksEngine(path, options, opened_)) {}

  Engine& engine() override { return *engine_; }

  absl::Status Scan(Table table, const KeyRange& range, Reader& reader) override {
    if (shared_) return ScanDamagedFiles(table, range, reader);
    std::vector<File> files = FilesOf(table);
    Detour detour(*opened_, path_, table, reader, nullptr);
    KeyRange left = range;
    bool more = true;
    while (more && left.begin < left.end) {
      absl::Status merged = engine_->Scan(table, left, [&](std::string_view key, std::string_view value) {
        left.begin.assign(key).push_back('\0');
        return more = reader.Entry(key, value);
      });
      if (!absl::IsDataLoss(merged)) return merged;
      absl::StatusOr<std::string> next = detour.Read(files, left);
      if (!next.ok()) return next.status();
      left.begin = *std::move(next);
      more = detour.more();
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Findings> Examine(const SstSurvey& survey, absl::FunctionRef<bool()> go_on) override {
    if (survey.must_copy) return Findings();
    Findings found;
    for (const rocksdb::LiveFileMetaData& file : LiveFiles()) {
      if (!go_on()) return absl::CancelledError("the rebuild of the store was cancelled");
      const std::string path = PathOf(file);
      std::error_code error;
      const bool has_its_size = std::filesystem::file_size(path, error) == file.size;
      if (has_its_size && (survey.whole.contains(file.relative_filename) || IsWholeSst(path))) continue;
      damaged_.insert(path);
      ++found.damaged_files;
      found.damaged_bytes += file.size;
    }
    can_share_ = DamagedFilesOf(Table::kCollect).empty() && !Overlap(DamagedFilesOf(Table::kRows)) &&
                 !Overlap(DamagedFilesOf(Table::kHints));
    found.can_share = can_share_;
    return found;
  }

  absl::Status ShareWholeFiles(const std::string& path, absl::FunctionRef<bool()> go_on) override {
    assert(can_share_);
    std::vector<rocksdb::LiveFileMetaData> files = LiveFiles();
    std::erase_if(files, [&](const rocksdb::LiveFileMetaData& file) {
      return damaged_.contains(PathOf(file)) ||
             file.column_family_name == opened_->Family(Table::kMeta)->GetName();
    });
    shared_ = true;
    if (absl::Status status = MakeStoreOf(files, path, OptionsForFiles()); !status.ok()) return status;
    const auto fresh = RocksEngine::Open(path, {.write_buffer_bytes = 32 << 20, .bulk_load = true});
    if (!fresh.ok()) return fresh.status();
    for (const rocksdb::LiveFileMetaData& file : LiveFiles()) {
      const bool has_rows = file.column_family_name == opened_->Family(Table::kRows)->GetName();
      if (!has_rows || !damaged_.contains(PathOf(file))) continue;
      FileEntries entries({file}, path_ + "/alone");
      absl::Status status =
          entries.ListErasures([&](const auto& keys) { return EraseAgain(keys, **fresh, go_on); }, unlisted_);
      if (!status.ok()) return status;
    }
    return (*fresh)->Sync();
  }

 private:
  // `keys` were erased in a damaged file. A newer file may have written some of them since. All newer files
  // with these keys are whole, so a look-up that meets damage has found nothing in those.
  absl::Status EraseAgain(const std::vector<std::string>& keys, Engine& fresh,
                          absl::FunctionRef<bool()> go_on) const {
    if (!go_on()) return absl::CancelledError("the rebuild of the store was cancelled");
    std::vector<EngineWrite> erasures;
    for (const std::string& key : keys) {
      absl::Status found = engine_->Get(Table::kRows, key).status();
      if (found.ok()) continue;
      if (!absl::IsNotFound(found) && !absl::IsDataLoss(found)) return found;
      erasures.push_back({Table::kRows, key, nullptr});
    }
    return erasures.empty() ? absl::OkStatus() : fresh.Apply(erasures, Durability::kMemory, {});
  }

  static std::string PathOf(const rocksdb::SstFileMetaData& file) {
    return file.directory + "/" + file.relative_filename;
  }

  // With two damaged files for one key, a look-up could end at the newer one. The older one's version would
  // then be written over that of a whole file between the two. REQUIRES: `files` are in the order of keys.
  static bool Overlap(const std::vector<File>& files) {
    const auto reaches = [](const File& file, const File& next) { return file.largest >= next.smallest; };
    return std::ranges::adjacent_find(files, reaches) != files.end();
  }

  absl::Status ScanDamagedFiles(Table table, const KeyRange& range, Reader& reader) {
    if (table == Table::kRows) {
      for (const KeyRange& keys : unlisted_) reader.Uncovered(keys);
    }
    for (const File& file : DamagedFilesOf(table)) {
      FileEntries newer(NewerFiles(table, file), path_ + "/newer");
      Detour detour(*opened_, path_, table, reader, &newer);
      std::vector<File> alone = {file};
      KeyRange left = {std::max(range.begin, file.smallest), std::min(range.end, file.largest + '\0')};
      while (detour.more() && left.begin < left.end) {
        absl::StatusOr<std::string> next = detour.Read(alone, left);
        if (!next.ok()) return next.status();
        left.begin = *std::move(next);
      }
      if (!detour.more()) break;
    }
    return absl::OkStatus();
  }

  // Those that may have a newer entry for some key of `file`.
  std::vector<rocksdb::LiveFileMetaData> NewerFiles(Table table, const File& file) const {
    std::set<std::string> paths;
    for (const File& other : FilesOf(table)) {
      if (other.path == file.path) break;
      if (other.smallest <= file.largest && other.largest >= file.smallest) paths.insert(other.path);
    }
    std::vector<rocksdb::LiveFileMetaData> newer = LiveFiles();
    std::erase_if(newer, [&](const auto& each) { return !paths.contains(PathOf(each)); });
    return newer;
  }

  std::vector<rocksdb::LiveFileMetaData> LiveFiles() const {
    std::vector<rocksdb::LiveFileMetaData> files;
    opened_->db->GetLiveFilesMetaData(&files);
    return files;
  }

  // By their first keys.
  std::vector<File> DamagedFilesOf(Table table) const {
    std::vector<File> files = FilesOf(table);
    std::erase_if(files, [&](const File& file) { return !damaged_.contains(file.path); });
    std::ranges::sort(files, {}, &File::smallest);
    return files;
  }

  // The newest first.
  std::vector<File> FilesOf(Table table) const {
    rocksdb::ColumnFamilyMetaData family;
    opened_->db->GetColumnFamilyMetaData(opened_->Family(table), &family);
    std::vector<File> files;
    for (const rocksdb::LevelMetaData& level : family.levels) {
      std::vector<rocksdb::SstFileMetaData> of_level = level.files;
      if (level.level == 0) {
        std::ranges::sort(of_level, std::greater(), &rocksdb::SstFileMetaData::largest_seqno);
      }
      for (const rocksdb::SstFileMetaData& file : of_level) {
        files.push_back({PathOf(file), file.smallestkey, file.largestkey, ""});
      }
    }
    return files;
  }

  const std::string path_;
  const std::shared_ptr<OpenedRocks> opened_;
  const std::unique_ptr<Engine> engine_;
  std::set<std::string> damaged_;   // paths of SST files
  std::vector<KeyRange> unlisted_;  // rows whose erasures in those files could not be read
  bool can_share_ = false;
  bool shared_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<DamagedStore>> RocksEngine::OpenDamaged(const std::string& path,
                                                                       const std::string& scratch,
                                                                       const RocksOptions& options) {
  if (!std::filesystem::exists(path + "/CURRENT")) {
    return absl::DataLossError("in " + path +
                               " the file CURRENT is missing, which points to the list of its SST files");
  }
  // A rebuild would leave out the files that are not listed, and they may hold the last copy of a row.
  if (absl::Status status = CheckManifest(path); !status.ok()) return status;
  if (absl::Status status = LinkDamaged(path, scratch); !status.ok()) return status;
  absl::StatusOr<std::shared_ptr<OpenedRocks>> opened = OpenRocks(scratch, options, /*damaged=*/true);
  if (!opened.ok()) return opened.status();
  return std::make_unique<RocksRemains>(scratch, options, *std::move(opened));
}

}  // namespace gyre
