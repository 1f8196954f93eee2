// CreateTable, UpdateTable, DeleteTable, DescribeTable and ListTables.
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/tables/catalog_calls.h"
#include "client/gateways/dynamodb/api/tables/schema.h"
#include "client/gateways/dynamodb/table/keyspaces.h"

namespace gyre::dynamodb {
namespace {

constexpr int64_t kListedTablesMax = 100;

// A table with more replicas than the cluster has members would stay CREATING, and block its name. It cannot
// have items yet.
void UndoCreation(Tables tables, const Table& created) {
  const std::optional<Table> marked = tables.catalog.Change(created.name, [&](std::optional<Table>& table) {
    if (table && table->id == created.id && table->state == State::kCreating) table->state = State::kDeleting;
  });
  if (marked) DoKeyspaceWork(tables.cluster, tables.catalog, *marked);
}

// The change is stored by now. If its keyspaces cannot be made or dropped yet, as without a majority, a job
// does that later.
Table AfterKeyspaceWork(const Call& call, const Table& table) {
  if (!NeedsKeyspaceWork(table)) return table;
  std::optional<Table> after;
  const Failure failure =
      Caught([&] { after = DoKeyspaceWork(call.tables().cluster, call.tables().catalog, table); });
  if (failure && failure->kind() == Error::Kind::kTooFewMembers && table.state == State::kCreating) {
    UndoCreation(call.tables(), table);
    throw Invalid(failure->message());  // Clients would retry the original error.
  }
  return after && after->id == table.id ? *std::move(after) : table;
}

void AddIndexes(Fields& request, std::string_view parameter, const Definitions& definitions, Table& table) {
  if (request.Has(parameter) && request.List(parameter).empty())
    throw Invalid(parameter, " is empty; leave it out");
  for (const json::value& index : request.List(parameter))
    AddIndex(index, parameter.starts_with("Global"), definitions, table);
}

Index& GlobalIndexNamed(Fields& request, Table& table) {
  const std::string_view name = request.NeedText("IndexName");
  Index* const index = table.IndexNamed(name);
  if (index == nullptr || !index->global)
    throw Error(Error::Kind::kNotFound,
                Join("the table ", Quoted(table.name), " has no global index ", Quoted(name)));
  return *index;
}

void UpdateIndex(const json::value& given, const Definitions& definitions, Table& table) {
  Fields update(given, "a GlobalSecondaryIndexUpdate");
  const json::value* const create = update.Find("Create");
  const json::value* const change = update.Find("Update");
  const json::value* const remove = update.Find("Delete");
  update.End();
  if ((create != nullptr) + (change != nullptr) + (remove != nullptr) != 1)
    throw Invalid("a GlobalSecondaryIndexUpdate must have exactly one of Create, Update and Delete");
  if (create != nullptr) return AddIndex(*create, /*global=*/true, definitions, table);
  Fields request(change != nullptr ? *change : *remove, "a GlobalSecondaryIndexUpdate");
  Index& index = GlobalIndexNamed(request, table);
  if (remove != nullptr) index.state = State::kDeleting;
  if (change != nullptr && !ReadThroughput(request, index.settings))
    throw Invalid("the Update of an index has no throughput to set");
  request.End();
}

bool HasMember(const json::value& object, std::string_view name) {
  return object.is_object() && object.get_object().contains(name);
}

}  // namespace

void CreateTable(const CallRef& call, Fields& request) {
  Table table = {{.name = TableNamed(*call, request.NeedText("TableName"), Verb::kManage),
                  .id = NewUuid(),
                  .replicas = call->tables().cluster.replicas}};
  const Definitions definitions = ReadDefinitions(request);
  table.keys = ReadKeySchema(request, definitions);
  ReadTableSettings(*call, request, table);
  AddIndexes(request, "LocalSecondaryIndexes", definitions, table);
  AddIndexes(request, "GlobalSecondaryIndexes", definitions, table);
  ReadTags(request, table);
  request.End();
  if (definitions != DefinitionsOf(table))
    throw Invalid(
        "AttributeDefinitions has attributes that are not keys of the table or its indexes; leave them out");
  CheckBilling(table);
  Catalog& catalog = call->tables().catalog;
  table.created_ms = catalog.NowMs();
  catalog.Change(table.name, [&](std::optional<Table>& stored) {
    if (stored) throw Error(Error::Kind::kInUse, Join("Table ", Quoted(table.name), " already exists"));
    CheckRoomForKeyspaces(call->tables().cluster, call->tables().catalog, table);
    stored = table;
  });
  ReplyWith(*call, "TableDescription", Described(AfterKeyspaceWork(*call, table), {}));
}

void UpdateTable(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kManage);
  const Definitions definitions = ReadDefinitions(request);
  const json::array& updates = request.List("GlobalSecondaryIndexUpdates");
  const auto creations =
      std::ranges::count_if(updates, [](const json::value& update) { return HasMember(update, "Create"); });
  if (std::ranges::count_if(updates, [](const json::value& update) {
        return HasMember(update, "Create") || HasMember(update, "Delete");
      }) > 1)
    throw Error(Error::Kind::kLimitExceeded, "one request may create or delete one index; send several");
  const Table table = ChangeTable(*call, name, [&](Table& stored) {
    for (const auto& [attribute, type] : DefinitionsOf(stored)) {
      if (definitions.contains(attribute) && definitions.at(attribute) != type)
        throw Invalid("the key attribute ", Quoted(attribute), " has type ", NameOf(type),
                      ", and cannot be redefined");
    }
    if (!ReadTableSettings(*call, request, stored) && updates.empty())
      throw Invalid("UpdateTable was given nothing to change");
    request.End();
    for (const json::value& update : updates) UpdateIndex(update, definitions, stored);
    CheckBilling(stored);
    if (creations > 0 || (stored.stream && stored.stream->state == StreamState::kCreating))
      CheckRoomForKeyspaces(call->tables().cluster, call->tables().catalog, stored);
  });
  AfterKeyspaceWork(*call, table);
  ReplyWith(*call, "TableDescription", Described(table, {}));
}

