// Which rows a query or a scan reads: from a key condition and ExclusiveStartKey to bounds on keys. All throw
// a ValidationException.
//
// `index` is nullptr where the table itself is read.
#pragma once

#include <optional>

#include "client/gateways/dynamodb/expression/condition.h"
#include "client/gateways/dynamodb/rows/item_reader.h"

namespace gyre::dynamodb {

// Gyre could read a global index consistently, and return what it does not project. These two refuse that, so
// that a program which works here also works on DynamoDB. IndexToRead also refuses an index that is not
// active.
const Index& IndexToRead(const Table& table, std::string_view name, bool consistent);
void CheckProjected(const Table& table, const Index& index, const Path& path);

PartitionSpan SpanOfQuery(const Table& table, const Index* index, const Condition& key_condition,
                          const std::optional<Item>& start, bool reverse);

// REQUIRES: segment < segments.
RingSpan SpanOfScan(const Table& table, const Index* index, const std::optional<Item>& start,
                    uint64_t segment, uint64_t segments);

// What LastEvaluatedKey has of an item: the key attributes of the table and of the index.
Item PlaceOfItem(const Table& table, const Index* index, const Item& item);

}  // namespace gyre::dynamodb
