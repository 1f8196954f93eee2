// The chunks that a merge has read lately. Replicas have the same ones, and need them at the same time.
//
// Threads: one at a time.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <deque>
#include <memory>
#include <span>

#include "client/backup/format/manifest_parts.h"
#include "client/common/store/object_store.h"
#include "storage/format/backup_chunk.h"

namespace gyre::backup {

struct LoadedChunk {
  std::string content;
  std::vector<ChunkRow> rows;  // views into it
};

class ChunkCache {
 public:
  using Loaded = absl::StatusOr<std::shared_ptr<const LoadedChunk>>;
  explicit ChunkCache(ObjectStore& store) : store_(store) {}

  // The first of `ahead`. If that has to be read, some of the others are read with it.
  // DATA_LOSS: it is damaged, missing, or not what the manifest says.
  Loaded Load(std::span<const ChunkRef> ahead);

 private:
  static constexpr uint64_t kBytesMax = 96 << 20;

  ObjectStore& store_;
  absl::flat_hash_map<std::string, Loaded> loaded_;     // by SHA-256
  std::deque<std::pair<std::string, uint64_t>> order_;  // with their bytes, the oldest first
  uint64_t bytes_ = 0;
};

}  // namespace gyre::backup
