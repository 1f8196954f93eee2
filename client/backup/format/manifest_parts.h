// The parts of a manifest, which says where the rows of a generation lie: one part for each node, pages of
// chunks, and a list of packs. Their bytes are in docs/design/backup-format.md.
//
// A decoder returns nullopt for all bytes that its encoder does not write.
#pragma once

#include <absl/container/btree_map.h>
#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/sdk/admin/admin_backup.h"
#include "storage/causal/timestamp.h"

namespace gyre::backup {

inline constexpr size_t kChunksOfPage = 1024;  // at most

// Compression and encryption make a chunk of random bytes longer, by no more than this.
inline constexpr size_t kSealedChunkGrowthMax = 128 << 10;

// Of a row, in the order of rows.
struct Position {
  uint32_t keyspace = 0;
  uint64_t token = 0;
  auto operator<=>(const Position&) const = default;
};
// Both ends are included.
struct Stretch {
  Position first;
  Position last = {UINT32_MAX, UINT64_MAX};
  bool operator==(const Stretch&) const = default;
};
// Two where the range wraps around the ring.
std::vector<Stretch> StretchesOf(const BackupRange& range);

struct ChunkRef {
  std::string sha256;  // 32 bytes
  uint64_t pack = 0;   // 0: it is a file of its own, as before 0.4
  uint64_t offset = 0;
  uint64_t bytes = 0;  // in the pack
  uint64_t rows = 0;
  uint64_t keys = 0;           // rows that have a value
  uint64_t keys_until_ms = 0;  // since 1970: then a value expires, and there may be fewer; 0: none does
  BackupMark mark;
  uint64_t plain_bytes = 0;  // before compression and encryption; 0 in a plain repository

  uint64_t content_bytes() const { return plain_bytes != 0 ? plain_bytes : bytes; }
  Stretch stretch() const { return {{mark.keyspace, mark.first}, {mark.keyspace, mark.last}}; }
  bool operator==(const ChunkRef&) const = default;
};

struct NodeManifest {
  struct Page {
    uint64_t id = 0;
    Stretch stretch;
    bool operator==(const Page&) const = default;
  };
  // Rows in ascending order.
  struct Run {
    std::string hints_for;  // the node for which they are hints; empty: the node's own rows
    std::vector<Page> pages;
    bool operator==(const Run&) const = default;
  };
  std::string id;
  Timestamp stable_cut;
  Timestamp cut_of_all = kTimestampInfinite;  // a node before 0.4 does not tell it
  std::vector<BackupRange> complete;
  std::vector<Stretch> mismatches;  // ascending: where its rows did not add up to its sums
  std::vector<Run> runs;
  bool operator==(const NodeManifest&) const = default;

  // Whether the mark touches a mismatch. Its chunk may then lack rows of a replica that has the same sum.
  bool IsVoid(const BackupMark& mark) const;
};

// How many bytes of each pack a generation uses.
using PackList = absl::btree_map<uint64_t, uint64_t>;

// REQUIRES: 1 to kChunksOfPage chunks, of which all or none have `plain_bytes`.
std::string EncodePage(std::span<const ChunkRef> chunks);
std::optional<std::vector<ChunkRef>> DecodePage(std::string_view bytes);

std::string EncodeNodeManifest(const NodeManifest& node);
std::optional<NodeManifest> DecodeNodeManifest(std::string_view bytes);

std::string EncodePackList(const PackList& packs);
std::optional<PackList> DecodePackList(std::string_view bytes);

}  // namespace gyre::backup
