// Reads, checks and evaluates an action.
#include "client/gateways/dynamodb/api/write_action.h"

#include <utility>

#include "client/gateways/dynamodb/item/phrases.h"
#include "client/gateways/dynamodb/item/value_json.h"
#include "client/gateways/dynamodb/rows/entries.h"

namespace gyre::dynamodb {

WriteAction::WriteAction(Kind of_kind, Fields& request) : kind(of_kind) {
  const std::string_view parameter = kind == Kind::kPut ? "Item" : "Key";
  item = ItemFromJson(request.Need(parameter), parameter);
  if (kind == Kind::kPut) CheckItem(item);
}

void WriteAction::ReadClauses(Fields& request, Clauses& clauses) {
  if (kind == Kind::kUpdate) update = clauses.ReadUpdate();
  condition = clauses.ReadCondition("ConditionExpression", "Expected");
  returns_item_on_failure =
      request.Choice("ReturnValuesOnConditionCheckFailure", {"NONE", "ALL_OLD"}) == "ALL_OLD";
}

std::string WriteAction::RowKeyIn(const Table& table) const {
  std::string row_key = kind == Kind::kPut ? RowKeyOfItem(table.keys, item) : RowKeyOfKey(table.keys, item);
  if (kind == Kind::kPut) CheckIndexKeys(table, nullptr, item);
  for (const Action& action : update.actions()) {
    if (table.keys.Has(AttributeOf(action.path)))
      throw Invalid(Quoted(AttributeOf(action.path)),
                    " is part of the key, and cannot be updated; put a new item and delete this one");
  }
  return row_key;
}

std::optional<Item> WriteAction::Apply(const Table& table, const Item* before) const {
  static const Item kNoItem;
  const auto refusal = [&](Error::Kind of_kind, std::string message) {
    std::string item_json;
    if (returns_item_on_failure && before != nullptr) AppendItemJson(*before, item_json);
    return Error(of_kind, std::move(message), std::move(item_json));
  };
  if (demands == Demands::kAbsence && before != nullptr)
    throw refusal(Error::Kind::kDuplicateItem,
                  Join(phrases::kDuplicateItem, " ", Quoted(table.name),
                       "; change that item by UPDATE, or replace it by PutItem"));
  if (demands == Demands::kConditionIfPresent && before == nullptr) return std::nullopt;
  const bool lacks_item = demands == Demands::kPresence && before == nullptr;
  if (lacks_item || (condition && !Holds(*condition, before == nullptr ? kNoItem : *before)))
    throw refusal(Error::Kind::kConditionFailed, phrases::kConditionFailed);
  if (kind == Kind::kPut) return item;
  if (kind == Kind::kCheck && before != nullptr) return *before;
  if (kind != Kind::kUpdate || (before == nullptr && !update.Creates())) return std::nullopt;
  Item after = update.Apply(before == nullptr ? item : *before);
  CheckIndexKeys(table, before, after);
  return after;
}

Verb VerbOf(WriteAction::Kind kind) {
  return kind == WriteAction::Kind::kCheck    ? Verb::kRead
         : kind == WriteAction::Kind::kDelete ? Verb::kDelete
                                              : Verb::kWrite;
}

void CheckMayReturnItem(const Call& call, std::string_view table) {
  call.grants().Check(Verb::kRead, table, ", which a write needs in order to return the item");
}

}  // namespace gyre::dynamodb
