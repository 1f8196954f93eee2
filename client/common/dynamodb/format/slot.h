// A slot of a stream: the records of one put of one item.
//
// Keys and images are in the bytes of item_codec.h. An image is empty if there was no item, or if no record
// shows it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/dynamodb/format/row.h"

namespace gyre::dynamodb {

// The slots of one block are one partition. So no partition gets full, and a shard moves around the ring.
inline constexpr uint64_t kSlotsPerBlock = 4096;

struct Slot {
  static constexpr size_t kRecordsMax = 1000;
  // The numbers of both enums are stored.
  enum class State : uint8_t {
    kOpen,       // only the item can tell whether its put has happened
    kConfirmed,  // it has
    kVoid,       // it never will
  };
  enum class Event : uint8_t { kInsert, kModify, kRemove, kExpire };
  struct Record {
    Event event = Event::kInsert;
    std::string new_image = {};  // also the old image of the next record
  };

  State state = State::kOpen;
  uint64_t made_ms = 0;  // the cluster's time
  // A void slot has none of the rest.
  std::string row_key = {};
  uint64_t version = 0;  // of the row that the put replaces
  std::string keys = {};
  std::string old_image = {};  // of the first record
  std::vector<Record> records = {};
};

// Of the number of the shard's last slot.
std::string CounterKeyOf(std::string_view stream_id, uint8_t shard);
std::string SlotKeyOf(const SlotName& name);

std::string EncodeSlot(const Slot& slot);
// Nothing for an unknown format, or for damage.
std::optional<Slot> DecodeSlot(std::string_view bytes);

}  // namespace gyre::dynamodb
