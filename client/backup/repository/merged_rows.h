// The rows of a generation: what its nodes held, merged as the nodes themselves would have.
//
// Threads: one at a time. Memory: a page and a chunk for each run, and the cache.
#pragma once

#include <functional>
#include <map>

#include "client/backup/repository/chunk_cache.h"
#include "client/backup/repository/current_replicas.h"
#include "client/backup/repository/manifest.h"
#include "storage/format/record_codec.h"

namespace gyre::backup {

struct MergedRow {
  std::string row_key;
  const SavedKeyspace* keyspace = nullptr;  // of the manifest
  std::string key;
  Record record;  // may be a tombstone
};

class MergedRows {
 public:
  // Is offered each chunk whose rows the merge would give just as they are. If it returns true, they are
  // neither read nor given.
  using TakesWhole = std::function<bool(const ChunkRef&)>;

  // `manifest` outlives it.
  MergedRows(const Manifest& manifest, OnDamage on_damage, TakesWhole takes_whole = {});

  // The next row, in the order of row keys; false at the end. Nothing of a damaged chunk is given.
  absl::StatusOr<bool> Next(MergedRow& row);

  // Of all nodes, so far; of ChunkTotals::rows.
  uint64_t rows_read() const { return rows_read_; }

 private:
  // One run of one node. A chunk is loaded only when the merge has reached its first token.
  struct Source {
    size_t node = 0;
    bool hints = false;
    RunReader run;
    std::string floor;                          // a row key before all of the chunk
    std::shared_ptr<const LoadedChunk> loaded;  // nullptr: not yet
    size_t at = 0;
    size_t loaded_in_a_row = 0;  // chunks

    const ChunkRef& chunk() const { return run.ahead().front(); }
    std::string_view row_key() const { return loaded ? loaded->rows[at].row_key : floor; }
    std::string_view record() const { return loaded->rows[at].record; }
  };

  void Push(Source& source);
  void PopLowest();
  OnDamage OnDamageOf(const Source& source);
  absl::Status NextChunk(Source& source);
  absl::Status Load(Source& source);
  absl::Status BeginChunks();
  absl::Status MergeRow(MergedRow& row);
  bool IsCurrent(const Source& source) const { return !source.hints && current_.Has(source.node); }
  bool NoCutApplies() const;
  absl::StatusOr<Record> MergeRecords(const KeyspaceInfo& keyspace) const;

  const Manifest& manifest_;
  const OnDamage on_damage_;
  const TakesWhole takes_whole_;
  ChunkCache cache_;
  CurrentReplicas current_;
  std::vector<Source> sources_;
  size_t begun_ = 0;             // of them
  std::vector<Source*> heap_;    // those not at their end, the lowest row key first
  std::vector<Source*> lowest_;  // were taken from it, and have the same row key
  std::string last_;             // the row key that was merged last
  uint64_t rows_read_ = 0;
};

// How many keys a restore would write at `now_ms`, by the id of their keyspace. It reads only chunks in which
// nodes differ, or in which a value has expired. `rows` is ChunkTotals::rows.
absl::StatusOr<std::map<uint32_t, uint64_t>> CountKeys(const Manifest& manifest, uint64_t now_ms,
                                                       uint64_t rows = 0,
                                                       const Progress& progress = ShowNothing);

}  // namespace gyre::backup
