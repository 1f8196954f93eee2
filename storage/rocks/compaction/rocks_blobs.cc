// When blobs are moved, and how many at a time.
#include "storage/rocks/compaction/rocks_blobs.h"

#include <algorithm>
#include <filesystem>
#include <rocksdb/metadata.h>

namespace gyre {
namespace {

// What an earlier life may have erased, and no compaction has found yet.
uint64_t BytesMaybeErased(const rocksdb::ColumnFamilyMetaData& files) {
  uint64_t deletions = 0;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) deletions += file.num_deletions;
  }
  uint64_t blobs = 0;
  for (const rocksdb::BlobMetaData& file : files.blob_files) blobs += file.total_blob_count;
  return blobs == 0 ? 0 : files.blob_file_size / blobs * std::min(deletions, blobs);
}

}  // namespace

uint64_t BlobBytes(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  uint64_t bytes = 0;
  db.GetIntProperty(family, rocksdb::DB::Properties::kLiveBlobFileSize, &bytes);
  return bytes;
}

OldestBlobs OldestBlobsOf(const rocksdb::ColumnFamilyMetaData& files, uint64_t live_bytes_max,
                          uint64_t last_file) {
  OldestBlobs oldest;
  double taken = 0.5;  // RocksDB rounds down
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    const uint64_t live = oldest.live_bytes + file.total_blob_bytes - file.garbage_blob_bytes;
    if (file.blob_file_number > last_file || (oldest.last_file != 0 && live > live_bytes_max)) break;
    oldest = {file.blob_file_number, live,
              std::min(++taken / static_cast<double>(files.blob_files.size()), 1.0)};
  }
  return oldest;
}

uint64_t BlobGarbageOf(const rocksdb::ColumnFamilyMetaData& files) {
  uint64_t bytes = 0;
  for (const rocksdb::BlobMetaData& file : files.blob_files) bytes += file.garbage_blob_bytes;
  return bytes;
}

void BlobSweeper::SetRoom(uint64_t bytes) {
  room_ = bytes;
  if (lacks_room() && bytes >= awaited_room_) Wake();
}

void BlobSweeper::Start(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  if (!db.GetOptions(family).enable_blob_files && BlobBytes(db, family) == 0) return;
  std::error_code unknown;  // then the space is the largest number
  room_ = std::filesystem::space(db.GetName(), unknown).available / 4;
  thread_ = std::thread([this, &db, family] { Loop(db, family); });
}

void BlobSweeper::Stop() {
  stopping_ = true;
  Wake();
  if (thread_.joinable()) thread_.join();
}

void BlobSweeper::Erased(uint64_t bytes) {
  erased_bytes_ += bytes;
  Wake();
}

// Also its own: so one step follows the other, until one fails.
void BlobSweeper::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  if (job.status.ok()) Wake();
}

void BlobSweeper::Wake() {
  const absl::MutexLock lock(&mutex_);
  due_ = true;
}

void BlobSweeper::Loop(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  const bool wanted = db.GetOptions(family).enable_blob_files;
  for (bool first = true;; first = false) {
    {
      const absl::MutexLock lock(&mutex_);
      mutex_.Await(absl::Condition(&due_));
      due_ = false;
    }
    if (stopping_) return;
    rocksdb::ColumnFamilyMetaData files;
    db.GetColumnFamilyMetaData(family, &files);
    const uint64_t garbage = erased_bytes_ + (first ? BytesMaybeErased(files) : 0) + BlobGarbageOf(files);
    const bool due =
        !files.blob_files.empty() && (!wanted || 3 * garbage >= files.blob_file_size + files.size);
    // A step rewrites all SST files, so it should move as many bytes of blobs.
    const OldestBlobs oldest = OldestBlobsOf(files, std::max<uint64_t>(256 << 20, files.size));
    const uint64_t needed = oldest.live_bytes + files.size;
    awaited_room_ = due && needed > room_ ? needed : 0;
    if (due) erased_bytes_ = 0;  // The sweeper has counted them, too.
    if (!due || lacks_room()) continue;
    rocksdb::CompactRangeOptions step;
    step.exclusive_manual_compaction = false;
    step.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    step.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    step.blob_garbage_collection_age_cutoff = oldest.age_cutoff;
    step.canceled = &stopping_;
    db.CompactRange(step, family, nullptr, nullptr).PermitUncheckedError();  // the listeners hear of it
  }
}

}  // namespace gyre
