// The entries of some SST files, read through a store that has only those.
#include "storage/rocks/salvage/rocks_entries.h"

#include <algorithm>
#include <filesystem>
#include <rocksdb/sst_file_reader.h>
#include <utility>

#include "storage/rescue/damage.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_versions.h"
#include "storage/rocks/salvage/rocks_sharing.h"

namespace gyre {
namespace {

// An import reads the first and the last key of a file, and does not expect that to fail.
bool HasWholeEnds(const rocksdb::LiveFileMetaData& file) {
  rocksdb::SstFileReader reader(Lazily(OptionsForFiles()));
  if (!reader.Open(file.directory + "/" + file.relative_filename).ok()) return false;
  rocksdb::ReadOptions read = ToRead();
  read.max_skippable_internal_keys = 1;  // or a run of deletions could lead it into the damage
  const std::unique_ptr<rocksdb::Iterator> entry(reader.NewIterator(read));
  const auto was_read = [&] { return entry->status().ok() || entry->status().IsIncomplete(); };
  entry->SeekToFirst();
  if (!was_read()) return false;
  entry->SeekToLast();
  return was_read();
}

}  // namespace

FileEntries::FileEntries(const std::vector<rocksdb::LiveFileMetaData>& files, std::string scratch)
    : scratch_(std::move(scratch)) {
  if (files.empty()) return;
  keys_ = {std::ranges::min(files, {}, &rocksdb::LiveFileMetaData::smallestkey).smallestkey,
           std::ranges::max(files, {}, &rocksdb::LiveFileMetaData::largestkey).largestkey + '\0'};
  const rocksdb::Options options = Lazily(OptionsForFiles());
  if (!std::ranges::all_of(files, HasWholeEnds) || !MakeStoreOf(files, scratch_, options).ok()) return;
  const std::vector<rocksdb::ColumnFamilyDescriptor> families = {{rocksdb::kDefaultColumnFamilyName, options},
                                                                 {files.front().column_family_name, options}};
  OpenDatabase(options, scratch_, families, families_, db_).PermitUncheckedError();  // Read copes without it.
}

FileEntries::~FileEntries() {
  for (rocksdb::ColumnFamilyHandle* family : families_)
    db_->DestroyColumnFamilyHandle(family).PermitUncheckedError();
  db_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(scratch_, ignored);
}

// The list ends before the first entry that cannot be read. RocksDB reports no error for that.
std::vector<rocksdb::KeyVersion> FileEntries::Read(const std::string& from, size_t count_max) const {
  std::vector<rocksdb::KeyVersion> entries;
  if (db_ == nullptr) return entries;
  // An empty end would mean no bound before RocksDB 10.1, and an empty range since.
  rocksdb::GetAllKeyVersions(db_.get(), families_.back(), SliceOf(from), SliceOf(keys_.end), count_max,
                             &entries)
      .PermitUncheckedError();
  return entries;
}

// RocksDB copies the values, and can only be told how many. So large values make the next page short.
void FileEntries::ReadPage(const std::string& from) {
  constexpr size_t kPageEntriesMax = 128;
  constexpr size_t kPageBytes = 256 << 10;
  page_.clear();
  page_ = Read(from, page_entries_);
  size_t largest = 1;
  for (const rocksdb::KeyVersion& entry : page_) largest = std::max(largest, entry.value.size());
  page_entries_ = std::clamp<size_t>(kPageBytes / largest, 1, std::min(2 * page_entries_, kPageEntriesMax));
}

absl::Status FileEntries::ListErasures(
    absl::FunctionRef<absl::Status(const std::vector<std::string>& keys)> erased,
    std::vector<KeyRange>& unreadable) {
  const auto begins_readable = [&](const std::string& from) { return !Read(from, 1).empty(); };
  absl::Status status;
  for (KeyRange left = keys_; status.ok() && left.begin < left.end;) {
    ReadPage(left.begin);
    if (page_.empty()) {
      const std::string behind = std::clamp(BehindDamage(left, begins_readable), left.begin + '\0', left.end);
      unreadable.push_back({std::exchange(left.begin, behind), behind});
      status = erased({});  // so that the caller can end a long search
      continue;
    }
    std::vector<std::string> keys;
    for (const rocksdb::KeyVersion& entry : page_) {
      if (entry.value.empty()) keys.push_back(entry.user_key);
    }
    status = erased(keys);
    left.begin = page_.back().user_key + '\0';
  }
  page_.clear();
  return status;
}

bool FileEntries::MayHave(const std::string& key) {
  if (key >= keys_.end) return false;
  if (page_.empty() || page_.back().user_key < key) ReadPage(key);
  return page_.empty() || std::ranges::binary_search(page_, key, {}, &rocksdb::KeyVersion::user_key);
}

}  // namespace gyre
