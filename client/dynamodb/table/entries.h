// Which index entries a write of an item adds and removes. It is pure; item_writer.h carries it out.
#pragma once

#include <string>
#include <vector>

#include "client/dynamodb/item/item_codec.h"
#include "client/dynamodb/table/table.h"

namespace gyre::dynamodb {

struct IndexEntry {
  std::string keyspace;
  std::string key;
};

struct EntryChanges {
  std::vector<IndexTag> tags;       // that the item is to name
  std::vector<IndexEntry> added;    // must be stored before the item is
  std::vector<IndexEntry> removed;  // may be deleted once it is
};

// `before` and `after` are nullptr where there is no item. Tags of indexes that `table` does not keep are
// dropped, because a front that does not know an index cannot tell whether the entry is still right.
EntryChanges PlanEntries(const Table& table, std::string_view row_key, const StoredItem* before,
                         const Item* after);

// Throws a ValidationException if a write gives an attribute a value that an index cannot have as its key. A
// value that `before` had already is let through: it is older than the index, and only keeps its item out of
// it.
void CheckIndexKeys(const Table& table, const Item* before, const Item& after);

}  // namespace gyre::dynamodb
