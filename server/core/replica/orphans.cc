// The bytes of the fact `orphans`; storage/FORMAT.md describes them.
#include "server/core/replica/orphans.h"

#include <utility>
#include <vector>

#include "storage/format/bytes.h"

namespace gyre {
namespace {

constexpr uint8_t kOrphansFormat = 1;

}  // namespace

std::string EncodeOrphans(const Orphans& orphans) {
  ByteWriter out(32 + orphans.spans.all().size() * 32);
  out.Byte(kOrphansFormat);
  out.Varint(orphans.until_cut.bits());
  out.Varint(orphans.spans.all().size());
  for (const KeySpan& span : orphans.spans.all()) {
    out.LengthPrefixed(span.begin);
    out.LengthPrefixed(span.end);
  }
  return out.Finish();
}

absl::StatusOr<Orphans> DecodeOrphans(std::string_view bytes) {
  absl::Status garbled = absl::DataLossError(
      "the stored list of orphaned ranges is corrupt; restore the store, or wipe the node");
  if (!CheckAndStrip(bytes)) return garbled;
  ByteReader in(bytes);
  if (in.Byte() != kOrphansFormat) return garbled;
  const Timestamp until_cut(in.Varint());
  std::vector<KeySpan> spans(in.Count(2));
  for (KeySpan& span : spans) span = {std::string(in.LengthPrefixed()), std::string(in.LengthPrefixed())};
  if (!in.AtEnd()) return garbled;
  return Orphans{KeySpans(std::move(spans)), until_cut};
}

}  // namespace gyre
