// First decides which packs are usable, and then takes the chunks that lie in those.
#include "client/backup/take/earlier.h"

#include <algorithm>
#include <set>

#include "client/backup/format/names.h"
#include "client/backup/repository/chunks.h"
#include "client/backup/take/lifecycle.h"

namespace gyre::backup {
namespace {

class Earlier {
 public:
  Earlier(ObjectStore& store, const EarlierOptions& options, ChunkIndex& index, StoredPacks packs,
          absl::btree_set<uint64_t> short_lived)
      : store_(store),
        options_(options),
        index_(index),
        usable_(std::move(packs)),
        unwanted_(std::move(short_lived)) {}

  absl::Status AddGeneration(const Generation& generation, absl::Time written) {
    const absl::StatusOr<Manifest> manifest = Manifest::Open(store_, generation, note_);
    if (!manifest.ok()) return manifest.status();
    absl::Status status = JudgePacks(*manifest, written);
    const bool sums_hold = !options_.verify && generation.chunk_rows == options_.chunk_rows;
    for (const NodeManifest& node : manifest->nodes) {
      if (!status.ok()) break;
      status = ForChunksOf(*manifest, node, note_,
                           [&](ChunkRef chunk) { return Add(std::move(chunk), node.id, sums_hold); });
    }
    return status;
  }

  // Its packs may never have been written, and its node has not said yet which sums are void.
  absl::Status AddInterrupted(const std::string& page) {
    absl::StatusOr<std::vector<ChunkRef>> chunks = ReadPart(store_, page, DecodePage);
    if (!chunks.ok()) return Passing(IgnoreDamage, chunks.status(), {});
    absl::Status status;
    for (const ChunkRef& chunk : *chunks) {
      NoteKeyspace(chunk);
      if (status.ok() && options_.verify && IsUsable(chunk) && !index_.Find(chunk.sha256).ok())
        status = verifier_.Add(chunk);
    }
    if (status.ok()) status = verifier_.Flush();
    for (ChunkRef& chunk : *chunks) status.Update(Add(std::move(chunk), "", /*sum_holds=*/false));
    return status;
  }

  uint64_t damaged() {
    uint64_t count = damaged_parts_.size();
    for (const uint64_t pack : damaged_packs_) count += used_[pack].chunks;
    return count;
  }

 private:
  bool IsUsable(const ChunkRef& chunk) const {
    return !unwanted_.contains(chunk.pack) && CheckIsStored(store_, usable_, chunk).ok();
  }

  // Release 0.4 wrote packs with several keyspaces, which a trim could not free.
  void NoteKeyspace(const ChunkRef& chunk) {
    if (keyspaces_.try_emplace(chunk.pack, chunk.mark.keyspace).first->second != chunk.mark.keyspace)
      unwanted_.insert(chunk.pack);
  }

  absl::Status Add(ChunkRef chunk, const std::string& node, bool sum_holds) {
    if (!sum_holds) chunk.mark.sum.clear();
    return IsUsable(chunk) ? index_.Add(chunk, node, ChunkIndex::From::kEarlier) : absl::OkStatus();
  }

  absl::Status Reject(const ChunkRef& chunk) {
    usable_.erase(chunk.pack);
    damaged_packs_.insert(chunk.pack);
    return absl::OkStatus();
  }

  absl::Status JudgePacks(const Manifest& manifest, absl::Time written) {
    uint64_t bytes = 0;
    const absl::StatusOr<ChunkTotals> walked = WalkChunks(manifest, note_, [&](const ChunkRef& chunk) {
      options_.progress("checking earlier backups", bytes += chunk.bytes, manifest.generation.bytes);
      ++used_[chunk.pack].chunks;
      used_[chunk.pack].bytes += chunk.bytes;
      NoteKeyspace(chunk);
      if (!CheckIsStored(store_, usable_, chunk).ok()) return Reject(chunk);
      if (usable_[chunk.pack].archived) return absl::OkStatus();
      const bool is_due = (chunk.pack + manifest.generation.number) % kVerifyEvery == 0;
      return options_.verify || is_due || usable_[chunk.pack].written > written ? verifier_.Add(chunk)
                                                                                : absl::OkStatus();
    });
    if (!walked.ok()) return walked.status();
    absl::erase_if(usable_, [&](const auto& pack) {
      return used_.contains(pack.first) && used_[pack.first].bytes < pack.second.bytes / 2;
    });
    return verifier_.Flush();
  }

  ObjectStore& store_;
  const EarlierOptions& options_;
  ChunkIndex& index_;
  StoredPacks usable_;
  absl::btree_set<uint64_t> unwanted_;             // packs that are not shared although they are sound
  absl::btree_map<uint64_t, uint32_t> keyspaces_;  // the first one seen in each pack
  absl::btree_map<uint64_t, ChunkTotals> used_;    // of each pack, by the generation
  std::set<uint64_t> damaged_packs_;
  std::set<std::string> damaged_parts_;  // of the manifest
  const OnDamage note_ = [this](const absl::Status& why, const Stretch& /*rows*/) {
    damaged_parts_.emplace(why.message());
    return absl::OkStatus();
  };
  ChunkVerifier verifier_{store_, [this](const ChunkRef& chunk, const absl::Status& found) {
                            return found.ok() ? found : Reject(chunk);
                          }};
};

}  // namespace

absl::StatusOr<uint64_t> AddEarlierChunks(ObjectStore& store, const History& history,
                                          const EarlierOptions& options, ChunkIndex& index) {
  absl::StatusOr<StoredPacks> packs = ListPacks(store);
  if (!packs.ok()) return packs.status();
  auto short_lived = ShortLivedPacks(store, history, options.retention, *packs);
  if (!short_lived.ok()) return short_lived.status();
  const Generation* const latest = history.Latest();
  const absl::Time written = latest != nullptr ? history.written.at(latest->number) : absl::InfinitePast();
  std::vector<std::string> pages;
  absl::Status status = store.List(kManifests, [&](const ObjectInfo& object) {
    const std::optional<uint64_t> manifest = ManifestOfName(object.name);
    if (manifest && object.name.ends_with(kPageSuffix) && object.written >= written &&
        std::ranges::count(history.generations, *manifest, &Generation::manifest) == 0) {
      pages.push_back(object.name);
    }
    return true;
  });
  if (!history.damaged.empty()) pages.clear();  // they may be of such a generation, and be long unchecked
  Earlier earlier(store, options, index, *std::move(packs), *std::move(short_lived));
  if (status.ok() && latest != nullptr) status = earlier.AddGeneration(*latest, written);
  for (size_t i = 0; status.ok() && i < pages.size(); ++i) status = earlier.AddInterrupted(pages[i]);
  if (!status.ok()) return status;
  return earlier.damaged();
}

absl::Status ForChunksOf(const Manifest& manifest, const NodeManifest& node, const OnDamage& on_damage,
                         absl::FunctionRef<absl::Status(ChunkRef)> visit) {
  for (const NodeManifest::Run& run : node.runs) {
    for (RunReader reader(manifest, run);;) {
      if (absl::Status status = reader.Advance(on_damage); !status.ok()) return status;
      if (reader.ahead().empty()) break;
      ChunkRef chunk = reader.ahead().front();
      if (node.IsVoid(chunk.mark)) chunk.mark.sum.clear();
      if (absl::Status status = visit(std::move(chunk)); !status.ok()) return status;
    }
  }
  return absl::OkStatus();
}

}  // namespace gyre::backup
