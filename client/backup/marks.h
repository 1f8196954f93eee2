// What a backup notes for the next one, in a small file beside the manifest: so that nodes need not read
// again, nor who takes it merge again, what did not change. Its bytes are in docs/design/backup-format.md.
//
// It is only ever a help: without it, or with one that is damaged or of another manifest, all is read.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/admin_backup.h"

namespace gyre::backup {

inline constexpr char kMarksName[] = "manifest.marks";

// Of the chunks of a node's own rows, in their order; empty: the node gave none.
using NodeMarks = std::vector<BackupMark>;

// How many keys the rows of some chunks are (client/backup/key_count.h).
struct KeyCount {
  uint64_t keys = 0;
  uint64_t until_ms = 0;  // since 1970: then a value expires, and there may be fewer; 0: none does
  bool operator==(const KeyCount&) const = default;
};
constexpr size_t kCountIdBytes = 16;
using KeyCounts = absl::flat_hash_map<std::string, KeyCount>;  // by ids of kCountIdBytes

struct Marks {
  std::string manifest;          // IdOfManifest
  std::vector<NodeMarks> nodes;  // in the order of the manifest's
  KeyCounts counts;
  bool operator==(const Marks&) const = default;
};

std::string EncodeMarks(const Marks& marks);
// nullopt when it is damaged, or of another format.
std::optional<Marks> DecodeMarks(std::string_view bytes);

}  // namespace gyre::backup
