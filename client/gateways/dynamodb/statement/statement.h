// A PartiQL statement as a tree, in which values have taken the places of its parameters.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/expression/update.h"

namespace gyre::dynamodb {

struct Statement {
  enum class Kind : uint8_t { kSelect, kInsert, kUpdate, kDelete, kExists };
  struct Column {
    std::string name;
    Operand operand;
  };
  struct OrderKey {
    std::string attribute;
    bool descends = false;
  };
  struct Returning {
    bool only_modified = false;
    bool is_new = false;
  };
  // Where the clauses begin or would begin, for the errors that only the table or the operation reveals.
  struct Positions {
    std::string start;
    std::string where;
    std::string order;
    std::string returning;
  };

  Kind kind = Kind::kSelect;
  std::string table;            // not checked yet; it may be an ARN
  std::string index;            // empty: the table itself
  std::vector<Column> columns;  // ascending by name; none for *
  Condition where;              // without a WHERE, an AND of no parts
  std::vector<OrderKey> order;
  Item item;  // what an INSERT writes
  Update update;
  std::optional<Returning> returning;
  Positions positions;
};

// Throws a ValidationException with a line and a column. `text` may have 8,192 characters.
Statement ParseStatement(std::string_view text, std::vector<Value> parameters);

// What a SELECT with these columns returns for `item`. A column that has no value is left out.
Item Selected(const std::vector<Statement::Column>& columns, Item item);

}  // namespace gyre::dynamodb
