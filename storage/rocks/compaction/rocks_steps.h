// The steps in which the sweeper moves entries to the last level: for storage/rocks_*.cc only.
//
// A compaction takes an SST file and all files that overlap it in the level that it writes. The few deletions
// of one flush are spread over all keys, so their file overlaps a whole level. Compacting it in one go could
// rewrite a terabyte, and need as much free disk. So the output of each step is cut into pieces that overlap
// few files of the level below.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_partitioner.h>
#include <string>
#include <vector>

namespace gyre {

inline constexpr size_t kFilesPerPiece = 8;

// Rewrites `file`, with all that overlaps it, into `level`.
struct CompactionStep {
  std::string file;
  int level = 0;
  size_t files_per_piece = kFilesPerPiece;  // the most files below `level` that one new file overlaps

  bool operator==(const CompactionStep&) const = default;
};

// The next step for the entries that begin with `prefix` and were written up to `sequence`. nullopt: all of
// them are in the last level. `first_level` is the one into which RocksDB merges level 0.
std::optional<CompactionStep> NextStepDown(const rocksdb::ColumnFamilyMetaData& files, int first_level,
                                           const std::string& prefix, uint64_t sequence);

// What to do first when `step` reads more than the `room` bytes that the disk has. The result reads at most
// that much. Repeating this does the work of `step`, but rewrites some files several times. nullopt: even the
// smallest step is too large.
std::optional<CompactionStep> SmallerStep(const rocksdb::ColumnFamilyMetaData& files,
                                          const CompactionStep& step, uint64_t room);

// Of the files that the step reads.
uint64_t BytesOfStep(const rocksdb::ColumnFamilyMetaData& files, const CompactionStep& step);

bool HasKeysWith(const rocksdb::SstFileMetaData& file, const std::string& prefix);

// Cuts the output of compactions by hand. RocksDB does the same for its own. Threads: any.
class Fences final : public rocksdb::SstPartitionerFactory {
 public:
  void SetFor(const rocksdb::ColumnFamilyMetaData& files, const CompactionStep& next);
  void Clear();
  // Makes all compactions end a file of this size before the next key. UINT64_MAX leaves that to RocksDB.
  void CutBetweenKeysAfter(uint64_t file_bytes);

  const char* Name() const override { return "GyreFences"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable absl::Mutex mutex_;
  std::vector<std::string> keys_ ABSL_GUARDED_BY(mutex_);  // sorted; each begins a new file
  uint64_t file_bytes_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;
};

}  // namespace gyre
