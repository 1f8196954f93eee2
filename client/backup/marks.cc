// The bytes of what a backup notes for the next one.
#include "client/backup/marks.h"

#include <map>

#include "storage/format/bytes.h"

namespace gyre::backup {
namespace {

// Format 1 has the same bytes, but nobody compared its sums with the rows of the chunks.
constexpr uint8_t kMarksFormat = 2;
constexpr size_t kMarkBytesMin = 1 + 8 + 8 + 1 + 1;
constexpr size_t kCountBytesMin = kCountIdBytes + 1 + 1;

void WriteMark(ByteWriter& out, const BackupMark& mark) {
  out.Varint(mark.keyspace);
  out.Fixed64(mark.first);
  out.Fixed64(mark.last);
  out.Byte(mark.next ? 1 : 0);
  if (mark.next) out.Fixed64(*mark.next);
  out.LengthPrefixed(mark.sum);
}

BackupMark ReadMark(ByteReader& in) {
  BackupMark mark;
  const uint64_t keyspace = in.Varint();
  if (keyspace > UINT32_MAX) in.Fail();
  mark.keyspace = static_cast<uint32_t>(keyspace);
  mark.first = in.Fixed64();
  mark.last = in.Fixed64();
  const uint8_t has_next = in.Byte();
  if (has_next > 1) in.Fail();
  if (has_next == 1) mark.next = in.Fixed64();
  mark.sum = std::string(in.LengthPrefixed());
  return mark;
}

}  // namespace

std::string EncodeMarks(const Marks& marks) {
  ByteWriter out(0);
  out.Byte(kMarksFormat);
  out.LengthPrefixed(marks.manifest);
  out.Varint(marks.nodes.size());
  for (const NodeMarks& node : marks.nodes) {
    out.Varint(node.size());
    for (const BackupMark& mark : node) WriteMark(out, mark);
  }
  const std::map<std::string, KeyCount> counts(marks.counts.begin(),
                                               marks.counts.end());  // equal ones have equal bytes
  out.Varint(counts.size());
  for (const auto& [id, count] : counts) {
    out.Bytes(id);
    out.Varint(count.keys);
    out.Varint(count.until_ms);
  }
  return out.Finish();
}

std::optional<Marks> DecodeMarks(std::string_view bytes) {
  if (!CheckAndStrip(bytes)) return std::nullopt;
  ByteReader in(bytes);
  if (in.Byte() != kMarksFormat) return std::nullopt;
  Marks marks;
  marks.manifest = std::string(in.LengthPrefixed());
  marks.nodes.resize(in.Count(1));
  for (NodeMarks& node : marks.nodes) {
    node.resize(in.Count(kMarkBytesMin));
    for (BackupMark& mark : node) mark = ReadMark(in);
  }
  for (size_t left = in.Count(kCountBytesMin); left > 0; --left) {
    std::string id(in.Bytes(kCountIdBytes));
    const uint64_t keys = in.Varint();
    marks.counts[std::move(id)] = {.keys = keys, .until_ms = in.Varint()};
  }
  if (!in.AtEnd()) return std::nullopt;
  return marks;
}

}  // namespace gyre::backup
