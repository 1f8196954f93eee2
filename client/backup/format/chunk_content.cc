// Looks into a chunk.
#include "client/backup/format/chunk_content.h"

#include <algorithm>

#include "storage/format/backup_chunk.h"
#include "storage/format/register_codec.h"
#include "storage/format/row_key.h"
#include "storage/format/sha256.h"

namespace gyre::backup {

Position PositionOf(std::string_view row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  return {parts.keyspace, parts.token};
}

absl::StatusOr<Record> RecordForClients(const KeyspaceInfo& keyspace, std::string_view bytes) {
  if (bytes == *EmptyRecord()) return Record{};
  absl::StatusOr<Record> record = DecodeRecord(bytes);
  if (record.ok() && keyspace.conflict == "linearizable") return ShownRecord(*record);
  return record;
}

absl::StatusOr<ChunkRef> DescribeChunk(std::string_view content, std::span<const KeyspaceInfo> keyspaces,
                                       uint64_t now_ms) {
  const absl::StatusOr<std::vector<ChunkRow>> rows = DecodeChunk(content);
  if (!rows.ok()) return rows.status();
  const Position first = PositionOf(rows->front().row_key);
  ChunkRef chunk = {.sha256 = Sha256(content),
                    .bytes = content.size(),
                    .rows = rows->size(),
                    .mark = {first.keyspace, first.token, PositionOf(rows->back().row_key).token}};
  const auto keyspace = std::ranges::find(keyspaces, first.keyspace, &KeyspaceInfo::id);
  if (keyspace == keyspaces.end()) return chunk;
  for (const ChunkRow& row : *rows) {
    const absl::StatusOr<Record> record = RecordForClients(*keyspace, row.record);
    if (!record.ok()) return record.status();
    const std::vector<const Version*> versions = VisibleVersions(*record, now_ms);
    if (!versions.empty()) ++chunk.keys;
    for (const Version* const version : versions) {
      if (version->expires_ms != 0 && (chunk.keys_until_ms == 0 || version->expires_ms < chunk.keys_until_ms))
        chunk.keys_until_ms = version->expires_ms;
    }
  }
  return chunk;
}

}  // namespace gyre::backup
