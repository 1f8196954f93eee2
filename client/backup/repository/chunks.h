// Reads chunks from their packs, and checks each against its SHA-256.
//
// A request to a bucket takes as long as a megabyte does. So chunks are read many at a time: neighbours in a
// pack by one request, and several requests at once.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "client/backup/format/manifest_parts.h"
#include "client/common/store/object_store.h"

namespace gyre::backup {

struct StoredPack {
  uint64_t bytes = 0;
  absl::Time written;
  bool archived = false;
};
using StoredPacks = absl::btree_map<uint64_t, StoredPack>;  // by id
absl::StatusOr<StoredPacks> ListPacks(ObjectStore& store);
// DATA_LOSS unless the chunk's pack is among `packs`, and long enough. It reads nothing.
absl::Status CheckIsStored(const ObjectStore& store, const StoredPacks& packs, const ChunkRef& chunk);

// In the order of `chunks`. One that is damaged or missing is DATA_LOSS; any other error fails the call.
using ChunkContents = std::vector<absl::StatusOr<std::string>>;
absl::StatusOr<ChunkContents> ReadChunks(ObjectStore& store, std::span<const ChunkRef> chunks);

// Gathers chunks until it pays to read them.
class ChunkVerifier {
 public:
  // `found` is OK or DATA_LOSS. What it returns is returned by the call that has read the chunk.
  using Verdict = std::function<absl::Status(const ChunkRef& chunk, const absl::Status& found)>;
  ChunkVerifier(ObjectStore& store, Verdict verdict) : store_(store), verdict_(std::move(verdict)) {}

  absl::Status Add(const ChunkRef& chunk);
  absl::Status Flush();

 private:
  ObjectStore& store_;
  const Verdict verdict_;
  std::vector<ChunkRef> chunks_;
  uint64_t bytes_ = 0;
};

}  // namespace gyre::backup
