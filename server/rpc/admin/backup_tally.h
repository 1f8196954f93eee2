// Adds up the rows that a backup reads, and compares them with the Merkle sums. The sums are saved apart from
// the rows, so they may still count rows that the store has lost.
#pragma once

#include <cstdint>
#include <vector>

#include "proto/admin.pb.h"
#include "storage/store/moment_sums.h"

namespace gyre {

// Of one stretch of a keyspace, which must be given every row in order. One thread at a time.
class BackupTally {
 public:
  using Mismatches = std::vector<v1::BackupMismatch>;

  // The stretch begins at sums.FirstAround(token). `sums` outlives it.
  BackupTally(const MomentSums& sums, uint32_t keyspace, uint64_t token)
      : sums_(sums), keyspace_(keyspace), first_(sums.FirstAround(token)) {}

  // Both append to `found`. A sum in doubt is no mismatch.
  void Add(uint64_t token, const RowHash& row, Mismatches& found);
  // All rows up to sums.LastAround(token) were added.
  void End(uint64_t token, Mismatches& found) const;

 private:
  void Compare(uint64_t first, uint64_t last, const RowHash& read, Mismatches& found) const;

  const MomentSums& sums_;
  const uint32_t keyspace_;
  uint64_t first_;  // of the tokens whose rows `read_` sums
  RowHash read_;
};

}  // namespace gyre
