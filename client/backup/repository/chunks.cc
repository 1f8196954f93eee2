// Turns a list of chunks into few requests.
#include "client/backup/repository/chunks.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "client/backup/encryption/sealed.h"
#include "client/backup/format/names.h"
#include "client/backup/repository/repository.h"
#include "client/common/store/side_by_side.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kRequestBytes = 4 << 20;
constexpr uint64_t kGapBytesMax = 256 << 10;  // are read and thrown away, to save a request

struct PackRead {
  std::string object;
  uint64_t begin = 0;
  uint64_t end = 0;
  std::vector<size_t> chunks;
};

std::vector<PackRead> PlanReads(std::span<const ChunkRef> chunks) {
  std::vector<size_t> order(chunks.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](size_t i) { return std::pair(chunks[i].pack, chunks[i].offset); });
  std::vector<PackRead> reads;
  for (const size_t i : order) {
    const ChunkRef& chunk = chunks[i];
    std::string object = chunk.pack == 0 ? OldChunkName(chunk.sha256) : PackName(chunk.pack);
    if (reads.empty() || reads.back().object != object || chunk.offset > reads.back().end + kGapBytesMax ||
        chunk.offset >= reads.back().begin + kRequestBytes) {
      reads.push_back({.object = std::move(object), .begin = chunk.offset});
    }
    reads.back().end = std::max(reads.back().end, chunk.offset + chunk.bytes);
    reads.back().chunks.push_back(i);
  }
  return reads;
}

}  // namespace

absl::StatusOr<StoredPacks> ListPacks(ObjectStore& store) {
  StoredPacks packs;
  absl::Status status = store.List(kPacks, [&](const ObjectInfo& object) {
    const std::optional<uint64_t> pack = PackOfName(object.name);
    if (pack && object.name == PackName(*pack))
      packs[*pack] = {object.bytes, object.written, object.archived};
    return true;
  });
  if (!status.ok()) return status;
  return packs;
}

absl::Status CheckIsStored(const ObjectStore& store, const StoredPacks& packs, const ChunkRef& chunk) {
  const auto pack = packs.find(chunk.pack);
  if (pack != packs.end() && pack->second.bytes >= chunk.offset + chunk.bytes) return absl::OkStatus();
  return DamageOf(store, PackName(chunk.pack), pack == packs.end() ? "is missing" : "is too short");
}

absl::StatusOr<ChunkContents> ReadChunks(ObjectStore& store, std::span<const ChunkRef> chunks) {
  const std::vector<PackRead> reads = PlanReads(chunks);
  ChunkContents contents(chunks.size());
  absl::Status status = SideBySide(reads.size(), [&](size_t which) {
    const PackRead& read = reads[which];
    absl::StatusOr<std::string> bytes = store.Read(read.object, read.begin, read.end - read.begin);
    if (absl::IsNotFound(bytes.status())) bytes = DamageOf(store, read.object, "is missing");
    for (const size_t i : read.chunks) {
      if (!bytes.ok()) {
        contents[i] = bytes.status();
        continue;
      }
      contents[i] =
          bytes->substr(std::min<size_t>(chunks[i].offset - read.begin, bytes->size()), chunks[i].bytes);
      if (store.key() != nullptr) contents[i] = OpenChunk(*store.key(), *contents[i], chunks[i]).value_or("");
      if (Sha256(*contents[i]) != chunks[i].sha256) contents[i] = DamageOf(store, read.object, "is damaged");
    }
    return absl::IsDataLoss(bytes.status()) ? absl::OkStatus() : bytes.status();
  });
  if (!status.ok()) return status;
  return contents;
}

absl::Status ChunkVerifier::Add(const ChunkRef& chunk) {
  chunks_.push_back(chunk);
  bytes_ += chunk.content_bytes() + sizeof chunk;
  return bytes_ >= kSideBySide * kRequestBytes ? Flush() : absl::OkStatus();
}

absl::Status ChunkVerifier::Flush() {
  const absl::StatusOr<ChunkContents> contents = ReadChunks(store_, chunks_);
  absl::Status status = contents.status();
  for (size_t i = 0; status.ok() && i < chunks_.size(); ++i)
    status = verdict_(chunks_[i], (*contents)[i].status());
  chunks_.clear();
  bytes_ = 0;
  return status;
}

}  // namespace gyre::backup