void DeleteTable(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kManage);
  request.End();
  const Table table = *call->tables().catalog.Change(name, [&](std::optional<Table>& stored) {
    if (!stored) throw NoSuchTable(name);
    if (stored->deletion_protection)
      throw Invalid(
          "the table ", Quoted(name),
          " is protected against deletion; first set DeletionProtectionEnabled to false with UpdateTable");
    stored->state = State::kDeleting;
  });
  AfterKeyspaceWork(*call, table);
  json::object shown = Described(table, {});
  for (const char* const gone : {"KeySchema", "AttributeDefinitions", "CreationDateTime",
                                 "GlobalSecondaryIndexes", "LocalSecondaryIndexes"})
    shown.erase(gone);
  ReplyWith(*call, "TableDescription", std::move(shown));
}

void DescribeTable(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kAny);
  request.End();
  const Table table = ReadTable(*call, name);
  ReplyWith(*call, "Table", Described(table, OrThrow(call->tables().cluster.keyspaces())));
}

void ListTables(const CallRef& call, Fields& request) {
  const std::optional<std::string_view> start = request.Text("ExclusiveStartTableName");
  if (start) CheckedName(*start, "ExclusiveStartTableName");
  const auto limit =
      static_cast<size_t>(request.Integer("Limit", 1, kListedTablesMax).value_or(kListedTablesMax));
  request.End();
  std::vector<std::string> names = call->tables().catalog.Names();
  std::erase_if(names, [&](const std::string& name) {
    return name <= start.value_or("") || !call->grants().Allow(Verb::kAny, name);
  });
  json::object reply;
  if (names.size() > limit) {
    names.resize(limit);
    reply["LastEvaluatedTableName"] = names.back();
  }
  reply["TableNames"] = json::array(names.begin(), names.end());
  call->Reply(json::serialize(reply));
}

}  // namespace gyre::dynamodb
