// Which file a step takes, and where its output is cut.
#include "storage/rocks/compaction/rocks_steps.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

namespace gyre {
namespace {

// The next level that has files, or else the last.
const rocksdb::LevelMetaData& LevelBelow(const rocksdb::ColumnFamilyMetaData& files, int level) {
  for (const rocksdb::LevelMetaData& each : files.levels) {
    if (each.level > level && !each.files.empty()) return each;
  }
  return files.levels.back();
}

size_t FilesOverlapping(const rocksdb::LevelMetaData& level, const rocksdb::SstFileMetaData& file) {
  return static_cast<size_t>(std::ranges::count_if(level.files, [&](const rocksdb::SstFileMetaData& other) {
    return other.smallestkey <= file.largestkey && other.largestkey >= file.smallestkey;
  }));
}

// Moves `file` down from `level`, or else cuts it into pieces that overlap one file each.
std::optional<CompactionStep> MoveOrCut(const rocksdb::ColumnFamilyMetaData& files, int level,
                                        const rocksdb::SstFileMetaData& file, uint64_t room) {
  const rocksdb::LevelMetaData& below = LevelBelow(files, level);
  if (CompactionStep down = {file.name, below.level}; BytesOfStep(files, down) <= room) return down;
  // Two files can share their boundary key. No cut helps a file that begins with that key.
  const auto begins_within = [&](const rocksdb::SstFileMetaData& other) {
    return other.smallestkey > file.smallestkey && other.smallestkey <= file.largestkey;
  };
  if (file.size > room || FilesOverlapping(below, file) < 2 ||
      std::none_of(below.files.begin() + 1, below.files.end(), begins_within))
    return std::nullopt;
  return CompactionStep{file.name, level, /*files_per_piece=*/1};
}

// Moves the oldest files of level 0 into the empty `level`.
std::optional<CompactionStep> MoveOldest(const rocksdb::LevelMetaData& level0, int level, uint64_t room) {
  std::optional<CompactionStep> step;
  uint64_t bytes = 0;
  for (size_t i = level0.files.size(); i-- > 0;) {
    bytes += level0.files[i].size;
    if (bytes > room) break;
    step = {level0.files[i].name, level};
  }
  return step;
}

class Cutter final : public rocksdb::SstPartitioner {
 public:
  Cutter(std::vector<std::string> fences, uint64_t file_bytes)
      : fences_(std::move(fences)), file_bytes_(file_bytes) {}

  const char* Name() const override { return "GyreFences"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    const auto fence =
        std::upper_bound(fences_.begin(), fences_.end(), request.prev_user_key->ToStringView());
    const bool crosses = fence != fences_.end() && *fence <= request.current_user_key->ToStringView();
    const bool is_full = request.current_output_file_size >= file_bytes_ &&
                         *request.prev_user_key != *request.current_user_key;
    return crosses || is_full ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return true; }

 private:
  const std::vector<std::string> fences_;
  const uint64_t file_bytes_;
};

}  // namespace

bool HasKeysWith(const rocksdb::SstFileMetaData& file, const std::string& prefix) {
  return file.smallestkey.compare(0, prefix.size(), prefix) <= 0 && file.largestkey >= prefix;
}

// The highest file goes first. Of level 0 that is the newest: RocksDB takes the older ones along.
std::optional<CompactionStep> NextStepDown(const rocksdb::ColumnFamilyMetaData& files, int first_level,
                                           const std::string& prefix, uint64_t sequence) {
  for (const rocksdb::LevelMetaData& level : std::span(files.levels).first(files.levels.size() - 1)) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.smallest_seqno > sequence || !HasKeysWith(file, prefix)) continue;
      const rocksdb::LevelMetaData& below = LevelBelow(files, level.level);
      if (level.level == 0) return CompactionStep{file.name, std::min(first_level, below.level)};
      // A file that overlaps too much is first cut into pieces, in its own level.
      const bool too_wide = FilesOverlapping(below, file) > 2 * kFilesPerPiece;
      return CompactionStep{file.name, too_wide ? level.level : below.level};
    }
  }
  return std::nullopt;
}

std::optional<CompactionStep> SmallerStep(const rocksdb::ColumnFamilyMetaData& files,
                                          const CompactionStep& step, uint64_t room) {
  for (const rocksdb::LevelMetaData& level : std::span(files.levels).subspan(1)) {
    const auto file = std::ranges::find(level.files, step.file, &rocksdb::SstFileMetaData::name);
    if (file != level.files.end()) return MoveOrCut(files, level.level, *file, room);
  }
  // A file of level 0 overlaps all of the level that it goes to, so that level is emptied first.
  const rocksdb::LevelMetaData& target =
      files.levels[std::min(static_cast<size_t>(step.level), files.levels.size() - 2)];
  if (!target.files.empty()) return MoveOrCut(files, target.level, target.files.front(), room);
  return MoveOldest(files.levels.front(), target.level, room);
}

uint64_t BytesOfStep(const rocksdb::ColumnFamilyMetaData& files, const CompactionStep& step) {
  uint64_t bytes = 0;
  std::string first;
  std::string last;  // empty: the file's level is not reached yet
  for (const rocksdb::LevelMetaData& level :
       std::span(files.levels).first(static_cast<size_t>(step.level) + 1)) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      // Of level 0, RocksDB takes all older files.
      const bool overlaps = level.level == 0 || (file.smallestkey <= last && file.largestkey >= first);
      if (file.name != step.file && (last.empty() || !overlaps)) continue;
      bytes += file.size;
      first = last.empty() ? file.smallestkey : std::min(first, file.smallestkey);
      last = std::max(last, file.largestkey);
    }
  }
  return bytes;
}

void Fences::SetFor(const rocksdb::ColumnFamilyMetaData& files, const CompactionStep& next) {
  const rocksdb::LevelMetaData& below = LevelBelow(files, next.level);
  const absl::MutexLock lock(&mutex_);
  keys_.clear();
  if (below.level == next.level) return;
  for (size_t i = next.files_per_piece; i < below.files.size(); i += next.files_per_piece)
    keys_.push_back(below.files[i].smallestkey);
}

void Fences::CutBetweenKeysAfter(uint64_t file_bytes) {
  const absl::MutexLock lock(&mutex_);
  file_bytes_ = file_bytes;
}

void Fences::Clear() {
  const absl::MutexLock lock(&mutex_);
  keys_.clear();
}

std::unique_ptr<rocksdb::SstPartitioner> Fences::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const absl::MutexLock lock(&mutex_);
  const bool has_fences = context.is_manual_compaction && !keys_.empty();
  if (!has_fences && file_bytes_ == UINT64_MAX) return nullptr;
  return std::make_unique<Cutter>(has_fences ? keys_ : std::vector<std::string>(), file_bytes_);
}

}  // namespace gyre
