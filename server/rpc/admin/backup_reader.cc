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
  if (!next_) return false;
  part = {};
  if (from_.sums != nullptr && begins_token_) {
    part.same = from_.marks.SameFrom(*from_.sums, keyspace_, *next_);
  }
  if (part.same) {
    next_ = part.same->next;
    if (next_) rest_.begin = RowKeyFloor(keyspace_, *next_);
    return true;
  }
  if (absl::Status status = Read(part); !status.ok()) return status;
  return part.rows > 0;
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
