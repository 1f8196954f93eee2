// What the rows of a chunk say of it, and what their records mean.
//
// Errors: as DecodeChunk and DecodeRecord.
#pragma once

#include <absl/status/statusor.h>
#include <span>
#include <string_view>

#include "client/backup/format/manifest_parts.h"
#include "storage/format/record_codec.h"

namespace gyre::backup {

// REQUIRES: `row_key` is whole.
Position PositionOf(std::string_view row_key);

// The record as a client sees it: of a linearizable key, only its value.
absl::StatusOr<Record> RecordForClients(const KeyspaceInfo& keyspace, std::string_view bytes);

// Its hash, size, rows and stretch. Keys are counted as of `now_ms`, if `keyspaces` has its keyspace.
absl::StatusOr<ChunkRef> DescribeChunk(std::string_view content, std::span<const KeyspaceInfo> keyspaces,
                                       uint64_t now_ms);

}  // namespace gyre::backup
