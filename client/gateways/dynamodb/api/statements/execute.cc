// ExecuteStatement and ExecuteTransaction.
#include <utility>

#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/statements/item_statement.h"
#include "client/gateways/dynamodb/api/statements/select.h"
#include "client/gateways/dynamodb/api/transactions.h"
#include "client/gateways/dynamodb/item/item_codec.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

// Of the values and not of their JSON, because an SDK may order a map or a set otherwise for the next page.
std::string HashOfSelect(Fields& request) {
  Value parameters = {.type = Type::kList};
  for (const json::value& each : request.List("Parameters"))
    parameters.elements.push_back(ValueFromJson(each));
  Item both;
  both.Set(request.NeedText("Statement"), std::move(parameters));
  return Sha256(EncodeItem(both, {}));
}

void RunAlone(const CallRef& call, const std::shared_ptr<ItemStatement>& write) {
  write->Run(*call, [call, write](Failure failure) {
    if (failure) return call->Fail(*std::move(failure));
    JsonWriter reply;
    reply.List("Items", write->item_json());
    write->consumed().WriteTo(reply, write->table());
    call->Reply(reply.Finish());
  });
}

// Runs `step`, and adds to its error which statement of the transaction it is about.
template <typename Step>
auto ForStatement(size_t index, const Step& step) {
  try {
    return step();
  } catch (const Error& error) {
    throw Error(error.kind(), Join("TransactStatements[", index, "]: ", error.message()));
  }
}

RequestedStatement StatementIn(const Call& call, const JsonPart& part) {
  const json::value given = part.Parse();
  Fields fields(given, "a statement");
  RequestedStatement statement = ReadStatement(call, fields, SentIn::kTransaction);
  fields.End();
  return statement;
}

ParsedAction ActionOfStatement(const Call& call, const JsonPart& part, size_t index, const Table& table) {
  RequestedStatement statement = StatementIn(call, part);
  ParsedAction parsed = {ForStatement(index, [&] { return TakeAction(statement, table); })};
  if (statement.is_select()) parsed.show = std::bind_front(ResultOfSelect, std::move(statement));
  return parsed;
}

}  // namespace

void ExecuteStatement(const CallRef& call, Fields& request) {
  RequestedStatement statement = ReadStatement(*call, request, SentIn::kStatement);
  const std::string name = statement.table;
  const Capacity capacity(request);
  // Browsers send it with any statement. A write reads one item, and so keeps every limit.
  const auto limit = static_cast<uint64_t>(request.Integer("Limit", 1, INT64_MAX).value_or(INT64_MAX));
  if (statement.is_select()) {
    SelectRequest select = {std::move(statement), capacity, limit,
                            std::optional<std::string>(request.Text("NextToken")), HashOfSelect(request)};
    request.End();
    call->NoteThatItOnlyReads();
    return call->WithTable(name, [call, select = std::move(select)](const TableRef& table) mutable {
      call->EndWith(RunSelect(call, table, std::move(select)));
    });
  }
  request.End();
  call->WithTable(name, [call, statement = std::move(statement), capacity](const TableRef& table) mutable {
    RunAlone(call, std::make_shared<ItemStatement>(std::move(statement), table, capacity));
  });
}

void ExecuteTransaction(const CallRef& call, Fields& request) {
  std::vector<JsonPart> parts;
  std::vector<TransactAction> actions;
  size_t bytes = 0;
  bool selects = false;
  for (const json::value& given : ListOfStatements(request, "TransactStatements", kTransactItemsMax)) {
    const size_t index = parts.size();
    ForStatement(index, [&] {
      const JsonPart& part = parts.emplace_back(call->body(), given, "a statement");
      const RequestedStatement statement = StatementIn(*call, part);
      if (index == 0) selects = statement.is_select();
      if (statement.is_select() != selects)
        throw Invalid(
            "a transaction cannot mix SELECT with other statements; check an item by EXISTS instead");
      actions.push_back({statement.table, std::bind_front(ActionOfStatement, std::cref(*call), part, index)});
      bytes += statement.bytes;
    });
    CheckTransactionBytes(bytes);
  }
  const Capacity capacity(request);
  TransactionRequest transaction = ReadRequestToken(request, parts);
  request.End();
  if (selects) {
    // The SDKs also send a token with reads. Those can be repeated without one.
    transaction = {.is_get = true};
    call->NoteThatItOnlyReads();
  }
  TransactStatements(call, std::move(actions), capacity, std::move(transaction));
}

}  // namespace gyre::dynamodb
