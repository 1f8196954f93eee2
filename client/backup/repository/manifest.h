// The manifest of a generation: which chunks each node had. It is read and written one page at a time.
//
// Threads: one at a time for each object. Errors: as in repository.h.
#pragma once

#include <absl/functional/function_ref.h>
#include <functional>
#include <span>

#include "client/backup/format/manifest_parts.h"
#include "client/backup/repository/damage.h"
#include "client/backup/repository/repository.h"

namespace gyre::backup {

struct Manifest {
  // Without nodes yet. `store` outlives it.
  static Manifest Begin(ObjectStore& store, const Generation& generation);
  // A node whose part is damaged is left out, if `on_damage` allows that. For a backup from before 0.4 this
  // reads all chunks.
  static absl::StatusOr<Manifest> Open(ObjectStore& store, const Generation& generation,
                                       const OnDamage& on_damage, const Progress& progress = ShowNothing);

  ObjectStore* store = nullptr;
  Generation generation;  // readers skip the chunks of keyspaces that are taken out of it
  std::string identity;   // by which a restore knows that it goes on with the same one
  std::vector<NodeManifest> nodes;
  std::function<absl::StatusOr<std::vector<ChunkRef>>(const NodeManifest::Page&)> read_page;
};

// The chunks of one run, in order. All that it is given outlives it.
class RunReader {
 public:
  RunReader(const Manifest& manifest, const NodeManifest::Run& run)
      : manifest_(&manifest), pages_(run.pages) {}

  // To the next chunk, or at first to the first.
  absl::Status Advance(const OnDamage& on_damage);
  // That chunk, and those behind it on its page. Empty at the end.
  std::span<const ChunkRef> ahead() const { return std::span(chunks_).subspan(at_); }

 private:
  const Manifest* manifest_;
  std::span<const NodeManifest::Page> pages_;  // that are left
  std::vector<ChunkRef> chunks_;
  size_t at_ = 0;
};

// Adds the runs of a node. It has each page stored when that is full.
class RunWriter {
 public:
  using StorePage = std::function<absl::Status(uint64_t id, std::string_view bytes)>;
  RunWriter(NodeManifest& node, StorePage store_page) : node_(node), store_page_(std::move(store_page)) {}
  RunWriter(NodeManifest& node, ObjectStore& store, uint64_t manifest);

  // Begins a new run if the last is for another node. DATA_LOSS: the chunk is not behind the one before.
  absl::Status Add(const std::string& hints_for, ChunkRef chunk);
  // Ends the page.
  absl::Status Flush();

 private:
  NodeManifest& node_;
  const StorePage store_page_;
  std::vector<ChunkRef> chunks_;
  Position last_;
};

struct ChunkTotals {
  uint64_t chunks = 0;
  uint64_t bytes = 0;
  uint64_t rows = 0;  // of all nodes
};
// Visits each chunk once, however many nodes have it, in the order of their first rows.
absl::StatusOr<ChunkTotals> WalkChunks(const Manifest& manifest, const OnDamage& on_damage,
                                       absl::FunctionRef<absl::Status(const ChunkRef&)> visit);

// The ids of the packs or pages that a trimmed generation uses. Empty for any other generation.
absl::StatusOr<PackList> ReadTrimList(ObjectStore& store, const Generation& generation,
                                      std::string TrimLists::* list);

// From its list, or from its pages if the list is damaged. REQUIRES: it is not from before 0.4.
absl::StatusOr<PackList> PacksOf(ObjectStore& store, const Generation& generation);

}  // namespace gyre::backup
