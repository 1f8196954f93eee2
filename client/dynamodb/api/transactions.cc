// TransactWriteItems and TransactGetItems. The whole request is validated, and all permissions are checked,
// before any item is touched.
#include <absl/strings/str_join.h>
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <map>
#include <set>
#include <utility>

#include "client/dynamodb/api/capacity.h"
#include "client/dynamodb/api/collection_metrics.h"
#include "client/dynamodb/api/operations.h"
#include "client/dynamodb/api/write_action.h"
#include "client/dynamodb/item/phrases.h"
#include "client/dynamodb/protocol/transaction.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kTransactionBytesMax = 4 << 20;
constexpr ptrdiff_t kTokenCharactersMax = 36;

// One element of TransactItems. A Get is a check without a condition.
struct TransactItem {
  std::string table_name;
  WriteAction action;
  std::optional<Projection> projection = {};
  TableRef table = {};
  // What its last evaluation has left.
  std::optional<Capacity> consumed = {};
  size_t read_bytes = 0;
  std::string response = {};
};

struct TransactCall {
  CallRef call;
  Capacity capacity;
  std::optional<CollectionMetrics> collections = {};
  std::vector<TransactItem> items = {};
  TransactionRequest request = {};
};
using TransactRef = std::shared_ptr<TransactCall>;

const json::array& TransactItemsOf(Fields& request) {
  const json::array& items = AsList(request.Need("TransactItems"), "TransactItems");
  if (items.empty() || items.size() > kTransactItemsMax)
    throw Invalid("TransactItems has ", items.size(), " actions; it must have 1 to ", kTransactItemsMax);
  return items;
}

void CheckTransactionBytes(size_t bytes) {
  if (bytes > kTransactionBytesMax)
    throw Invalid(
        "a transaction's size cannot exceed 4 MB of items and values; nothing was changed. Split it into "
        "several");
}

// The same for two requests that differ only in white space, or in the order of members.
void AppendSorted(const json::value& value, std::string& out) {
  if (value.is_object()) {
    std::map<std::string_view, const json::value*> members;
    for (const json::key_value_pair& member : value.get_object()) members[member.key()] = &member.value();
    out += '{';
    for (const auto& [name, member] : members) {
      AppendJsonString(name, out);
      AppendSorted(*member, out += ':');
    }
    out += '}';
  } else if (value.is_array()) {
    out += '[';
    for (const json::value& element : value.get_array()) AppendSorted(element, out);
    out += ']';
  } else {
    out += json::serialize(value);
  }
  out += ',';
}

// Adds the size of its item and values to `bytes`.
TransactItem ReadWriteItem(const Call& call, const json::value& given, size_t& bytes) {
  using enum WriteAction::Kind;
  constexpr std::pair<std::string_view, WriteAction::Kind> kKinds[] = {
      {"Put", kPut}, {"Update", kUpdate}, {"Delete", kDelete}, {"ConditionCheck", kCheck}};
  Fields element(given, "each of TransactItems");
  const auto is_given = [&](const auto& kind) { return element.Has(kind.first); };
  if (std::ranges::count_if(kKinds, is_given) != 1)
    throw Invalid("each of TransactItems must have exactly one of Put, Update, Delete and ConditionCheck");
  const auto [name, kind] = *std::ranges::find_if(kKinds, is_given);
  Fields fields(element.Need(name), name);
  element.End();

  TransactItem item = {TableNamed(call, fields.NeedText("TableName"), VerbOf(kind)),
                       WriteAction(kind, fields)};
  if (kind == kUpdate) fields.Need("UpdateExpression");
  if (kind == kCheck) fields.Need("ConditionExpression");
  Clauses clauses(fields);
  item.action.ReadClauses(fields, clauses);
  clauses.End();
  if (item.action.returns_item_on_failure) CheckMayReturnItem(call, item.table_name);
  CheckTransactionBytes(bytes += SizeOfItem(item.action.item) + clauses.placeholder_bytes());
  return item;
}

TransactItem ReadGetItem(const Call& call, const json::value& given, size_t& bytes) {
  Fields element(given, "each of TransactItems");
  Fields fields(element.Need("Get"), "Get");
  element.End();
  TransactItem item = {TableNamed(call, fields.NeedText("TableName"), Verb::kRead),
                       WriteAction(WriteAction::Kind::kCheck, fields)};
  Clauses clauses(fields);
  item.projection = clauses.ReadProjection();
  clauses.End();
  CheckTransactionBytes(bytes += SizeOfItem(item.action.item) + clauses.placeholder_bytes());
  return item;
}

std::optional<Item> EvaluateItem(const TransactCall& transact, TransactItem& item, const Item* before) {
  std::optional<Item> after = item.action.Apply(*item.table, before);
  item.consumed = transact.capacity;
  if (transact.request.is_get) {
    JsonWriter response;
    if (after)
      AppendItemJson(item.projection ? item.projection->Of(*after) : *after, response.Member("Item"));
    item.response = response.Finish();
    item.read_bytes = after ? SizeOfItem(*after) : 0;
    item.consumed->AddRead(item.read_bytes, /*consistent=*/true);
  } else {
    item.consumed->AddWrite(*item.table, before, OrNull(after));
  }
  item.consumed->Double();
  return after;
}

