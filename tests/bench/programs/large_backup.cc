// Makes a repository with the manifest of a large backup. Its packs are sparse files without rows.
//
// Usage: large_backup DIR TERABYTES NODES
#include <absl/time/clock.h>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "client/backup/format/names.h"
#include "client/backup/repository/publish.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kChunkBytes = 1 << 20;
constexpr uint64_t kChunksOfPack = 16;
constexpr uint64_t kRangesOfNode = 16;

ChunkRef NthChunk(uint64_t nth, uint64_t tokens) {
  constexpr uint64_t kScatter = 0x9e3779b97f4a7c15;
  return {.sha256 = Sha256(std::to_string(nth)),
          .pack = (1 + nth / kChunksOfPack) * kScatter,
          .offset = nth % kChunksOfPack * kChunkBytes,
          .bytes = kChunkBytes,
          .rows = 1000,
          .keys = 1000,
          .mark = {1, nth * tokens + 1, (nth + 1) * tokens, (nth + 1) * tokens + 1, std::string(16, 's')}};
}

absl::Status MakeLargeBackup(const std::filesystem::path& path, double terabytes, uint64_t nodes) {
  const uint64_t ranges = nodes * kRangesOfNode;
  const uint64_t of_range = static_cast<uint64_t>(terabytes * 1e12) / kChunkBytes / ranges + 1;
  const uint64_t tokens = (UINT64_MAX - 1) / (ranges * of_range);
  const std::unique_ptr<ObjectStore> store = OpenRepository(path, /*create=*/true).value();
  Manifest manifest =
      Manifest::Begin(*store, {.manifest = RandomId(),
                               .cluster_id = 1,
                               .made_at_ms = static_cast<uint64_t>(absl::ToUnixMillis(absl::Now())),
                               .chunk_rows = 1024,
                               .keyspaces = {{{.id = 1, .name = "default"}}}});
  const std::unique_ptr<Lease> lease = Lease::Take(*store, manifest.generation.manifest).value();
  for (uint64_t nth = 0; nth < ranges * of_range; nth += kChunksOfPack) {
    const std::filesystem::path pack = path / PackName(NthChunk(nth, tokens).pack);
    std::filesystem::create_directories(pack.parent_path());
    std::ofstream(pack).close();
    std::filesystem::resize_file(pack, kChunksOfPack * kChunkBytes);
  }
  absl::Status status;
  for (uint64_t i = 0; i < nodes && status.ok(); ++i) {
    NodeManifest& node =
        manifest.nodes.emplace_back(NodeManifest{.id = ToHex(i + 1), .stable_cut = Timestamp(1)});
    RunWriter writer(node, *store, manifest.generation.manifest);
    for (uint64_t range = 0; range < ranges; ++range) {
      if ((range + i) % nodes >= 3) continue;
      node.complete.push_back({1, range * of_range * tokens, (range + 1) * of_range * tokens});
      for (uint64_t k = 0; k < of_range; ++k)
        status.Update(writer.Add("", NthChunk(range * of_range + k, tokens)));
    }
    status.Update(writer.Flush());
  }
  return status.ok() ? Publish(std::move(manifest), *lease, ShowNothing, [](const ChunkRef&) {}).status()
                     : status;
}

}  // namespace
}  // namespace gyre::backup

// NOLINTNEXTLINE(bugprone-exception-escape): an exception may end a benchmark.
int main(int argc, char** argv) {
  const absl::Status status =
      argc == 4 ? gyre::backup::MakeLargeBackup(argv[1], std::stod(argv[2]), std::stoul(argv[3]))
                : absl::InvalidArgumentError("usage: large_backup DIR TERABYTES NODES");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
