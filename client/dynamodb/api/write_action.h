// What a request does to one item. Single writes, batches and transactions share it, and word their replies
// themselves.
#pragma once

#include <optional>
#include <string>

#include "client/dynamodb/api/call.h"
#include "client/dynamodb/api/clauses.h"

namespace gyre::dynamodb {

// All methods throw Error.
struct WriteAction {
  enum class Kind : uint8_t { kPut, kUpdate, kDelete, kCheck };

  // Reads Item or Key.
  WriteAction(Kind of_kind, Fields& request);
  // Reads the update and the condition, which a batch does not have.
  void ReadClauses(Fields& request, Clauses& clauses);

  // Refuses what does not fit the keys of the table or of its indexes.
  std::string RowKeyIn(const Table& table) const;
  // As ItemChange::apply.
  std::optional<Item> Apply(const Table& table, const Item* before) const;
  bool is_blind() const { return (kind == Kind::kPut || kind == Kind::kDelete) && !condition; }

  Kind kind;
  Item item;  // of a put; otherwise the key
  Update update;
  std::optional<Condition> condition;
  bool returns_item_on_failure = false;
};

Verb VerbOf(WriteAction::Kind kind);
// Throws an AccessDeniedException unless the caller may read the table.
void CheckMayReturnItem(const Call& call, std::string_view table);

}  // namespace gyre::dynamodb
