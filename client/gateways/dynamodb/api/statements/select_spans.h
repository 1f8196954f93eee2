// The rows that the queries of one SELECT read. `index` is nullptr where the table itself is read.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/api/spans.h"
#include "client/gateways/dynamodb/statement/key_plan.h"
#include "client/gateways/dynamodb/statement/next_token.h"

namespace gyre::dynamodb {

// In the order of the result, and without overlaps. The span that `cursor` is in has only the rows after it,
// which may be none. Throws a ValidationException for values that do not fit the key.
std::vector<PartitionSpan> SpansOfPlan(const Table& table, const Index* index, const KeyPlan& plan,
                                       const SelectCursor& cursor);

inline bool IsEmptySpan(const PartitionSpan& span) { return !span.to.empty() && span.from >= span.to; }

// The key of the only item that `span` can hold; nothing if it can hold several.
std::optional<std::string> OnlyRowIn(const Table& table, const Index* index, const PartitionSpan& span);

}  // namespace gyre::dynamodb
