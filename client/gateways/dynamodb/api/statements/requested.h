// One statement of a request, and the classic action that it stands for. All functions throw Error.
#pragma once

#include <optional>
#include <string_view>

#include "client/gateways/dynamodb/api/write_action.h"
#include "client/gateways/dynamodb/statement/statement.h"

namespace gyre::dynamodb {

enum class SentIn : uint8_t { kStatement, kBatch, kTransaction };

// Its `table` is a checked name.
struct RequestedStatement : Statement {
  bool returns_item_on_failure = false;
  bool consistent = false;  // every read is; it only changes the capacity
  size_t bytes = 0;         // of its text and its parameters

  bool is_select() const { return kind == Kind::kSelect; }
};

// Reads the members that each statement has, and checks the caller's permissions. A SELECT that is sent alone
// passes with `read` or with `scan`, because only its table tells which it needs.
RequestedStatement ReadStatement(const Call& call, Fields& request, SentIn sent_in);

// The list `name`, which must have 1 to `most` elements.
const json::array& ListOfStatements(Fields& request, std::string_view name, size_t most);

// What a statement does to its one item. A SELECT becomes a check without a condition. This moves the item
// and the update out of `statement`.
WriteAction TakeAction(RequestedStatement& statement, const Table& table);

// What a SELECT returns for `item`; nothing if its WHERE is false.
std::optional<Item> ResultOfSelect(const Statement& select, const Item& item);

}  // namespace gyre::dynamodb
