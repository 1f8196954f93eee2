// An item as the value of a row. README.md has the format.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

// Names the one entry of an index that is valid for an item.
struct IndexTag {
  static constexpr size_t kBytes = 16;
  std::string index_id;
  std::string tag;  // the deadline of the write in 8 bytes, and 8 random ones
  bool operator==(const IndexTag&) const = default;
};

struct StoredItem {
  Item item;
  std::vector<IndexTag> tags;

  // nullptr if the item has no entry in that index.
  const std::string* TagOf(std::string_view index_id) const;
  bool Names(std::string_view index_id, std::string_view entry_key) const {
    const std::string* const tag = TagOf(index_id);
    return tag != nullptr && entry_key.ends_with(*tag);
  }
  bool operator==(const StoredItem&) const = default;
};

// Of an item that passes CheckItem, the result is below 1 MiB.
std::string EncodeItem(const Item& item, const std::vector<IndexTag>& tags);
// Throws an InternalServerError for bytes that EncodeItem does not make.
StoredItem DecodeItem(std::string_view bytes);

}  // namespace gyre::dynamodb
