// GetItem, PutItem, UpdateItem and DeleteItem.
#include <algorithm>
#include <utility>

#include "client/dynamodb/api/capacity.h"
#include "client/dynamodb/api/clauses.h"
#include "client/dynamodb/api/collection_metrics.h"
#include "client/dynamodb/api/operations.h"
#include "client/dynamodb/item/phrases.h"
#include "client/dynamodb/table/entries.h"
#include "client/dynamodb/table/item_reader.h"

namespace gyre::dynamodb {
namespace {

enum class Returns : uint8_t { kNothing, kAllOld, kAllNew, kUpdatedOld, kUpdatedNew };

// One write of one item.
struct ItemWrite {
  enum class Kind : uint8_t { kPut, kUpdate, kDelete };

  ItemWrite(Kind of_kind, Fields& request) : kind(of_kind), capacity(request), collections(request) {}

  std::optional<Item> Apply(const Item* before) {
    static const Item kNoItem;
    if (condition && !Holds(*condition, before == nullptr ? kNoItem : *before)) {
      std::string item_json;
      if (returns_item_on_failure && before != nullptr) AppendItemJson(*before, item_json);
      throw Error(Error::Kind::kConditionFailed, phrases::kConditionFailed, std::move(item_json));
    }
    std::optional<Item> after;
    if (kind == Kind::kPut) after = item;
    if (kind == Kind::kUpdate && (before != nullptr || update.Creates())) {
      after = update.Apply(before == nullptr ? item : *before);
      CheckIndexKeys(*table, before, *after);
    }
    reply = ReplyTo(before, after ? &*after : nullptr);
    return after;
  }

  std::string ReplyTo(const Item* before, const Item* after) const {
    JsonWriter json;
    const auto write = [&](const Item& attributes) {
      if (!attributes.names.empty()) AppendItemJson(attributes, json.Member("Attributes"));
    };
    if (returns == Returns::kAllOld && before != nullptr) write(*before);
    if (returns == Returns::kUpdatedOld && before != nullptr) write(update.NamedIn(*before));
    if (returns == Returns::kAllNew && after != nullptr) write(*after);
    if (returns == Returns::kUpdatedNew && after != nullptr) write(update.NamedIn(*after));
    Capacity consumed = capacity;
    consumed.AddWrite(*table, before, after);
    consumed.WriteTo(json, *table);
    collections.WriteOneTo(json);
    return json.Finish();
  }

  const Kind kind;
  const Capacity capacity;
  CollectionMetrics collections;
  Item item;  // of a put; otherwise the key
  Update update;
  std::optional<Condition> condition;
  Returns returns = Returns::kNothing;
  bool returns_item_on_failure = false;
  TableRef table;
  std::string reply;
};

Returns ReadReturns(Fields& request, bool of_update) {
  const std::string_view name =
      of_update ? request.Choice("ReturnValues", {"NONE", "ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"})
                : request.Choice("ReturnValues", {"NONE", "ALL_OLD"});
  if (name.starts_with("ALL")) return name == "ALL_OLD" ? Returns::kAllOld : Returns::kAllNew;
  if (name.starts_with("UPDATED")) return name == "UPDATED_OLD" ? Returns::kUpdatedOld : Returns::kUpdatedNew;
  return Returns::kNothing;
}

void Submit(const CallRef& call, const std::shared_ptr<ItemWrite>& write) {
  const Table& table = *write->table;
  const bool is_put = write->kind == ItemWrite::Kind::kPut;
  std::string row_key = is_put ? RowKeyOfItem(table.keys, write->item) : RowKeyOfKey(table.keys, write->item);
  if (is_put) CheckIndexKeys(table, nullptr, write->item);
  write->collections.Add(call->tables().catalog, table, write->item);
  for (const Action& action : write->update.actions()) {
    if (table.keys.Has(AttributeOf(action.path)))
      throw Invalid(Quoted(AttributeOf(action.path)),
                    " is part of the key, and cannot be updated; put a new item and delete this one");
  }
  const bool is_blind = write->kind != ItemWrite::Kind::kUpdate && !write->condition &&
                        write->returns == Returns::kNothing && !write->capacity.is_wanted();
  call->tables().writer.Submit(
      {.table = write->table,
       .row_key = std::move(row_key),
       .apply = [state = write.get()](const Item* before) { return state->Apply(before); },
       .done =
           [call, write](Failure failure) {
             failure ? call->Fail(*std::move(failure)) : call->Reply(std::move(write->reply));
           },
       .is_blind = is_blind});
}

void WriteItem(const CallRef& call, Fields& request, ItemWrite::Kind kind) {
  using enum ItemWrite::Kind;
  const std::string name =
      TableNamed(*call, request.NeedText("TableName"), kind == kDelete ? Verb::kDelete : Verb::kWrite);
  auto write = std::make_shared<ItemWrite>(kind, request);
  const std::string_view parameter = kind == kPut ? "Item" : "Key";
  write->item = ItemFromJson(request.Need(parameter), parameter);
  if (kind == kPut) CheckItem(write->item);
  Clauses clauses(request);
  if (kind == kUpdate) write->update = clauses.ReadUpdate();
  write->condition = clauses.ReadCondition("ConditionExpression", "Expected");
  write->returns = ReadReturns(request, kind == kUpdate);
  write->returns_item_on_failure =
      request.Choice("ReturnValuesOnConditionCheckFailure", {"NONE", "ALL_OLD"}) == "ALL_OLD";
  clauses.End();
  if (write->returns != Returns::kNothing || write->returns_item_on_failure)
    call->grants().Check(Verb::kRead, name, ", which a write needs in order to return the item");
  call->WithTable(name, [call, write = std::move(write)](const TableRef& table) {
    write->table = table;
    Submit(call, write);
  });
}

}  // namespace

void PutItem(const CallRef& call, Fields& request) { WriteItem(call, request, ItemWrite::Kind::kPut); }

void UpdateItem(const CallRef& call, Fields& request) { WriteItem(call, request, ItemWrite::Kind::kUpdate); }

void DeleteItem(const CallRef& call, Fields& request) { WriteItem(call, request, ItemWrite::Kind::kDelete); }

void GetItem(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kRead);
  Item key = ItemFromJson(request.Need("Key"), "Key");
  const bool consistent =
      request.Flag("ConsistentRead").value_or(false);  // every read is; it only changes the capacity
  Capacity capacity(request);
  Clauses clauses(request);
  std::optional<Projection> projection = clauses.ReadProjection();
  clauses.End();
  call->WithTable(name, [call, key = std::move(key), consistent, capacity,
                         projection = std::move(projection)](const TableRef& table) mutable {
    ReadItem(call->client(), *table, RowKeyOfKey(table->keys, key),
             [call, table, consistent, capacity, projection = std::move(projection)](
                 Failure failure, const std::optional<StoredItem>& stored) mutable {
               if (failure) return call->Fail(*std::move(failure));
               JsonWriter reply;
               if (stored && projection) AppendItemJson(projection->Of(stored->item), reply.Member("Item"));
               if (stored && !projection) AppendItemJson(stored->item, reply.Member("Item"));
               capacity.AddRead(stored ? SizeOfItem(stored->item) : 0, consistent);
               capacity.WriteTo(reply, *table);
               call->Reply(reply.Finish());
             });
  });
}

}  // namespace gyre::dynamodb
