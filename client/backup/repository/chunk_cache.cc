// Reads ahead, and forgets the oldest chunks first.
#include "client/backup/repository/chunk_cache.h"

#include "client/backup/format/chunk_content.h"
#include "client/backup/repository/chunks.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

ChunkCache::Loaded Unpack(const ChunkRef& chunk, absl::StatusOr<std::string> content) {
  if (!content.ok()) return content.status();
  auto loaded = std::make_shared<LoadedChunk>();
  loaded->content = *std::move(content);
  absl::StatusOr<std::vector<ChunkRow>> rows = DecodeChunk(loaded->content);
  if (!rows.ok()) return rows.status();
  const Stretch stretch = {PositionOf(rows->front().row_key), PositionOf(rows->back().row_key)};
  if (rows->size() != chunk.rows || stretch != chunk.stretch())
    return absl::DataLossError("the chunk " + ToHexDigits(chunk.sha256) +
                               " does not have the rows that its manifest lists");
  loaded->rows = *std::move(rows);
  return loaded;
}

}  // namespace

ChunkCache::Loaded ChunkCache::Load(std::span<const ChunkRef> ahead) {
  constexpr uint64_t kAheadBytes = 16 << 20;
  if (const auto found = loaded_.find(ahead.front().sha256); found != loaded_.end()) return found->second;
  for (; bytes_ > kBytesMax; order_.pop_front()) {
    loaded_.erase(order_.front().first);
    bytes_ -= order_.front().second;
  }
  std::vector<ChunkRef> wanted;
  for (uint64_t bytes = 0; !ahead.empty() && bytes < kAheadBytes; ahead = ahead.subspan(1)) {
    bytes += ahead.front().content_bytes();
    if (!loaded_.contains(ahead.front().sha256)) wanted.push_back(ahead.front());
  }
  absl::StatusOr<ChunkContents> contents = ReadChunks(store_, wanted);
  if (!contents.ok()) return contents.status();
  for (size_t i = 0; i < wanted.size(); ++i) {
    loaded_[wanted[i].sha256] = Unpack(wanted[i], std::move((*contents)[i]));
    bytes_ += order_.emplace_back(wanted[i].sha256, wanted[i].content_bytes() + sizeof(ChunkRef)).second;
  }
  return loaded_[wanted.front().sha256];
}

}  // namespace gyre::backup
