// The chunks that a backup need not fetch: those of the last generation, and those that it has stored itself.
// A terabyte has over a million, so they lie in a scratch table.
//
// Threads: any. Errors: those of Scratch.
#pragma once

#include <absl/synchronization/mutex.h>
#include <map>
#include <span>

#include "client/backup/format/manifest_parts.h"
#include "client/backup/repository/scratch.h"

namespace gyre::backup {

class ChunkIndex {
 public:
  using Id = int64_t;
  enum class From : uint8_t { kEarlier, kThisBackup };
  ChunkIndex();

  // Notes that `node` has had the chunk. A sum in its mark must be one that its rows have added up to.
  absl::Status Add(const ChunkRef& chunk, const std::string& node, From from);
  // The chunk of the same SHA-256 if there is one. Otherwise this one, which is added. REQUIRES: it has no
  // sum.
  absl::StatusOr<ChunkRef> FindOrAdd(const ChunkRef& chunk);
  // NOT_FOUND if there is none.
  absl::StatusOr<ChunkRef> Find(std::string_view sha256);
  absl::StatusOr<ChunkRef> Get(Id id);

  // Both in the order of rows, and no longer than a node takes them.
  struct Offer {
    std::vector<Id> known;   // all chunks that begin in the node's rows
    std::vector<Id> marked;  // for each first token, the one that the node is most likely to have
  };
  absl::StatusOr<Offer> OfferFor(const std::string& node, std::span<const Stretch> rows);

 private:
  absl::Status Insert(const ChunkRef& chunk, int64_t nodes, From from) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<ChunkRef> Select(const char* sql, Scratch::Arguments key)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t BitOf(const std::string& node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  Scratch table_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, size_t> nodes_ ABSL_GUARDED_BY(mutex_);  // numbered as they appear
};

}  // namespace gyre::backup
