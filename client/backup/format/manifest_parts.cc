// The bytes of the parts of a manifest.
#include "client/backup/format/manifest_parts.h"

#include <algorithm>
#include <cassert>

#include "storage/format/backup_chunk.h"
#include "storage/format/bytes.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

enum class Part : uint8_t { kPage = 'P', kSealedPage = 'Q', kNode = 'N', kPackList = 'L' };
constexpr size_t kStretchBytes = 24;

ByteWriter WriterOf(Part part) {
  ByteWriter out(0);
  out.Byte(static_cast<uint8_t>(part));
  return out;
}

ByteReader ReaderOf(Part part, std::string_view bytes) {
  ByteReader in(CheckAndStrip(bytes) ? bytes : "");
  if (in.Byte() != static_cast<uint8_t>(part)) in.Fail();
  return in;
}

void WriteStretch(ByteWriter& out, const Stretch& stretch) {
  for (const Position& end : {stretch.first, stretch.last}) {
    out.Fixed32(end.keyspace);
    out.Fixed64(end.token);
  }
}

Stretch ReadStretch(ByteReader& in) {
  const Stretch stretch = {{in.Fixed32(), in.Fixed64()}, {in.Fixed32(), in.Fixed64()}};
  if (stretch.last < stretch.first) in.Fail();
  return stretch;
}

ChunkRef ReadChunkRef(ByteReader& in, bool sealed) {
  ChunkRef chunk = {.sha256 = std::string(in.Bytes(kSha256Bytes)),
                    .pack = in.Fixed64(),
                    .offset = in.Varint(),
                    .bytes = in.Varint(),
                    .rows = in.Varint(),
                    .keys = in.Varint(),
                    .keys_until_ms = in.Varint(),
                    .mark = {.keyspace = in.Fixed32(), .first = in.Fixed64(), .last = in.Fixed64()}};
  const uint8_t has_next = in.Byte();
  if (has_next == 1) chunk.mark.next = in.Fixed64();
  chunk.mark.sum = in.LengthPrefixed();
  if (sealed) {
    chunk.plain_bytes = in.Varint();
    in.Expect(chunk.plain_bytes != 0);
  }
  if (has_next > 1 || chunk.offset > UINT32_MAX || chunk.bytes == 0 ||
      chunk.content_bytes() > kChunkBytesMax || chunk.bytes > chunk.content_bytes() + kSealedChunkGrowthMax ||
      chunk.mark.last < chunk.mark.first) {
    in.Fail();
  }
  return chunk;
}

}  // namespace

std::vector<Stretch> StretchesOf(const BackupRange& range) {
  const auto tokens = [&](uint64_t first, uint64_t last) {
    return Stretch{{range.keyspace, first}, {range.keyspace, last}};
  };
  if (range.begin + 1 <= range.end) return {tokens(range.begin + 1, range.end)};
  return {tokens(0, range.end), tokens(range.begin + 1, UINT64_MAX)};
}

bool NodeManifest::IsVoid(const BackupMark& mark) const {
  const auto found =
      std::ranges::lower_bound(mismatches, Position{mark.keyspace, mark.first}, {}, &Stretch::last);
  return found != mismatches.end() && found->first <= Position{mark.keyspace, mark.next.value_or(UINT64_MAX)};
}

std::string EncodePage(std::span<const ChunkRef> chunks) {
  assert(!chunks.empty());
  assert(chunks.size() <= kChunksOfPage);
  const bool sealed = chunks.front().plain_bytes != 0;
  ByteWriter out = WriterOf(sealed ? Part::kSealedPage : Part::kPage);
  out.Varint(chunks.size());
  for (const ChunkRef& chunk : chunks) {
    out.Bytes(chunk.sha256);
    out.Fixed64(chunk.pack);
    for (const uint64_t number : {chunk.offset, chunk.bytes, chunk.rows, chunk.keys, chunk.keys_until_ms})
      out.Varint(number);
    out.Fixed32(chunk.mark.keyspace);
    out.Fixed64(chunk.mark.first);
    out.Fixed64(chunk.mark.last);
    out.Byte(chunk.mark.next ? 1 : 0);
    if (chunk.mark.next) out.Fixed64(*chunk.mark.next);
    out.LengthPrefixed(chunk.mark.sum);
    assert(sealed == (chunk.plain_bytes != 0));
    if (sealed) out.Varint(chunk.plain_bytes);
  }
  return out.Finish();
}

