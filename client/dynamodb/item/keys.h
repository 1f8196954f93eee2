// The keys of the rows that hold items and index entries. docs/design/dynamodb.md has the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/dynamodb/item/value.h"

namespace gyre::dynamodb {

// Why `value` cannot be that attribute of `schema`, as a sentence; empty if it can.
std::string WhyNoKey(const KeySchema& schema, const KeyAttribute& attribute, const Value& value);

// What the keys of all rows of that partition begin with.
std::string PartitionPrefix(const Value& partition_key);

// The key of the row of an item. Throws a ValidationException if a key attribute is missing or unfit.
std::string RowKeyOfItem(const KeySchema& schema, const Item& item);
// The same, for the parameter Key, which may have no other attributes.
std::string RowKeyOfKey(const KeySchema& schema, const Item& key);

// The sort key of an index, in a form that keeps its order although more bytes follow it.
std::string InGroups(std::string_view sort_key);
// The key of an item's entry in an index, without the tag that ends it. Nothing if the item lacks a fit key
// for that index.
std::optional<std::string> EntryPrefix(const KeySchema& index, const Item& item, std::string_view row_key);
// Sorts behind the hash and the tag of any entry.
std::string BehindEntries(std::string prefix);

std::string MakeTag(uint64_t deadline_ms, uint64_t random);
// REQUIRES: a tag ends `entry_key`.
uint64_t DeadlineOfEntry(std::string_view entry_key);

}  // namespace gyre::dynamodb
