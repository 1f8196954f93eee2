// Makes pages for the chunks that an old manifest lists.
#include "client/backup/repository/old_backup.h"

#include "client/backup/format/chunk_content.h"
#include "client/backup/format/names.h"
#include "client/backup/format/old_manifest.h"
#include "client/backup/repository/chunks.h"
#include "client/backup/repository/scratch.h"

namespace gyre::backup {
namespace {

// The scratch map holds a page, or the sentence that says why there is none.
absl::StatusOr<std::vector<ChunkRef>> PageOrDamage(const std::string& stored) {
  if (std::optional<std::vector<ChunkRef>> chunks = DecodePage(stored)) return *std::move(chunks);
  return absl::DataLossError(stored);
}

class OldRun {
 public:
  OldRun(ObjectStore& store, ScratchMap& scratch, NodeManifest& node, const std::string& hints_for)
      : store_(store),
        scratch_(scratch),
        run_(node.runs.emplace_back(NodeManifest::Run{.hints_for = hints_for})),
        writer_(node,
                [&scratch](uint64_t id, std::string_view page) { return scratch.Put(ToHex(id), page); }) {}

  absl::Status Add(const ChunkRef& listed) {
    const absl::StatusOr<std::vector<ChunkRef>> found = Describe(listed);
    if (absl::IsDataLoss(found.status())) {
      gap_.Update(found.status());
      return writer_.Flush();
    }
    if (!found.ok()) return found.status();
    if (absl::Status status = EndGap(found->front().stretch().first); !status.ok()) return status;
    last_ = found->front().stretch().last;
    return writer_.Add(run_.hints_for, found->front());
  }
  absl::Status End() { return gap_.ok() ? writer_.Flush() : EndGap(Stretch().last); }

 private:
  // Replicas list the same chunks, so the result is kept.
  absl::StatusOr<std::vector<ChunkRef>> Describe(const ChunkRef& listed) {
    const absl::StatusOr<std::optional<std::string>> known = scratch_.Get(listed.sha256);
    if (!known.ok()) return known.status();
    if (*known) return PageOrDamage(**known);
    const absl::StatusOr<ChunkContents> read = ReadChunks(store_, {&listed, 1});
    if (!read.ok()) return read.status();
    if (!read->front().ok()) return read->front().status();
    const absl::StatusOr<ChunkRef> chunk = DescribeChunk(*read->front(), {}, 0);
    if (!chunk.ok()) return chunk.status();
    if (absl::Status status = scratch_.Put(listed.sha256, EncodePage({&*chunk, 1})); !status.ok())
      return status;
    return std::vector{*chunk};
  }
  absl::Status EndGap(Position next) {
    if (gap_.ok()) return absl::OkStatus();
    run_.pages.push_back({RandomId(), {last_, next}});
    return scratch_.Put(ToHex(run_.pages.back().id), std::string(std::exchange(gap_, {}).message()));
  }

  ObjectStore& store_;
  ScratchMap& scratch_;
  NodeManifest::Run& run_;
  RunWriter writer_;
  Position last_;     // of the last sound chunk
  absl::Status gap_;  // the first damage since then
};

}  // namespace

absl::StatusOr<Manifest> OpenOldBackup(ObjectStore& store, const Generation& generation,
                                       const Progress& progress) {
  const auto scratch = std::make_shared<ScratchMap>();
  Manifest manifest = {.store = &store, .generation = generation};
  manifest.read_page = [scratch](const NodeManifest::Page& page) {
    const absl::StatusOr<std::optional<std::string>> stored = scratch->Get(ToHex(page.id));
    return stored.ok() ? PageOrDamage(stored->value()) : stored.status();
  };
  std::unique_ptr<OldRun> run;
  uint64_t chunks = 0;
  const auto end_run = [&] { return run ? std::exchange(run, nullptr)->End() : absl::OkStatus(); };
  const auto add_node = [&](NodeManifest node) {
    absl::Status status = end_run();
    manifest.generation.nodes.push_back(node.id);
    manifest.nodes.push_back(std::move(node));
    return status;
  };
  const auto add_run = [&](const std::string& hints_for) {
    absl::Status status = end_run();
    run = std::make_unique<OldRun>(store, *scratch, manifest.nodes.back(), hints_for);
    return status;
  };
  const auto add_chunk = [&](const ChunkRef& chunk) {
    progress("reading the chunks of generation 0:", ++chunks, 0);
    return run->Add(chunk);
  };
  const absl::StatusOr<std::string> identity = ReadOldManifest(store, {add_node, add_run, add_chunk});
  if (!identity.ok()) return identity.status();
  if (absl::Status status = end_run(); !status.ok()) return status;
  manifest.identity = *identity;
  return manifest;
}

}  // namespace gyre::backup
