// Lists what remains in use, so that later prunes need not read the manifest again.
#include "client/backup/prune/trim.h"

#include "client/backup/format/names.h"
#include "client/backup/repository/manifest.h"

namespace gyre::backup {
namespace {

absl::Status WriteTrimList(ObjectStore& store, uint64_t manifest, const PackList& ids, std::string& sha256) {
  const std::string bytes = EncodePackList(ids);
  sha256 = Sha256Hex(bytes);
  return store.Replace(TrimListName(manifest, sha256), bytes);
}

// The spare comes first, because readers prefer the head: until both are replaced, a sweep keeps everything.
absl::Status ReplaceHeads(ObjectStore& store, const Generation& generation) {
  const absl::StatusOr<Generation> now = ReadHeadOrSpare(store, generation.number);
  if (!now.ok()) return absl::IsNotFound(now.status()) ? absl::OkStatus() : now.status();
  if (now->manifest != generation.manifest || now->trimmed) return absl::OkStatus();
  const std::string head = EncodeGeneration(generation);
  absl::Status status = store.Replace(GenerationName(generation.number, kSpares), head);
  return status.ok() ? store.Replace(GenerationName(generation.number), head) : status;
}

}  // namespace

absl::Status TrimGeneration(ObjectStore& store, Generation generation,
                            const std::vector<std::string>& keyspaces) {
  generation.KeepOnly(keyspaces);
  absl::StatusOr<Manifest> manifest = Manifest::Open(store, generation, StopAtDamage);
  if (!manifest.ok()) return manifest.status();
  // Every page that a reader opens has to stay, even one in which it finds no chunk of these keyspaces.
  PackList pages;
  manifest->read_page = [&pages, read = manifest->read_page](const NodeManifest::Page& page) {
    pages[page.id] = 0;
    return read(page);
  };
  PackList packs;
  const absl::StatusOr<ChunkTotals> totals = WalkChunks(*manifest, StopAtDamage, [&](const ChunkRef& chunk) {
    packs[chunk.pack] += chunk.bytes;
    return absl::OkStatus();
  });
  if (!totals.ok()) return totals.status();
  generation.bytes = totals->bytes;
  TrimLists& lists = generation.trimmed.emplace();
  absl::Status status = WriteTrimList(store, generation.manifest, packs, lists.packs);
  if (status.ok()) status = WriteTrimList(store, generation.manifest, pages, lists.pages);
  return status.ok() ? ReplaceHeads(store, generation) : status;
}

}  // namespace gyre::backup
