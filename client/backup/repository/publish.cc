// The head comes last, under the next free number.
#include "client/backup/repository/publish.h"

#include <algorithm>

#include "client/backup/format/names.h"
#include "client/backup/repository/check.h"
#include "client/backup/repository/chunks.h"
#include "client/backup/repository/merged_rows.h"

namespace gyre::backup {
namespace {

absl::Status AddPart(ObjectStore& store, Generation& generation, const std::string& name,
                     std::string_view bytes) {
  generation.parts.push_back(Sha256Hex(bytes));
  return WritePart(store, name, bytes);
}

absl::StatusOr<Manifest> WriteNodesAndReopen(Manifest manifest) {
  Generation& generation = manifest.generation;
  generation.nodes.clear();
  for (const NodeManifest& node : std::exchange(manifest.nodes, {})) {
    const std::string name = NodeManifestName(generation.manifest, generation.nodes.size());
    if (absl::Status status = AddPart(*manifest.store, generation, name, EncodeNodeManifest(node));
        !status.ok())
      return status;
    generation.nodes.push_back(node.id);
  }
  return Manifest::Open(*manifest.store, generation, StopAtDamage);
}

absl::StatusOr<Generation> SumUp(const Manifest& manifest, const Progress& progress,
                                 absl::FunctionRef<void(const ChunkRef&)> visit) {
  ObjectStore& store = *manifest.store;
  const absl::StatusOr<StoredPacks> stored = ListPacks(store);
  if (!stored.ok()) return stored.status();
  PackList used;
  const absl::StatusOr<ChunkTotals> totals = WalkChunks(manifest, StopAtDamage, [&](const ChunkRef& chunk) {
    visit(chunk);
    used[chunk.pack] += chunk.bytes;
    return CheckIsStored(store, *stored, chunk);
  });
  if (!totals.ok()) return totals.status();
  absl::StatusOr<std::map<uint32_t, uint64_t>> keys =
      CountKeys(manifest, manifest.generation.made_at_ms, totals->rows, progress);
  if (!keys.ok()) return keys.status();
  Generation generation = manifest.generation;
  generation.bytes = totals->bytes;
  for (SavedKeyspace& keyspace : generation.keyspaces) keyspace.keys = (*keys)[keyspace.id];
  absl::Status status = AddPart(store, generation, PackListName(generation.manifest), EncodePackList(used));
  if (!status.ok()) return status;
  return generation;
}

// It tries again if another backup has taken the number just now.
absl::Status WriteHead(ObjectStore& store, const Lease& lease, const ClaimOptions& claim,
                       Generation& generation) {
  constexpr int kTries = 5;
  const uint64_t highest_before = generation.number;
  const auto write = [&](const History& history) {
    const Generation* const latest = history.Latest();
    if (latest != nullptr && latest->number > highest_before && latest->made_at_ms > generation.made_at_ms) {
      return absl::AbortedError("another backup has added generation " + std::to_string(latest->number) +
                                " meanwhile, which is newer. So this one is not added");
    }
    generation.number = history.highest_number() + 1;
    return WritePart(store, GenerationName(generation.number), EncodeGeneration(generation));
  };
  for (int tries = 1;; ++tries) {
    absl::Status status = AsOwner(store, lease, generation.cluster_id, claim, write);
    if (!absl::IsAlreadyExists(status) || tries == kTries) return status;
  }
}

}  // namespace

absl::StatusOr<Generation> Publish(Manifest manifest, const Lease& lease, const Progress& progress,
                                   absl::FunctionRef<void(const ChunkRef&)> visit,
                                   const ClaimOptions& claim) {
  ObjectStore& store = *manifest.store;
  const absl::StatusOr<Manifest> written = WriteNodesAndReopen(std::move(manifest));
  absl::StatusOr<Generation> generation = written.ok() ? SumUp(*written, progress, visit) : written.status();
  absl::Status status = lease.Check();
  status.Update(generation.status());
  if (status.ok()) status = WriteHead(store, lease, claim, *generation);
  if (!status.ok()) return status;
  // This process may have been paused since the last look. A prune that ends the lease after this one sees
  // the head.
  status = lease.Check();
  if (status.ok()) {
    store.Replace(GenerationName(generation->number, kSpares), EncodeGeneration(*generation)).IgnoreError();
    return generation;
  }
  // One that has all its files stays, because a prune may have removed older ones in its favour.
  const uint64_t number = generation->number;
  if (absl::IsDataLoss(CheckHasAllFiles(store, number))) store.Remove(GenerationName(number)).IgnoreError();
  return status;
}

}  // namespace gyre::backup
