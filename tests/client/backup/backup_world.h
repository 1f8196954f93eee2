// Rows, chunks and generations by hand.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>

#include "client/backup/format/chunk_content.h"
#include "client/backup/format/names.h"
#include "client/backup/repository/merged_rows.h"
#include "storage/format/row_key.h"
#include "storage/format/sha256.h"
#include "tests/client/backup/memory_store.h"

namespace gyre::backup {

inline constexpr uint64_t kNow = 1'700'000'000'000;

using KeyRecords = std::map<std::string, Record>;                // the token of a key is its first byte
using Merged = std::map<std::string, std::vector<std::string>>;  // values by key; tombstones have none

// A record in which actor `node` wrote `value` at `counter`, on top of `before`.
inline Record Put(uint64_t counter, const std::string& value, uint64_t node = 1, Record before = {}) {
  ApplyPut(before, {.dot = {{node, 1}, Timestamp(counter)}, .value = value}, nullptr);
  return before;
}

inline std::string ContentOf(const KeyRecords& records, uint32_t keyspace = 1) {
  ChunkWriter writer(kChunkRowsMax);
  for (const auto& [key, record] : records)
    writer.Add(MakeRowKey(keyspace, static_cast<uint8_t>(key[0]), key), EncodeRecord(record));
  return writer.Finish();
}

// Its keyspaces are numbered by their first letters: "a" is 1.
inline Generation GenerationOf(uint64_t number, const std::vector<std::string>& keyspaces = {"apples"}) {
  Generation generation = {.number = number,
                           .manifest = 0xa0 + number,
                           .cluster_id = 7,
                           .made_at_ms = kNow + number,
                           .chunk_rows = 64};
  for (const std::string& name : keyspaces)
    generation.keyspaces.push_back({{.id = static_cast<uint32_t>(name[0] - 'a' + 1), .name = name}});
  return generation;
}

inline absl::StatusOr<Merged> ReadRows(const Manifest& manifest, const OnDamage& on_damage = StopAtDamage) {
  Merged all;
  MergedRows rows(manifest, on_damage);
  std::string last;
  for (MergedRow row;; last = row.row_key) {
    const absl::StatusOr<bool> more = rows.Next(row);
    if (!more.ok()) return more.status();
    if (!*more) return all;
    EXPECT_LT(last, row.row_key);
    std::vector<std::string>& values = all[row.key];
    for (const Version& version : row.record.versions) values.push_back(version.value);
  }
}

inline ChunkTotals TotalsOf(const Manifest& manifest) {
  return WalkChunks(manifest, StopAtDamage, [](const ChunkRef&) { return absl::OkStatus(); }).value();
}

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

}  // namespace gyre::backup
