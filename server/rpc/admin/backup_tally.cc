// Compares rows with their sums, leaf by leaf.
#include "server/rpc/admin/backup_tally.h"

namespace gyre {

void BackupTally::Add(uint64_t token, const RowHash& row, Mismatches& found) {
  if (const uint64_t first = sums_.FirstAround(token); first != first_) {
    End(first - 1, found);
    first_ = first;
    read_ = {};
  }
  read_ += row;
}

void BackupTally::End(uint64_t token, Mismatches& found) const {
  const uint64_t last = sums_.LastAround(first_);
  Compare(first_, last, read_, found);
  // A leaf in which no row was met may have lost all of them.
  if (last < token) Compare(last + 1, sums_.LastAround(token), {}, found);
}

void BackupTally::Compare(uint64_t first, uint64_t last, const RowHash& read, Mismatches& found) const {
  if (sums_.Around(keyspace_, first, last).value_or(read) == read) return;
  v1::BackupMismatch& mismatch = found.emplace_back();
  mismatch.set_keyspace(keyspace_);
  mismatch.set_first(first);
  mismatch.set_last(last);
}

}  // namespace gyre