std::optional<std::vector<ChunkRef>> DecodePage(std::string_view bytes) {
  const bool sealed = bytes.starts_with(static_cast<char>(Part::kSealedPage));
  ByteReader in = ReaderOf(sealed ? Part::kSealedPage : Part::kPage, bytes);
  const size_t count = in.Count(kSha256Bytes);
  if (count == 0 || count > kChunksOfPage) return std::nullopt;
  std::vector<ChunkRef> chunks;
  chunks.reserve(count);
  for (Position last; chunks.size() < count; last = chunks.back().stretch().last) {
    if (chunks.emplace_back(ReadChunkRef(in, sealed)).stretch().first < last) return std::nullopt;
  }
  if (!in.AtEnd()) return std::nullopt;
  return chunks;
}

std::string EncodeNodeManifest(const NodeManifest& node) {
  ByteWriter out = WriterOf(Part::kNode);
  out.LengthPrefixed(node.id);
  out.Fixed64(node.stable_cut.bits());
  out.Fixed64(node.cut_of_all.bits());
  out.Varint(node.complete.size());
  for (const BackupRange& range : node.complete) {
    out.Fixed32(range.keyspace);
    out.Fixed64(range.begin);
    out.Fixed64(range.end);
  }
  out.Varint(node.mismatches.size());
  for (const Stretch& mismatch : node.mismatches) WriteStretch(out, mismatch);
  out.Varint(node.runs.size());
  for (const NodeManifest::Run& run : node.runs) {
    out.LengthPrefixed(run.hints_for);
    out.Varint(run.pages.size());
    for (const NodeManifest::Page& page : run.pages) {
      out.Fixed64(page.id);
      WriteStretch(out, page.stretch);
    }
  }
  return out.Finish();
}

std::optional<NodeManifest> DecodeNodeManifest(std::string_view bytes) {
  ByteReader in = ReaderOf(Part::kNode, bytes);
  NodeManifest node = {.id = std::string(in.LengthPrefixed()),
                       .stable_cut = Timestamp(in.Fixed64()),
                       .cut_of_all = Timestamp(in.Fixed64())};
  node.complete.resize(in.Count(4 + 8 + 8));
  for (BackupRange& range : node.complete) range = {in.Fixed32(), in.Fixed64(), in.Fixed64()};
  node.mismatches.resize(in.Count(kStretchBytes));
  for (Stretch& mismatch : node.mismatches) mismatch = ReadStretch(in);
  node.runs.resize(in.Count(kStretchBytes));
  for (NodeManifest::Run& run : node.runs) {
    run.hints_for = in.LengthPrefixed();
    run.pages.resize(in.Count(kStretchBytes));
    Position last;
    for (NodeManifest::Page& page : run.pages) {
      page = {in.Fixed64(), ReadStretch(in)};
      if (page.stretch.first < std::exchange(last, page.stretch.last)) return std::nullopt;
    }
  }
  if (!in.AtEnd()) return std::nullopt;
  return node;
}

std::string EncodePackList(const PackList& packs) {
  ByteWriter out = WriterOf(Part::kPackList);
  out.Varint(packs.size());
  for (const auto& [pack, bytes] : packs) {
    out.Fixed64(pack);
    out.Varint(bytes);
  }
  return out.Finish();
}

std::optional<PackList> DecodePackList(std::string_view bytes) {
  ByteReader in = ReaderOf(Part::kPackList, bytes);
  PackList packs;
  for (size_t left = in.Count(8 + 1); left > 0; --left) {
    const uint64_t pack = in.Fixed64();
    if (!packs.empty() && pack <= packs.rbegin()->first) return std::nullopt;
    packs.emplace_hint(packs.end(), pack, in.Varint());
  }
  if (!in.AtEnd()) return std::nullopt;
  return packs;
}

}  // namespace gyre::backup
