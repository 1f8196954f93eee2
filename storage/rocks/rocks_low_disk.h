// Reclaims the garbage that no write has counted, once the disk is low: for storage/rocks only.
//
// That is overwritten values, values that a snapshot has kept, and dead blobs. They are normally left to
// RocksDB's own compactions and to the BlobSweeper, whose large steps may no longer fit.
#pragma once

#include <absl/time/time.h>
#include <atomic>
#include <cstdint>

#include "storage/rocks/rocks_compactor.h"

namespace gyre {

// Threads: ReclaimIfLow from the sweeper's thread, the others from any.
class LowDiskReclaimer {
 public:
  // All arguments must outlive this.
  LowDiskReclaimer(OpenedRocks& opened, Compactor& compactor, Governor& governor, const SweepTicks& ticks);

  // Also runs on a disk that is not low, if those large steps do not fit. `counted` is left to the sweeper.
  void ReclaimIfLow(const Garbage& counted);

  // The bytes of garbage in the files of rows, or 0 unless the disk is low.
  uint64_t garbage_bytes() const { return garbage_bytes_; }
  bool is_compacting() const { return compacting_; }
  // Meanwhile RocksDB's own merges must be postponed, because they would move blobs, too.
  bool is_moving_blobs() const { return moving_blobs_; }

 private:
  uint64_t MeasureGarbage(const Engine::Space& space) const;
  rocksdb::Status MergeAllLevels(Table table, double live_share = 1);
  rocksdb::Status CollectBlobs();
  rocksdb::Status EmptyBlobFiles(uint64_t last_file);

  rocksdb::DB& db_;
  const Merging& merging_;
  const BlobSweeper& blobs_;
  Compactor& compactor_;
  Governor& governor_;
  const SweepTicks& ticks_;
  std::atomic<uint64_t> garbage_bytes_ = 0;
  std::atomic<bool> compacting_ = false;
  std::atomic<bool> moving_blobs_ = false;
  absl::Time reclaim_again_at_ = absl::InfinitePast();
};

}  // namespace gyre
