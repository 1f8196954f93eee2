// README.md has the formats.
#include "client/common/dynamodb/format/row.h"

#include <utility>

#include "client/common/dynamodb/format/bytes.h"

namespace gyre::dynamodb {
namespace {

constexpr char kBareItemFormat = 1;
constexpr char kLockFormat = 2;
constexpr char kSlottedFormat = 3;
constexpr uint64_t kAsOldSide = 1;  // in the place of a length; no item is so short

std::string EncodeLock(const ItemLock& lock) {
  std::string out = kLockFormat + lock.owner.token + lock.owner.attempt;
  AppendCount(lock.old_side.expires_at_ms, out);
  AppendBytes(lock.old_side.item, out);
  AppendCount(lock.new_side.expires_at_ms, out);
  lock.changes_item() ? AppendBytes(lock.new_side.item, out) : AppendCount(kAsOldSide, out);
  out.append(lock.padding, '\0');
  return out;
}

ItemLock ReadLock(ByteReader& in) {
  ItemLock lock;
  lock.owner.token = in.Bytes(LockOwner::kBytes);
  lock.owner.attempt = in.Bytes(LockOwner::kBytes);
  lock.old_side.expires_at_ms = in.Varint();
  lock.old_side.item = in.LengthPrefixed();
  lock.new_side.expires_at_ms = in.Varint();
  const uint64_t length = in.Varint();
  lock.new_side.item = length == kAsOldSide ? lock.old_side.item : in.Bytes(length);
  lock.padding = in.Rest().size();
  return lock;
}

// Empty for damage.
std::string_view AttributesOf(std::string_view item) {
  constexpr size_t kTagBytes = 16;
  ByteReader in(item);
  in.Expect(in.Byte() == kBareItemFormat);
  for (uint64_t tags = in.Varint(); tags > 0 && in.ok(); --tags) {
    in.LengthPrefixed();
    in.Bytes(kTagBytes);
  }
  return in.ok() ? in.Rest() : std::string_view();
}

}  // namespace

std::string EncodeRow(const Row& row) {
  if (row.lock) return EncodeLock(*row.lock);
  if (!row.slot && !row.item.empty()) return row.item;
  const SlotName slot = row.slot.value_or(SlotName());
  std::string out = {kSlottedFormat};
  AppendBytes(slot.stream_id, out);
  out += static_cast<char>(slot.shard);
  AppendCount(slot.number, out);
  return out + row.item;
}

std::optional<Row> DecodeRow(std::string bytes) {
  if (bytes.starts_with(kBareItemFormat)) return Row{.item = std::move(bytes)};
  ByteReader in(bytes);
  Row row;
  if (const uint8_t format = in.Byte(); format == kLockFormat) {
    row.lock = ReadLock(in);
  } else if (in.Expect(format == kSlottedFormat)) {
    SlotName slot = {std::string(in.LengthPrefixed()), in.Byte(), in.Varint()};
    if (slot.number != 0) row.slot = std::move(slot);
    row.item = in.Rest();
    in.Expect(row.item.empty() || row.item[0] == kBareItemFormat);
  }
  return in.ok() ? std::optional(std::move(row)) : std::nullopt;
}

bool HaveSameAttributes(std::string_view item, std::string_view other) {
  const std::string_view attributes = AttributesOf(item);
  return !attributes.empty() && attributes == AttributesOf(other);
}

}  // namespace gyre::dynamodb