const char* CodeOf(const Failure& reason) {
  if (!reason) return "None";
  if (reason->kind() == Error::Kind::kConditionFailed) return "ConditionalCheckFailed";
  if (reason->kind() == Error::Kind::kCollectionFull) return "ItemCollectionSizeLimitExceeded";
  return reason->kind() == Error::Kind::kConflict ? "TransactionConflict" : "ValidationError";
}

Error Cancelled(const std::vector<Failure>& reasons) {
  std::vector<std::string> codes;
  std::string list;
  for (const Failure& reason : reasons) {
    JsonWriter json;
    AppendJsonString(codes.emplace_back(CodeOf(reason)), json.Member("Code"));
    if (reason) AppendJsonString(reason->message(), json.Member("Message"));
    if (reason && !reason->details_json().empty()) json.Member("Item") += reason->details_json();
    NextElement(list) += json.Finish();
  }
  return {Error::Kind::kCancelled, Join(phrases::kCancelled, "[", absl::StrJoin(codes, ", "), "]"),
          Join("[", list, "]")};
}

void WriteConsumed(const TransactCall& transact, bool is_repeated, JsonWriter& reply) {
  if (!transact.capacity.is_wanted()) return;
  std::set<std::string_view> told;
  std::string list;
  for (const TransactItem& first : transact.items) {
    if (!told.insert(first.table_name).second) continue;
    Capacity sum = transact.capacity;
    for (const TransactItem& item : transact.items) {
      if (item.table != first.table) continue;
      is_repeated ? sum.AddRead(SizeOfItem(item.action.item), /*consistent=*/true) : sum.Add(*item.consumed);
    }
    NextElement(list) += sum.Json(*first.table);
  }
  reply.List("ConsumedCapacity", list);
}

Task<std::string> RunTransaction(TransactRef transact) {
  const TransactionEnd end = co_await Transact(transact->call->tables(), transact->request);
  if (!end.reasons.empty()) throw Cancelled(end.reasons);
  JsonWriter reply;
  if (transact->request.is_get) {
    size_t bytes = 0;
    std::string responses;
    for (const TransactItem& item : transact->items) {
      CheckTransactionBytes(bytes += item.read_bytes);
      NextElement(responses) += item.response;
    }
    reply.List("Responses", responses);
  } else {
    transact->collections->WriteByTableTo(reply);
  }
  WriteConsumed(*transact, end.is_repeated, reply);
  co_return reply.Finish();
}

// As at DynamoDB, the first key that does not fit its table cancels the transaction.
void PlaceAndRun(const TransactRef& transact, const std::vector<TableRef>& tables) {
  std::vector<Failure> reasons(transact->items.size());
  std::set<std::pair<std::string_view, std::string>> seen;
  for (size_t i = 0; i < reasons.size(); ++i) {
    TransactItem& item = transact->items[i];
    item.table = *std::ranges::find(tables, item.table_name, &Table::name);
    std::string row_key;
    reasons[i] = Caught([&] { row_key = item.action.RowKeyIn(*item.table); });
    if (reasons[i]) return transact->call->FailUnlessOutdated(Cancelled(reasons));
    if (!seen.emplace(item.table_name, row_key).second)
      throw Invalid("TransactItems has several actions on one item of the table ", Quoted(item.table_name),
                    "; join them into one");
    const bool only_reads = item.action.kind == WriteAction::Kind::kCheck;
    if (!only_reads)
      transact->collections->Add(transact->call->tables().catalog, *item.table, item.action.item);
    transact->request.actions.push_back(
        {.place = {item.table, std::move(row_key)},
         .apply = std::bind_front(EvaluateItem, std::cref(*transact), std::ref(item)),
         .only_reads = only_reads});
  }
  transact->call->EndWith(RunTransaction(transact));
}

void FindTablesAndRun(const TransactRef& transact) {
  std::set<std::string> names;
  for (const TransactItem& item : transact->items) names.insert(item.table_name);
  transact->call->WithTables({names.begin(), names.end()}, std::bind_front(PlaceAndRun, transact));
}

}  // namespace

void TransactWriteItems(const CallRef& call, Fields& request) {
  const TransactRef transact(new TransactCall{call, Capacity(request), CollectionMetrics(request)});
  size_t bytes = 0;
  for (const json::value& given : TransactItemsOf(request))
    transact->items.push_back(ReadWriteItem(*call, given, bytes));
  if (const std::optional<std::string_view> token = request.Text("ClientRequestToken")) {
    if (token->empty() ||
        std::ranges::count_if(*token, [](char c) { return (c & 0xC0) != 0x80; }) > kTokenCharactersMax)
      throw Invalid("ClientRequestToken must have 1 to ", kTokenCharactersMax, " characters");
    std::string sorted;
    AppendSorted(request.Need("TransactItems"), sorted);
    transact->request = {.token = std::string(*token), .hash = Sha256(sorted)};
  }
  request.End();
  FindTablesAndRun(transact);
}

void TransactGetItems(const CallRef& call, Fields& request) {
  const TransactRef transact(
      new TransactCall{.call = call, .capacity = Capacity(request), .request = {.is_get = true}});
  size_t bytes = 0;
  for (const json::value& given : TransactItemsOf(request))
    transact->items.push_back(ReadGetItem(*call, given, bytes));
  request.End();
  FindTablesAndRun(transact);
}

}  // namespace gyre::dynamodb
