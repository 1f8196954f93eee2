// Reads rows in chunks, and steps over what is as it was.
#include "server/rpc/admin/backup_reader.h"

#include "storage/format/backup_chunk.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

uint64_t TokenOfRow(std::string_view row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  return parts.token;
}

}  // namespace

BackupReader::BackupReader(const From& from, uint32_t keyspace)
    : from_(from),
      keyspace_(keyspace),
      rest_{.begin = RowKeyFloor(keyspace, 0), .end = RowKeyCeiling(keyspace, UINT64_MAX)} {}

absl::Status BackupReader::Begin() {
  begun_ = true;
  return from_.snapshot.Scan(Table::kRows, rest_, [&](std::string_view row_key, std::string_view) {
    next_ = TokenOfRow(row_key);
    return false;
  });
}

// Chunks are left out only where the row that begins them comes next, and neither their rows nor the one
// behind them have changed: then they would be the same.
absl::StatusOr<bool> BackupReader::Next(Part& part) {
  if (!begun_) {
    if (absl::Status status = Begin(); !status.ok()) return status;
  }
  part = {};
  if (beside_) {
    if (absl::Status status = ReadBeside(part); !status.ok()) return status;
    return true;
  }
  if (!next_) return false;
  if (from_.sums != nullptr && begins_token_) {
    part.same = from_.marks.SameFrom(*from_.sums, keyspace_, *next_);
  }
  if (part.same) {
    if (tally_) beside_ = {{rest_.begin, RowKeyCeiling(keyspace_, from_.sums->LastAround(*next_))}, next_};
    next_ = part.same->next;
    if (next_) rest_.begin = RowKeyFloor(keyspace_, *next_);
    return true;
  }
  if (from_.sums != nullptr && !tally_) {
    tally_.emplace(*from_.sums, keyspace_, *next_);
    const uint64_t first = from_.sums->FirstAround(*next_);
    if (first < *next_) beside_ = {{RowKeyFloor(keyspace_, first), RowKeyFloor(keyspace_, *next_)}, {}};
    return true;
  }
  if (absl::Status status = Read(part); !status.ok()) return status;
  if (part.rows == 0) next_.reset();  // the row that a mark promised is lost, with all behind it
  if (tally_ && !next_) tally_->End(UINT64_MAX, part.mismatches);
  return true;
}

absl::Status BackupReader::ReadBeside(Part& part) {
  std::optional<std::string> rest;
  absl::Status status = from_.snapshot.Scan(
      Table::kRows, beside_->rows, [&](std::string_view row_key, std::string_view record) {
        if (part.bytes_beside >= kChunkBytesEnough) {
          rest = row_key;
          return false;
        }
        part.bytes_beside += row_key.size() + record.size();
        tally_->Add(TokenOfRow(row_key), HashRow(row_key, record), part.mismatches);
        return true;
      });
  if (!status.ok()) return status;
  if (rest) {
    beside_->rows.begin = *std::move(rest);
    return status;
  }
  if (beside_->ends_tally_at) {
    tally_->End(*beside_->ends_tally_at, part.mismatches);
    tally_.reset();
  }
  beside_.reset();
  return status;
}

absl::Status BackupReader::Read(Part& part) {
  ChunkWriter writer(from_.chunk_rows);
  uint64_t last = 0;
  std::optional<uint64_t> behind;
  absl::Status status =
      from_.snapshot.Scan(Table::kRows, rest_, [&](std::string_view row_key, std::string_view record) {
        const uint64_t token = TokenOfRow(row_key);
        if (writer.EndsBefore(row_key)) {
          rest_.begin = std::string(row_key);
          behind = token;
          return false;
        }
        writer.Add(row_key, record);
        if (tally_) tally_->Add(token, HashRow(row_key, record), part.mismatches);
        last = token;
        return true;
      });
  if (!status.ok() || writer.empty()) return status;
  part.rows = writer.rows();
  part.content = writer.Finish();
  part.mark.set_keyspace(keyspace_);
  part.mark.set_first(*next_);
  part.mark.set_last(last);
  if (behind) part.mark.set_next(*behind);
  const bool ends_token = behind != last;
  if (from_.sums != nullptr && begins_token_ && ends_token) {
    const auto sum = from_.sums->Around(keyspace_, *next_, behind.value_or(UINT64_MAX));
    if (sum) part.mark.set_sum(BytesOf(*sum));
  }
  next_ = behind;
  begins_token_ = ends_token;
  return absl::OkStatus();
}

}  // namespace gyre
