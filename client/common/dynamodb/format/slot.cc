// README.md has the format.
#include "client/common/dynamodb/format/slot.h"

#include <utility>

#include "client/common/dynamodb/format/bytes.h"

namespace gyre::dynamodb {
namespace {

constexpr char kSlotFormat = 1;

}  // namespace

std::string CounterKeyOf(std::string_view stream_id, uint8_t shard) {
  return std::string(stream_id) + '.' + std::to_string(shard);
}

std::string SlotKeyOf(const SlotName& name) {
  std::string key =
      CounterKeyOf(name.stream_id, name.shard) + '.' + std::to_string(name.number / kSlotsPerBlock) + '/';
  for (int shift = 56; shift >= 0; shift -= 8) key += static_cast<char>(name.number >> shift);
  return key;
}

std::string EncodeSlot(const Slot& slot) {
  std::string out = {kSlotFormat, static_cast<char>(slot.state)};
  AppendCount(slot.made_ms, out);
  if (slot.state == Slot::State::kVoid) return out;
  AppendBytes(slot.row_key, out);
  AppendCount(slot.version, out);
  AppendBytes(slot.keys, out);
  AppendBytes(slot.old_image, out);
  for (const Slot::Record& record : slot.records) {
    out += static_cast<char>(record.event);
    AppendBytes(record.new_image, out);
  }
  return out;
}

std::optional<Slot> DecodeSlot(std::string_view bytes) {
  ByteReader in(bytes);
  in.Expect(in.Byte() == kSlotFormat);
  Slot slot = {ReadEnum(in, Slot::State::kVoid), in.Varint()};
  if (slot.state != Slot::State::kVoid) {
    slot.row_key = in.LengthPrefixed();
    slot.version = in.Varint();
    slot.keys = in.LengthPrefixed();
    slot.old_image = in.LengthPrefixed();
    while (in.has_more() && slot.records.size() < Slot::kRecordsMax)
      slot.records.push_back({ReadEnum(in, Slot::Event::kExpire), std::string(in.LengthPrefixed())});
  }
  return in.Expect(!in.has_more()) ? std::optional(std::move(slot)) : std::nullopt;
}

}  // namespace gyre::dynamodb
