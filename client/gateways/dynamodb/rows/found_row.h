// The row of an item, as a read has found it. Every read of a table is decoded here.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/common/dynamodb/format/row.h"
#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/table/calls.h"

namespace gyre::dynamodb {

struct ItemPlace {
  TableRef table;
  std::string row_key;
};

struct FoundRow : Row {
  uint64_t version = 0;  // 0: there is no row, not even a stub
  uint64_t expires_at_ms = 0;
};

// From what a get or a scan gives. Throws an InternalServerError for a format that this front does not know.
FoundRow RowIn(std::vector<sdk_v1::Value> values);

// A linearizable read. Throws Error.
Task<FoundRow> ReadRow(Cluster& cluster, std::string keyspace, std::string row_key);
inline Task<FoundRow> ReadRow(Cluster& cluster, const ItemPlace& place) {
  return ReadRow(cluster, place.table->keyspace(), place.row_key);
}

// From the bytes in a row or in a side of a lock. Throws as DecodeItem does.
inline std::optional<StoredItem> ItemIn(std::string_view bytes) {
  return bytes.empty() ? std::nullopt : std::optional(DecodeItem(bytes));
}

template <typename T>
const T* OrNull(const std::optional<T>& value) {
  return value ? &*value : nullptr;
}
inline const Item* ItemOrNull(const std::optional<StoredItem>& stored) {
  return stored ? &stored->item : nullptr;
}

}  // namespace gyre::dynamodb
