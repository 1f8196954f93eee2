// Cuts a manifest down to some keyspaces.
#include "client/backup/selection.h"

#include <absl/strings/str_join.h>
#include <algorithm>
#include <set>
#include <utility>

#include "client/backup/merged_rows.h"
#include "storage/format/row_key.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

// The place of the run's first chunk whose keyspace is `keyspace` or a later one. A chunk holds rows of one
// keyspace, and a run is in the order of keyspaces.
absl::StatusOr<size_t> FirstChunkFrom(const Directory& directory, const Manifest::Run& run,
                                      uint64_t keyspace) {
  size_t low = 0;
  for (size_t high = run.chunks.size(); low < high;) {
    const size_t middle = low + (high - low) / 2;
    const absl::StatusOr<std::string> content = ReadChunk(directory, run.chunks[middle]);
    if (!content.ok()) return content.status();
    const absl::StatusOr<std::vector<ChunkRow>> rows = DecodeChunk(*content);
    if (!rows.ok()) return rows.status();
    RowKeyParts first;
    ParseRowKey(rows->front().row_key, first);
    if (first.keyspace < keyspace) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

absl::Status KeepChunksOf(const Directory& directory, const std::vector<KeyspaceInfo>& keyspaces,
                          Manifest::Run& run) {
  std::vector<Manifest::Chunk> kept;
  for (const KeyspaceInfo& keyspace : keyspaces) {
    const absl::StatusOr<size_t> begin = FirstChunkFrom(directory, run, keyspace.id);
    if (!begin.ok()) return begin.status();
    const absl::StatusOr<size_t> end = FirstChunkFrom(directory, run, uint64_t{keyspace.id} + 1);
    if (!end.ok()) return end.status();
    for (size_t i = *begin; i < *end; ++i) kept.push_back(run.chunks[i]);
  }
  run.chunks = std::move(kept);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Manifest> Select(const Directory& directory, Manifest manifest, const Selection& selection) {
  const std::set<std::string> only(selection.only.begin(), selection.only.end());
  if (!selection.as.empty() && only.size() != 1) {
    return absl::InvalidArgumentError("--as renames one keyspace: name exactly one with --only");
  }
  if (only.empty()) return manifest;
  for (const std::string& name : only) {
    if (std::ranges::count(manifest.keyspaces, name, &KeyspaceInfo::name) > 0) continue;
    const auto name_of = [](std::string* text, const KeyspaceInfo& keyspace) { *text += keyspace.name; };
    return absl::InvalidArgumentError("the backup in " + directory.path() + " has no keyspace " + name +
                                      "; it has: " + absl::StrJoin(manifest.keyspaces, ", ", name_of));
  }
  std::erase_if(manifest.keyspaces, [&](const KeyspaceInfo& each) { return !only.contains(each.name); });
  if (!selection.as.empty()) manifest.keyspaces.front().name = selection.as;
  for (Manifest::Node& node : manifest.nodes) {
    for (Manifest::Run& run : node.runs) {
      if (absl::Status status = KeepChunksOf(directory, manifest.keyspaces, run); !status.ok()) return status;
    }
  }
  return manifest;
}

std::string IdOfSelection(const Selection& selection) {
  constexpr size_t kDigits = 16;
  if (selection.only.empty()) return "";
  const std::set<std::string> only(selection.only.begin(), selection.only.end());
  return Sha256Hex(absl::StrJoin(only, "\n") + "\n\n" + selection.as).substr(0, kDigits);
}

}  // namespace gyre::backup
