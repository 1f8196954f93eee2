// What the row of an item may hold: the item, a lock of a transaction, or a stub that a delete has left.
//
// Items stay in the bytes of item_codec.h here. Empty bytes mean that there is no item.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace gyre::dynamodb {

// One attempt of one transaction.
struct LockOwner {
  static constexpr size_t kBytes = 16;  // of each field
  std::string token;                    // its hash, which names the record
  std::string attempt;
  auto operator<=>(const LockOwner&) const = default;
};

// The record of its owner decides which side counts.
struct ItemLock {
  struct Side {
    std::string item;
    uint64_t expires_at_ms = 0;  // that its index entries were made for
  };
  LockOwner owner;
  Side old_side;
  Side new_side;
  size_t padding = 0;  // bytes

  bool changes_item() const { return old_side.item != new_side.item; }
};

// Where a stream keeps the records of one put.
struct SlotName {
  std::string stream_id;
  uint8_t shard = 0;
  uint64_t number = 0;  // from 1
  bool operator==(const SlotName&) const = default;
};

struct Row {
  std::string item = {};
  std::optional<SlotName> slot = {};  // of the change that made this row
  std::optional<ItemLock> lock = {};  // then the other two are empty
};

// An item that names no slot is stored as 0.3.0 stores it.
std::string EncodeRow(const Row& row);
// Nothing for an unknown format, or for damage. The items within are not checked.
std::optional<Row> DecodeRow(std::string bytes);

// Whether two items are equal but for the index entries that they name. False for damage.
bool HaveSameAttributes(std::string_view item, std::string_view other);

}  // namespace gyre::dynamodb
