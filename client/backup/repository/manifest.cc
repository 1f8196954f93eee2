// Pages of chunks: reading, writing, and walking those of all nodes together.
#include "client/backup/repository/manifest.h"

#include <algorithm>
#include <queue>
#include <set>
#include <tuple>

#include "client/backup/format/names.h"
#include "client/backup/repository/old_backup.h"

namespace gyre::backup {
namespace {

Stretch StretchOf(std::span<const ChunkRef> chunks) {
  return {chunks.front().stretch().first, chunks.back().stretch().last};
}

bool HasKeyspaceIn(const Generation& generation, const Stretch& stretch) {
  const auto found =
      std::ranges::lower_bound(generation.keyspaces, stretch.first.keyspace, {}, &KeyspaceInfo::id);
  return found != generation.keyspaces.end() && found->id <= stretch.last.keyspace;
}

}  // namespace

Manifest Manifest::Begin(ObjectStore& store, const Generation& generation) {
  const auto read = [&store, id = generation.manifest](const NodeManifest::Page& page) {
    absl::StatusOr<std::vector<ChunkRef>> chunks = ReadPart(store, PageName(id, page.id), DecodePage);
    if (chunks.ok() && StretchOf(*chunks) != page.stretch)
      chunks = DamageOf(store, PageName(id, page.id), "has the content of another page");
    return chunks;
  };
  return {
      .store = &store, .generation = generation, .identity = ToHex(generation.manifest), .read_page = read};
}

absl::StatusOr<Manifest> Manifest::Open(ObjectStore& store, const Generation& generation,
                                        const OnDamage& on_damage, const Progress& progress) {
  if (generation.is_old()) return OpenOldBackup(store, generation, progress);
  Manifest manifest = Begin(store, generation);
  for (size_t i = 0; i < generation.nodes.size(); ++i) {
    const std::string name = NodeManifestName(generation.manifest, i);
    absl::StatusOr<NodeManifest> node = ReadPart(store, name, DecodeNodeManifest, generation.parts[i]);
    if (absl::Status status = Passing(on_damage, node.status(), {}); !status.ok()) return status;
    if (node.ok()) manifest.nodes.push_back(*std::move(node));
  }
  return manifest;
}

absl::Status RunReader::Advance(const OnDamage& on_damage) {
  if (at_ < chunks_.size()) ++at_;
  const Generation& generation = manifest_->generation;
  for (; ahead().empty() && !pages_.empty(); pages_ = pages_.subspan(1)) {
    const NodeManifest::Page& page = pages_.front();
    if (!HasKeyspaceIn(generation, page.stretch)) continue;
    absl::StatusOr<std::vector<ChunkRef>> chunks = manifest_->read_page(page);
    if (absl::Status status = Passing(on_damage, chunks.status(), page.stretch); !status.ok()) return status;
    if (!chunks.ok()) continue;
    chunks_ = *std::move(chunks);
    at_ = 0;
    std::erase_if(chunks_,
                  [&](const ChunkRef& chunk) { return !HasKeyspaceIn(generation, chunk.stretch()); });
  }
  return absl::OkStatus();
}

RunWriter::RunWriter(NodeManifest& node, ObjectStore& store, uint64_t manifest)
    : RunWriter(node, [&store, manifest](uint64_t id, std::string_view bytes) {
        return WritePart(store, PageName(manifest, id), bytes);
      }) {}

absl::Status RunWriter::Add(const std::string& hints_for, ChunkRef chunk) {
  if (node_.runs.empty() || node_.runs.back().hints_for != hints_for) {
    if (absl::Status status = Flush(); !status.ok()) return status;
    node_.runs.push_back({.hints_for = hints_for});
    last_ = {};
  }
  if (chunk.stretch().first < std::exchange(last_, chunk.stretch().last))
    return absl::DataLossError("the chunks of node " + node_.id + " are not in order");
  // A trimmed generation keeps whole pages, so only a short page may span keyspaces.
  constexpr size_t kChunksOfMixedPage = 32;
  if (chunks_.size() >= kChunksOfMixedPage && chunks_.front().mark.keyspace != chunk.mark.keyspace) {
    if (absl::Status status = Flush(); !status.ok()) return status;
  }
  chunks_.push_back(std::move(chunk));
  return chunks_.size() == kChunksOfPage ? Flush() : absl::OkStatus();
}

absl::Status RunWriter::Flush() {
  if (chunks_.empty()) return absl::OkStatus();
  const NodeManifest::Page page = {RandomId(), StretchOf(chunks_)};
  node_.runs.back().pages.push_back(page);
  return store_page_(page.id, EncodePage(std::exchange(chunks_, {})));
}

absl::StatusOr<ChunkTotals> WalkChunks(const Manifest& manifest, const OnDamage& on_damage,
                                       absl::FunctionRef<absl::Status(const ChunkRef&)> visit) {
  std::vector<RunReader> runs;
  for (const NodeManifest& node : manifest.nodes) {
    for (const NodeManifest::Run& run : node.runs) runs.emplace_back(manifest, run);
  }
  using Next = std::pair<Position, size_t>;
  std::priority_queue<Next, std::vector<Next>, std::greater<>> next;
  absl::Status status;
  const auto advance = [&](size_t i) {
    if (status.ok()) status = runs[i].Advance(on_damage);
    if (!runs[i].ahead().empty()) next.emplace(runs[i].ahead().front().stretch().first, i);
  };
  for (size_t i = 0; i < runs.size(); ++i) advance(i);
  ChunkTotals totals;
  std::set<std::tuple<uint64_t, uint64_t, std::string>> seen;  // of those that begin `here`
  for (Position here; status.ok() && !next.empty();) {
    const auto [first, i] = next.top();
    next.pop();
    if (std::exchange(here, first) != first) seen.clear();
    const ChunkRef& chunk = runs[i].ahead().front();
    totals.rows += chunk.rows;
    if (seen.emplace(chunk.pack, chunk.offset, chunk.sha256).second) {
      ++totals.chunks;
      totals.bytes += chunk.bytes;
      status = visit(chunk);
    }
    advance(i);
  }
  if (!status.ok()) return status;
  return totals;
}

absl::StatusOr<PackList> ReadTrimList(ObjectStore& store, const Generation& generation,
                                      std::string TrimLists::* list) {
  if (!generation.trimmed) return PackList();
  const std::string& sha256 = *generation.trimmed.*list;
  return ReadPart(store, TrimListName(generation.manifest, sha256), DecodePackList, sha256);
}

absl::StatusOr<PackList> PacksOf(ObjectStore& store, const Generation& generation) {
  absl::StatusOr<PackList> listed = generation.trimmed ? ReadTrimList(store, generation, &TrimLists::packs)
                                                       : ReadPart(store, PackListName(generation.manifest),
                                                                  DecodePackList, generation.parts.back());
  if (!absl::IsDataLoss(listed.status())) return listed;
  const absl::StatusOr<Manifest> manifest = Manifest::Open(store, generation, StopAtDamage);
  if (!manifest.ok()) return manifest.status();
  PackList packs;
  const absl::StatusOr<ChunkTotals> walked = WalkChunks(*manifest, StopAtDamage, [&](const ChunkRef& chunk) {
    packs[chunk.pack] += chunk.bytes;
    return absl::OkStatus();
  });
  if (!walked.ok()) return walked.status();
  return packs;
}

}  // namespace gyre::backup
