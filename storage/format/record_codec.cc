// Records as canonical bytes: one record, one encoding; anything else is refused.
#include "storage/format/record_codec.h"

#include <absl/status/status.h>
#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/format/bytes.h"

namespace gyre {
namespace {

// What a version holds beside its dot and value.
constexpr uint8_t kHasWriteId = 1;
constexpr uint8_t kRetried = 2;
constexpr uint8_t kExpires = 4;
constexpr uint8_t kFlagsAll = kHasWriteId | kRetried | kExpires;

constexpr size_t kVersionBytesMin = 1 + 8 + 1 + 1;  // actor index, counter, flags, value length
constexpr size_t kSupersededBytesMin = 16 + 1 + 8;  // write id, actor index, counter

// Dots name their actor by its place in the vector, which covers them all.
size_t ActorIndex(const VersionVector& seen, const Actor& actor) {
  const auto& entries = seen.entries();
  const auto it =
      std::lower_bound(entries.begin(), entries.end(), actor,
                       [](const VersionVector::Entry& entry, const Actor& a) { return entry.actor < a; });
  assert(it != entries.end());
  assert(it->actor == actor);
  return static_cast<size_t>(it - entries.begin());
}

size_t DotBytes(const VersionVector& seen, const Dot& dot) {
  return VarintBytes(ActorIndex(seen, dot.actor)) + 8;
}

void WriteDot(ByteWriter& out, const VersionVector& seen, const Dot& dot) {
  assert(seen.Covers(dot));
  out.Varint(ActorIndex(seen, dot.actor));
  out.Fixed64(dot.counter.bits());
}

void WriteId128(ByteWriter& out, const WriteId& id) {
  out.Fixed64(id.high);
  out.Fixed64(id.low);
}

uint8_t FlagsOf(const Version& version) {
  return static_cast<uint8_t>((version.write_id.empty() ? 0 : kHasWriteId) |
                              (version.retried ? kRetried : 0) | (version.expires_ms == 0 ? 0 : kExpires));
}

size_t EncodedBytes(const Record& record) {
  size_t bytes = 1 + VectorBytes(record.seen);
  bytes += VarintBytes(record.versions.size());
  for (const Version& version : record.versions) {
    bytes += DotBytes(record.seen, version.dot) + 1;
    bytes += (version.write_id.empty() ? 0 : 16) + (version.expires_ms == 0 ? 0 : 8);
    bytes += VarintBytes(version.value.size()) + version.value.size();
  }
  bytes += VarintBytes(record.superseded.size());
  for (const SupersededWrite& write : record.superseded) bytes += 16 + DotBytes(record.seen, write.by);
  return bytes + kChecksumBytes;
}

Dot ReadDot(ByteReader& in, const VersionVector& seen) {
  const uint64_t index = in.Varint();
  const Timestamp counter = in.Counter();
  if (!in.ok() || index >= seen.entries().size() || counter > seen.entries()[index].counter) {
    in.Fail();
    return {};
  }
  return {seen.entries()[index].actor, counter};
}

// An empty id is written as none.
WriteId ReadId128(ByteReader& in) {
  WriteId id;
  id.high = in.Fixed64();
  id.low = in.Fixed64();
  if (id.empty()) in.Fail();
  return id;
}

// Values may be most of the bytes: who only compares what two records have seen does not copy them.
enum class Values : bool { kSkipped, kKept };

Version ReadVersion(ByteReader& in, const VersionVector& seen, Values values) {
  Version version;
  version.dot = ReadDot(in, seen);
  const uint8_t flags = in.Byte();
  if ((flags & ~kFlagsAll) != 0) in.Fail();
  version.retried = (flags & kRetried) != 0;
  if ((flags & kHasWriteId) != 0) {
    version.write_id = ReadId128(in);
  } else if (version.retried) {
    in.Fail();
  }
  if ((flags & kExpires) != 0) {
    version.expires_ms = in.Fixed64();
    if (version.expires_ms == 0) in.Fail();
  }
  const std::string_view value = in.LengthPrefixed();
  if (values == Values::kKept) version.value = value;
  return version;
}

bool AnyVersionSuperseded(const Record& record) {
  if (record.superseded.empty()) return false;
  return std::any_of(record.versions.begin(), record.versions.end(), [&](const Version& version) {
    const auto it =
        std::lower_bound(record.superseded.begin(), record.superseded.end(), version.write_id,
                         [](const SupersededWrite& write, const WriteId& id) { return write.write_id < id; });
    return it != record.superseded.end() && it->write_id == version.write_id;
  });
}

bool ReadBody(ByteReader& in, Record& record, Values values) {
  record.seen = in.Vector();
  const size_t versions = in.Count(kVersionBytesMin);
  record.versions.reserve(versions);
  for (size_t i = 0; i < versions && in.ok(); ++i) {
    Version version = ReadVersion(in, record.seen, values);
    if (i > 0 && !(record.versions.back().dot < version.dot)) in.Fail();
    record.versions.push_back(std::move(version));
  }
  const size_t superseded = in.Count(kSupersededBytesMin);
  record.superseded.reserve(superseded);
  for (size_t i = 0; i < superseded && in.ok(); ++i) {
    SupersededWrite write;
    write.write_id = ReadId128(in);
    write.by = ReadDot(in, record.seen);
    if (i > 0 && !(record.superseded.back().write_id < write.write_id)) in.Fail();
    record.superseded.push_back(write);
  }
  return in.AtEnd() && !AnyVersionSuperseded(record);
}

absl::StatusOr<Record> Decode(std::string_view bytes, Values values) {
  if (!CheckAndStrip(bytes) || bytes.empty()) {
    return absl::DataLossError("The record fails its checksum; it must be repaired from another replica.");
  }
  ByteReader in(bytes);
  const uint8_t format = in.Byte();
  if (format > kRecordFormat) {
    return absl::UnimplementedError("The record has format " + std::to_string(format) +
                                    ", which a later version wrote; this version reads format " +
                                    std::to_string(kRecordFormat) + " only and must be upgraded.");
  }
  Record record;
  if (format != kRecordFormat || !ReadBody(in, record, values)) {
    return absl::DataLossError(
        "The record is not in canonical form; it must be repaired from another replica.");
  }
  return record;
}

// Of the vector that `in` is at, or of one actor in it, without making the vector: each put asks several
// times.
Timestamp HighestCounter(ByteReader& in, const Actor* of = nullptr) {
  Timestamp highest;
  for (size_t left = in.Count(kActorEntryBytesMin); left > 0; --left) {
    const Actor actor = {in.Fixed64(), static_cast<uint32_t>(in.Varint())};
    const Timestamp counter = in.Counter();
    if (of == nullptr || actor == *of) highest = std::max(highest, counter);
  }
  return in.ok() ? highest : Timestamp();
}

bool ShareVersion(const Record& a, const Record& b) {
  auto x = a.versions.begin();
  auto y = b.versions.begin();
  while (x != a.versions.end() && y != b.versions.end()) {
    if (x->dot == y->dot) return true;
    x->dot < y->dot ? ++x : ++y;
  }
  return false;
}

// Both merges first go without values: nearly always one side has seen all that the other has, and is the
// result.
absl::StatusOr<RecordBytes> MergeBytes(const RecordBytes& ours, const RecordBytes& theirs, ConflictRule rule,
                                       Values values) {
  const absl::StatusOr<Record> other = Decode(*theirs, values);
  if (!other.ok()) return other.status();
  if (!ours) return theirs;
  const absl::StatusOr<Record> mine = Decode(*ours, values);
  if (!mine.ok()) return mine.status();
  const Record merged = Merge(*mine, *other, rule);
  if (merged == *mine) return ours;
  const bool compared = values == Values::kKept || !ShareVersion(*mine, *other);
  if (compared && merged == *other) return theirs;
  if (values == Values::kSkipped) return MergeBytes(ours, theirs, rule, Values::kKept);
  return std::make_shared<const std::string>(EncodeRecord(merged));
}

absl::StatusOr<CutRecord> MergeAtCuts(const CutRecord& low, const CutRecord& high, ConflictRule rule,
                                      Values values) {
  absl::StatusOr<Record> covered = Decode(*low.record, values);
  if (!covered.ok()) return covered.status();
  const absl::StatusOr<Record> holds = high.record ? Decode(*high.record, values) : Record{};
  if (!holds.ok()) return holds.status();
  const bool compared = values == Values::kKept || !ShareVersion(*covered, *holds);
  const size_t versions = covered->versions.size();
  DropBelowCut(*covered, *holds, high.cut);
  const Record merged = Merge(*covered, *holds, rule);
  if (compared && merged == *holds) return high;
  if (merged == *covered && covered->versions.size() == versions) return CutRecord{low.record, high.cut};
  if (values == Values::kSkipped) return MergeAtCuts(low, high, rule, Values::kKept);
  return CutRecord{std::make_shared<const std::string>(EncodeRecord(merged)), high.cut};
}

}  // namespace

std::string EncodeRecord(const Record& record) {
  const size_t bytes = EncodedBytes(record);
  ByteWriter out(bytes);
  out.Byte(kRecordFormat);
  out.Vector(record.seen);
  out.Varint(record.versions.size());
  for (const Version& version : record.versions) {
    assert(!version.retried || !version.write_id.empty());
    WriteDot(out, record.seen, version.dot);
    out.Byte(FlagsOf(version));
    if (!version.write_id.empty()) WriteId128(out, version.write_id);
    if (version.expires_ms != 0) out.Fixed64(version.expires_ms);
    out.LengthPrefixed(version.value);
  }
  out.Varint(record.superseded.size());
  for (const SupersededWrite& write : record.superseded) {
    WriteId128(out, write.write_id);
    WriteDot(out, record.seen, write.by);
  }
  std::string encoded = out.Finish();
  assert(encoded.size() == bytes);
  return encoded;
}

absl::StatusOr<Record> DecodeRecord(std::string_view bytes) { return Decode(bytes, Values::kKept); }

const RecordBytes& EmptyRecord() {
  static const auto* const empty = new RecordBytes(std::make_shared<const std::string>(EncodeRecord({})));
  return *empty;
}

bool IsEmptyRecord(const RecordBytes& record) { return record && *record == *EmptyRecord(); }

Timestamp SeenCounter(std::string_view record, const Actor& actor) {
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return Timestamp();
  return HighestCounter(in, &actor);
}

VersionVector SeenOf(std::string_view record) {
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return {};
  VersionVector seen = in.Vector();
  return in.ok() ? seen : VersionVector();
}

Timestamp NewestCounter(std::string_view record) {
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return Timestamp();
  return HighestCounter(in);
}

Timestamp OldestCounter(std::string_view record) {
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return Timestamp();
  const VersionVector seen = in.Vector();
  if (in.Count(kVersionBytesMin) == 0) return in.ok() ? seen.Max() : Timestamp();
  in.Varint();  // versions ascend by counter
  const Timestamp counter = in.Counter();
  return in.ok() ? counter : Timestamp();
}

NamedWrite NewestPut(std::string_view record) {
  const absl::InlinedVector<NamedWrite, 2> puts = PutsOf(record);
  return puts.empty() ? NamedWrite{} : puts.back();
}

absl::InlinedVector<NamedWrite, 2> PutsOf(std::string_view record) {
  absl::InlinedVector<NamedWrite, 2> puts;
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return puts;
  const VersionVector seen = in.Vector();
  for (size_t left = in.Count(kVersionBytesMin); left > 0; --left) {
    const Version version = ReadVersion(in, seen, Values::kSkipped);
    puts.push_back({version.dot, version.write_id});
  }
  if (!in.ok()) puts.clear();
  return puts;
}

RecordBytes WithSuperseded(const RecordBytes& record, const NamedWrite& write) {
  if (record == nullptr) return record;
  absl::StatusOr<Record> decoded = DecodeRecord(*record);
  if (!decoded.ok() || !NoteSuperseded(*decoded, write)) return record;
  return std::make_shared<const std::string>(EncodeRecord(*decoded));
}

uint64_t LastExpiryMs(std::string_view record) {
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return UINT64_MAX;
  const VersionVector seen = in.Vector();
  uint64_t last = 0;
  for (size_t left = in.Count(kVersionBytesMin); left > 0; --left) {
    const uint64_t expires_ms = ReadVersion(in, seen, Values::kSkipped).expires_ms;
    last = std::max(last, expires_ms == 0 ? UINT64_MAX : expires_ms);
  }
  return in.ok() ? last : UINT64_MAX;
}

Timestamp CollectibleFrom(std::string_view record) {
  ByteReader in(record);
  if (in.Byte() != kRecordFormat) return kNeverCollectible;
  const Timestamp newest = HighestCounter(in);
  const size_t versions = in.Count(kVersionBytesMin);
  Timestamp from = versions == 0 && !newest.is_zero() ? newest : kNeverCollectible;
  for (size_t i = 0; i < versions && in.ok(); ++i) {
    in.Varint();
    const Timestamp counter = in.Counter();
    const uint8_t flags = in.Byte();
    if ((flags & kHasWriteId) != 0) in.Bytes(16);
    if ((flags & kExpires) != 0) from = std::min(from, ExpiryCut(counter, in.Fixed64()));
    in.LengthPrefixed();
  }
  const size_t superseded = in.Count(kSupersededBytesMin);
  for (size_t i = 0; i < superseded && in.ok(); ++i) {
    in.Bytes(16);
    in.Varint();
    from = std::min(from, in.Counter());
  }
  return in.ok() ? from : kNeverCollectible;
}

RecordBytes Collected(RecordBytes record, Timestamp cut, Timestamp expired) {
  if (record == nullptr || CollectibleFrom(*record) > std::max(cut, expired)) return record;
  absl::StatusOr<Record> decoded = DecodeRecord(*record);
  if (!decoded.ok() || !Collect(*decoded, cut, expired)) return record;
  return decoded->empty() ? nullptr : std::make_shared<const std::string>(EncodeRecord(*decoded));
}

absl::StatusOr<RecordBytes> MergeBytes(const RecordBytes& ours, const RecordBytes& theirs,
                                       ConflictRule rule) {
  if (!theirs || SameRecord(ours, theirs)) return ours;
  return MergeBytes(ours, theirs, rule, Values::kSkipped);
}

absl::StatusOr<CutRecord> MergeAtCuts(const CutRecord& ours, const CutRecord& theirs, ConflictRule rule) {
  if (ours.cut == theirs.cut || SameRecord(ours.record, theirs.record)) {
    absl::StatusOr<RecordBytes> merged = MergeBytes(ours.record, theirs.record, rule);
    if (!merged.ok()) return merged.status();
    return CutRecord{*std::move(merged), std::max(ours.cut, theirs.cut)};
  }
  const CutRecord& low = ours.cut < theirs.cut ? ours : theirs;
  const CutRecord& high = ours.cut < theirs.cut ? theirs : ours;
  if (low.record == nullptr) return high;
  return MergeAtCuts(low, high, rule, Values::kSkipped);
}

std::string WithoutValues(std::string_view record) {
  const absl::StatusOr<Record> decoded = Decode(record, Values::kSkipped);
  return decoded.ok() ? EncodeRecord(*decoded) : std::string(record);
}

bool LacksOldValue(const RecordBytes& ours, const RecordBytes& theirs, Timestamp cut, Timestamp expired) {
  if (theirs == nullptr || OldestCounter(*theirs) > cut) return false;
  const absl::StatusOr<Record> other = Decode(*theirs, Values::kSkipped);
  const absl::StatusOr<Record> mine = ours ? Decode(*ours, Values::kSkipped) : Record{};
  if (!other.ok() || !mine.ok()) return false;
  return std::ranges::any_of(other->versions, [&](const Version& version) {
    return version.dot.counter <= cut &&
           ExpiryCut(version.dot.counter, version.expires_ms) > std::max(cut, expired) &&
           !mine->seen.Covers(version.dot) &&
           std::ranges::count(mine->superseded, version.write_id, &SupersededWrite::write_id) == 0;
  });
}

}  // namespace gyre
