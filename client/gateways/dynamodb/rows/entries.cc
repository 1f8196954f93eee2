// Compares the index keys of an item before and after a write.
#include "client/gateways/dynamodb/rows/entries.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

EntryChanges PlanEntries(const Table& table, std::string_view row_key, const StoredItem* before,
                         const Item* after, bool expiry_changes, const Chance& random) {
  EntryChanges changes;
  for (const Index& index : table.indexes) {
    if (!index.is_kept()) continue;
    const std::string* const old_tag = before == nullptr ? nullptr : before->TagOf(index.id);
    const std::optional<std::string> old_prefix =
        old_tag == nullptr ? std::nullopt : EntryPrefix(index.keys, before->item, row_key);
    const std::optional<std::string> new_prefix =
        after == nullptr ? std::nullopt : EntryPrefix(index.keys, *after, row_key);
    if (old_prefix && old_prefix == new_prefix && !expiry_changes) {
      changes.tags.push_back({index.id, *old_tag});
      continue;
    }
    if (old_prefix) changes.removed.push_back({table.KeyspaceOf(index), *old_prefix + *old_tag});
    if (!new_prefix) continue;
    changes.tags.push_back({index.id, MakeTag(table.write_deadline_ms(), random())});
    changes.added.push_back({table.KeyspaceOf(index), *new_prefix + changes.tags.back().tag});
  }
  return changes;
}

void CheckIndexKeys(const Table& table, const Item* before, const Item& after) {
  for (const Index& index : table.indexes) {
    const auto check = [&](const KeyAttribute& attribute) {
      const Value* const value = after.Find(attribute.name);
      const Value* const old = before == nullptr ? nullptr : before->Find(attribute.name);
      if (value == nullptr || (old != nullptr && *old == *value)) return;
      if (const std::string why = WhyNoKey(index.keys, attribute, *value); !why.empty())
        throw Invalid("for the index ", Quoted(index.name), ", ", why);
      if (index.keys.SortsBy(attribute.name)) CheckSortKeyBytes(index.name, SortKeyBytes(index.keys, after));
    };
    if (index.state == State::kDeleting) continue;
    std::ranges::for_each(index.keys.partition, check);
    std::ranges::for_each(index.keys.sort, check);
  }
}

}  // namespace gyre::dynamodb
