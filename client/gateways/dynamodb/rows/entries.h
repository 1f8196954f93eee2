// Which index entries a write of an item adds and removes. It is pure; replace.h carries it out.
#pragma once

#include <string>
#include <vector>

#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/table/table.h"

namespace gyre::dynamodb {

// The write of an entry's item is refused after its deadline. One that was proposed just before has this long
// to be decided.
inline constexpr uint64_t kEntryGraceMs = uint64_t{10} * 60'000;

// An entry expires soon after its item, so that expired items leave no dead entries behind. 0: never.
inline uint64_t ExpiryOfEntry(uint64_t item_expires_at_ms) {
  return item_expires_at_ms == 0 ? 0 : item_expires_at_ms + kEntryGraceMs;
}

struct IndexEntry {
  std::string keyspace;
  std::string key;
};

struct EntryChanges {
  std::vector<IndexTag> tags;       // that the item is to name
  std::vector<IndexEntry> added;    // must be stored before the item is
  std::vector<IndexEntry> removed;  // may be deleted once it is
};

// `before` and `after` are nullptr where there is no item. If the item's expiry changes, it needs new
// entries. Tags of indexes that `table` does not keep are dropped, because a front that does not know an
// index cannot tell whether the entry is still right.
EntryChanges PlanEntries(const Table& table, std::string_view row_key, const StoredItem* before,
                         const Item* after, bool expiry_changes, const Chance& random);

// Throws a ValidationException if a write gives an attribute a value that an index cannot have as its key. A
// value that `before` had already is let through: it is older than the index, and only keeps its item out of
// it.
void CheckIndexKeys(const Table& table, const Item* before, const Item& after);

}  // namespace gyre::dynamodb
