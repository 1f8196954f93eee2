// Finds the keys in a WHERE. The classic operations get them apart from their conditions.
#pragma once

#include <optional>
#include <vector>

#include "client/gateways/dynamodb/statement/statement.h"

namespace gyre::dynamodb {

struct KeyAndCondition {
  Item key;
  std::optional<Condition> condition;  // the rest of the WHERE
};

// For a statement on one item. Throws a ValidationException unless its WHERE is an AND that has an = for each
// attribute of `keys`.
KeyAndCondition SplitWhere(const Statement& statement, const KeySchema& keys);

// The queries that a SELECT needs. They may find more than its WHERE matches, so that must filter their
// items.
struct KeyPlan {
  // The keys that meet all of these key conditions, each of which Query would take.
  using Range = std::vector<Condition>;
  struct Partition {
    Condition whole;            // the key condition for all of it
    std::vector<Range> ranges;  // in any order, and they may overlap
  };

  std::vector<Partition> partitions;  // in the order of the result; none if WHERE is never true
  bool reverse = false;               // within each partition
};

// Nothing if only a scan finds all matches. A plan has at most 256 ranges. Throws a ValidationException for
// more partitions than that, and for an ORDER BY that would need sorting.
std::optional<KeyPlan> PlanQueries(const Statement& select, const KeySchema& keys);

}  // namespace gyre::dynamodb
