// The bytes of a chunk of a backup.
#include "storage/format/backup_chunk.h"

#include <cassert>

#include "storage/format/bytes.h"
#include "storage/format/row_key.h"
#include "storage/format/xxh3.h"

namespace gyre {
namespace {

constexpr uint8_t kChunkFormat = 1;

absl::Status Damaged(const char* what) {
  return absl::DataLossError(std::string("a chunk of the backup is damaged: ") + what);
}

}  // namespace

ChunkWriter::ChunkWriter(uint32_t rows_per_chunk) : rows_per_chunk_(rows_per_chunk), out_(0) {
  assert(IsChunkRows(rows_per_chunk));
}

bool ChunkWriter::EndsBefore(std::string_view row_key) const {
  if (empty()) return false;
  if (bytes_ >= kChunkBytesEnough) return true;
  RowKeyParts parts;
  const bool whole = ParseRowKey(row_key, parts);
  assert(whole);
  // Without partitions this hash is the token; in a partition all rows have the same token.
  return whole && (parts.keyspace != keyspace_ ||
                   XXH3_64bits(parts.key.data(), parts.key.size()) % rows_per_chunk_ == 0);
}

void ChunkWriter::Add(std::string_view row_key, std::string_view record) {
  RowKeyParts parts;
  const bool whole = ParseRowKey(row_key, parts);
  assert(whole);
  if (whole) keyspace_ = parts.keyspace;
  if (empty()) out_.Byte(kChunkFormat);
  out_.LengthPrefixed(row_key);
  out_.LengthPrefixed(record);
  bytes_ += row_key.size() + record.size();
  ++rows_;
}

std::string ChunkWriter::Finish() {
  assert(!empty());
  rows_ = 0;
  bytes_ = 0;
  return out_.Finish();
}

absl::StatusOr<std::vector<ChunkRow>> DecodeChunk(std::string_view bytes) {
  if (!CheckAndStrip(bytes)) return Damaged("it fails its checksum");
  ByteReader reader(bytes);
  const uint8_t format = reader.Byte();
  if (format > kChunkFormat) {
    return absl::UnimplementedError("a chunk of the backup has format " + std::to_string(format) +
                                    ", which a later version wrote; use that version");
  }
  if (format != kChunkFormat) return Damaged("it has no format");
  std::vector<ChunkRow> rows;
  RowKeyParts first;
  while (reader.ok() && !reader.AtEnd()) {
    ChunkRow row;
    row.row_key = reader.LengthPrefixed();
    row.record = reader.LengthPrefixed();
    RowKeyParts parts;
    if (!reader.ok() || !ParseRowKey(row.row_key, parts) || row.row_key.size() > kRowKeyBytesMax) {
      return Damaged("one of its rows is incomplete");
    }
    if (rows.empty()) first = parts;
    if (!rows.empty() && (row.row_key <= rows.back().row_key || parts.keyspace != first.keyspace)) {
      return Damaged("its rows are not in order");
    }
    rows.push_back(row);
  }
  if (rows.empty()) return Damaged("it has no rows");
  return rows;
}

}  // namespace gyre
