// GetItem, PutItem, UpdateItem and DeleteItem.
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/clauses.h"
#include "client/gateways/dynamodb/api/collection_metrics.h"
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/write_action.h"
#include "client/gateways/dynamodb/rows/item_reader.h"

namespace gyre::dynamodb {
namespace {

enum class Returns : uint8_t { kNothing, kAllOld, kAllNew, kUpdatedOld, kUpdatedNew };

// One write of one item, and its reply.
struct ItemWrite {
  ItemWrite(WriteAction::Kind kind, Fields& request)
      : action(kind, request), capacity(request), collections(request) {}

  std::optional<Item> Apply(const Item* before) {
    std::optional<Item> after = action.Apply(*table, before);
    reply = ReplyTo(before, OrNull(after));
    return after;
  }

  std::string ReplyTo(const Item* before, const Item* after) const {
    JsonWriter json;
    const auto write = [&](const Item& attributes) {
      if (!attributes.names.empty()) AppendItemJson(attributes, json.Member("Attributes"));
    };
    if (returns == Returns::kAllOld && before != nullptr) write(*before);
    if (returns == Returns::kUpdatedOld && before != nullptr) write(action.update.NamedIn(*before));
    if (returns == Returns::kAllNew && after != nullptr) write(*after);
    if (returns == Returns::kUpdatedNew && after != nullptr) write(action.update.NamedIn(*after));
    Capacity consumed = capacity;
    consumed.AddWrite(*table, before, after);
    consumed.WriteTo(json, *table);
    collections.WriteOneTo(json);
    return json.Finish();
  }

  WriteAction action;
  const Capacity capacity;
  CollectionMetrics collections;
  Returns returns = Returns::kNothing;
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
  std::string row_key = write->action.RowKeyIn(*write->table);
  write->collections.Add(call->tables().catalog, *write->table, write->action.item);
  const bool is_blind =
      write->action.is_blind() && write->returns == Returns::kNothing && !write->capacity.is_wanted();
  call->tables().writer.Submit(
      {.table = write->table,
       .row_key = std::move(row_key),
       .apply = [state = write.get()](const Item* before) { return state->Apply(before); },
       .done =
           [call, write](Failure failure) {
             failure ? call->Fail(*std::move(failure)) : call->Reply(std::move(write->reply));
           },
       .is_blind = is_blind,
       .caller = call->caller()});
}

void WriteItem(const CallRef& call, Fields& request, WriteAction::Kind kind) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), VerbOf(kind));
  auto write = std::make_shared<ItemWrite>(kind, request);
  Clauses clauses(request);
  write->action.ReadClauses(request, clauses);
  write->returns = ReadReturns(request, kind == WriteAction::Kind::kUpdate);
  clauses.End();
  if (write->returns != Returns::kNothing || write->action.returns_item_on_failure)
    CheckMayReturnItem(*call, name);
  call->WithTable(name, [call, write = std::move(write)](const TableRef& table) {
    write->table = table;
    Submit(call, write);
  });
}

}  // namespace

void PutItem(const CallRef& call, Fields& request) { WriteItem(call, request, WriteAction::Kind::kPut); }

void UpdateItem(const CallRef& call, Fields& request) {
  WriteItem(call, request, WriteAction::Kind::kUpdate);
}

void DeleteItem(const CallRef& call, Fields& request) {
  WriteItem(call, request, WriteAction::Kind::kDelete);
}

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
    ReadItem(call->tables(), {table, RowKeyOfKey(table->keys, key)},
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
