// The keys of the rows that hold items and index entries. README.md has the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

// Why `value` cannot be that attribute of `schema`, as a sentence; empty if it can.
std::string WhyNoKey(const KeySchema& schema, const KeyAttribute& attribute, const Value& value);

// The attributes of an index's sort key may have so many bytes together. With four of 1,024 bytes, an entry
// would not fit into a key of the cluster.
inline constexpr size_t kWholeSortKeyBytesMax = 3072;
// Throws a ValidationException if `bytes` exceeds that limit.
void CheckSortKeyBytes(std::string_view index_name, size_t bytes);
// What an item counts toward that limit. Attributes that are missing or unfit count nothing.
size_t SortKeyBytes(const KeySchema& index, const Item& item);

// What the keys of all rows of a partition begin with, given a fit value for each attribute of its key.
std::string PartitionPrefix(const KeySchema& schema, const std::vector<const Value*>& partition_key);

// Throws a ValidationException if a key attribute is missing or unfit.
void CheckKeyAttributes(const KeySchema& schema, const Item& item);

// The key of the row of an item, by its table's schema. Throws as CheckKeyAttributes does.
std::string RowKeyOfItem(const KeySchema& schema, const Item& item);
// The same, for the parameter Key, which may have no other attributes.
std::string RowKeyOfKey(const KeySchema& schema, const Item& key);

// One sort attribute of an index, in a form that keeps its order although more bytes follow it.
std::string InGroups(std::string_view sort_key);
// The key of an item's entry in an index, without the tag that ends it. Nothing if the item lacks a fit key
// for that index.
std::optional<std::string> EntryPrefix(const KeySchema& index, const Item& item, std::string_view row_key);
// Sorts after all entries that continue `prefix` with further sort attributes, a hash or a tag.
std::string BehindEntries(std::string prefix);

std::string MakeTag(uint64_t deadline_ms, uint64_t random);
// REQUIRES: a tag ends `entry_key`.
uint64_t DeadlineOfEntry(std::string_view entry_key);

}  // namespace gyre::dynamodb
