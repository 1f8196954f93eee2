// Which file a step takes, and where its output is cut.
#include "storage/rocks/compaction/rocks_steps.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

namespace gyre {
namespace {

constexpr size_t kFilesPerPiece = 8;  // of the level below, that one piece overlaps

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

class Cutter final : public rocksdb::SstPartitioner {
 public:
  explicit Cutter(std::vector<std::string> fences) : fences_(std::move(fences)) {}

  const char* Name() const override { return "GyreFences"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    const auto fence =
        std::upper_bound(fences_.begin(), fences_.end(), request.prev_user_key->ToStringView());
    const bool crosses = fence != fences_.end() && *fence <= request.current_user_key->ToStringView();
    return crosses ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return true; }

 private:
  const std::vector<std::string> fences_;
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

void Fences::SetFor(const rocksdb::ColumnFamilyMetaData& files, int level) {
  const rocksdb::LevelMetaData& below = LevelBelow(files, level);
  const absl::MutexLock lock(&mutex_);
  keys_.clear();
  for (size_t i = kFilesPerPiece; below.level > level && i < below.files.size(); i += kFilesPerPiece)
    keys_.push_back(below.files[i].smallestkey);
}

void Fences::Clear() {
  const absl::MutexLock lock(&mutex_);
  keys_.clear();
}

std::unique_ptr<rocksdb::SstPartitioner> Fences::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const absl::MutexLock lock(&mutex_);
  if (!context.is_manual_compaction || keys_.empty()) return nullptr;
  return std::make_unique<Cutter>(keys_);
}

}  // namespace gyre
