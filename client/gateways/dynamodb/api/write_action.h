// What a request does to one item. Single writes, batches and transactions share it, and word their replies
// themselves.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "client/gateways/dynamodb/api/call.h"
#include "client/gateways/dynamodb/api/clauses.h"

namespace gyre::dynamodb {

// All methods throw Error.
struct WriteAction {
  enum class Kind : uint8_t { kPut, kUpdate, kDelete, kCheck };

  // What a PartiQL statement demands besides its condition.
  enum class Demands : uint8_t {
    kNothing,
    kAbsence,             // an item is a DuplicateItemException
    kPresence,            // without an item, the condition fails
    kConditionIfPresent,  // without an item, the condition is not looked at
  };

  WriteAction(Kind of_kind, Item item_or_key) : kind(of_kind), item(std::move(item_or_key)) {}
  // Reads Item or Key.
  WriteAction(Kind of_kind, Fields& request);
  // Reads the update and the condition, which a batch does not have.
  void ReadClauses(Fields& request, Clauses& clauses);

  // Refuses what does not fit the keys of the table or of its indexes.
  std::string RowKeyIn(const Table& table) const;
  // As ItemChange::apply.
  std::optional<Item> Apply(const Table& table, const Item* before) const;
  bool is_blind() const {
    return (kind == Kind::kPut || kind == Kind::kDelete) && !condition && demands != Demands::kAbsence;
  }

  Kind kind;
  Item item;  // of a put; otherwise the key
  Update update;
  std::optional<Condition> condition;
  Demands demands = Demands::kNothing;
  bool returns_item_on_failure = false;
};

Verb VerbOf(WriteAction::Kind kind);
// Throws an AccessDeniedException unless the caller may read the table.
void CheckMayReturnItem(const Call& call, std::string_view table);

}  // namespace gyre::dynamodb
