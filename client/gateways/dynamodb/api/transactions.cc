// TransactWriteItems and TransactGetItems. The whole request is validated, and all permissions are checked,
// before any item is touched.
#include "client/gateways/dynamodb/api/transactions.h"

#include <absl/strings/str_join.h>
#include <algorithm>
#include <atomic>
#include <boost/json/serialize.hpp>
#include <map>
#include <set>
#include <utility>

#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/collection_metrics.h"
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/write_action.h"
#include "client/gateways/dynamodb/item/phrases.h"
#include "client/gateways/dynamodb/protocol/transaction.h"
#include "proto/support/text/utf8.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kTransactionBytesMax = 4 << 20;
constexpr ptrdiff_t kTokenCharactersMax = 36;

struct TransactItem : TransactAction {
  TableRef table = {};
  size_t given_bytes = 0;  // of its item or key
  // What its last evaluation has left.
  std::optional<Capacity> consumed = {};
  std::optional<ReplyText> result = {};  // the item for the reply
};

struct ClassicAction {
  std::string table_name;
  ParsedAction parsed;
  size_t bytes = 0;  // of its item and its values
};

struct TransactCall {
  CallRef call;
  Capacity capacity;
  std::optional<CollectionMetrics> collections = {};  // only TransactWriteItems has them
  std::vector<TransactItem> items = {};
  TransactionRequest request = {};
  // The items that this attempt has found for the reply. Those beyond kTransactionBytesMax are not kept.
  std::atomic<size_t> result_bytes = 0;
};
using TransactRef = std::shared_ptr<TransactCall>;

const json::array& TransactItemsOf(Fields& request) {
  const json::array& items = AsList(request.Need("TransactItems"), "TransactItems");
  if (items.empty() || items.size() > kTransactItemsMax)
    throw Invalid("TransactItems has ", items.size(), " actions; it must have 1 to ", kTransactItemsMax);
  return items;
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

ClassicAction ReadWriteItem(const Call& call, const json::value& given) {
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

  std::string table_name = TableNamed(call, fields.NeedText("TableName"), VerbOf(kind));
  WriteAction action(kind, fields);
  if (kind == kUpdate) fields.Need("UpdateExpression");
  if (kind == kCheck) fields.Need("ConditionExpression");
  Clauses clauses(fields);
  action.ReadClauses(fields, clauses);
  clauses.End();
  if (action.returns_item_on_failure) CheckMayReturnItem(call, table_name);
  const size_t bytes = SizeOfItem(action.item) + clauses.placeholder_bytes();
  return {std::move(table_name), {std::move(action)}, bytes};
}

ClassicAction ReadGetItem(const Call& call, const json::value& given) {
  Fields element(given, "each of TransactItems");
  Fields fields(element.Need("Get"), "Get");
  element.End();
  std::string table_name = TableNamed(call, fields.NeedText("TableName"), Verb::kRead);
  ParsedAction get = {WriteAction(WriteAction::Kind::kCheck, fields)};
  Clauses clauses(fields);
  if (std::optional<Projection> projection = clauses.ReadProjection())
    get.show = std::bind_front(&Projection::Of, *std::move(projection));
  clauses.End();
  const size_t bytes = SizeOfItem(get.action.item) + clauses.placeholder_bytes();
  return {std::move(table_name), std::move(get), bytes};
}

// Fills `transact.items`, and returns their texts.
std::vector<JsonPart> ReadTransactItems(TransactCall& transact, Fields& request) {
  const auto read = transact.request.is_get ? ReadGetItem : ReadWriteItem;
  const Call* const call = transact.call.get();
  std::vector<JsonPart> parts;
  size_t bytes = 0;
  for (const json::value& given : TransactItemsOf(request)) {
    const JsonPart& part = parts.emplace_back(call->body(), given, "each of TransactItems");
    const ClassicAction action = read(*call, part.Parse());
    CheckTransactionBytes(bytes += action.bytes);
    const auto parse = [read, call, part](const Table&) { return read(*call, part.Parse()).parsed; };
    transact.items.push_back({{action.table_name, parse}});
  }
  return parts;
}

// Keeps what the reply shows of `found`.
void KeepResult(TransactItem& item, const ParsedAction& parsed, const Item& found) {
  const std::optional<Item> projected = parsed.show ? parsed.show(found) : std::nullopt;
  if (const Item* const shown = parsed.show ? OrNull(projected) : &found)
    AppendItem(*shown, item.result.emplace());
}

void DiscardResults(TransactCall& transact) {
  transact.result_bytes = 0;
  for (TransactItem& item : transact.items) item.result.reset();
}

// A hundred false conditions may return 40 MB of items. Errors are copied, so they do not carry those.
std::optional<Item> ApplyOrKeepItem(TransactItem& item, const Item* before) {
  using enum Error::Kind;
  ParsedAction parsed = item.parse(*item.table);
  const bool returns_item = std::exchange(parsed.action.returns_item_on_failure, false) && before != nullptr;
  try {
    return parsed.action.Apply(*item.table, before);
  } catch (const Error& error) {
    const bool is_of_condition = error.kind() == kConditionFailed || error.kind() == kDuplicateItem;
    if (returns_item && is_of_condition) KeepResult(item, parsed, *before);
    throw;
  }
}

std::optional<Item> EvaluateItem(TransactCall& transact, TransactItem& item, const Item* before) {
  std::optional<Item> after;  // Nobody looks at that of a get.
  item.consumed = transact.capacity;
  if (transact.request.is_get) {
    const size_t bytes = before == nullptr ? 0 : SizeOfItem(*before);
    transact.result_bytes += bytes;
    if (before != nullptr && transact.result_bytes <= kTransactionBytesMax)
      KeepResult(item, item.parse(*item.table), *before);
    item.consumed->AddRead(bytes, /*consistent=*/true);
  } else {
    after = ApplyOrKeepItem(item, before);
    item.consumed->AddWrite(*item.table, before, OrNull(after));
  }
  item.consumed->Double();
  return after;
}

// Ends `element` with the item's result, and moves both into `list`.
void MoveResult(TransactItem& item, JsonWriter element, ReplyText& list) {
  list.AppendText(list.empty() ? "[" : ",");
  if (!item.result) return list.AppendText(element.Finish());
  list.AppendText(element.Member("Item"));
  list.Append(*std::exchange(item.result, std::nullopt));
  list.AppendText("}");
}

const char* CodeOf(const Failure& reason) {
  if (!reason) return "None";
  if (reason->kind() == Error::Kind::kConditionFailed) return "ConditionalCheckFailed";
  if (reason->kind() == Error::Kind::kDuplicateItem) return "DuplicateItem";
  if (reason->kind() == Error::Kind::kCollectionFull) return "ItemCollectionSizeLimitExceeded";
  return reason->kind() == Error::Kind::kConflict ? "TransactionConflict" : "ValidationError";
}

void CancelCall(TransactCall& transact, const std::vector<Failure>& reasons) {
  // The items that a cancelled get has read so far are not a consistent snapshot.
  if (transact.request.is_get) DiscardResults(transact);
  std::vector<std::string> codes;
  ReplyText list;
  for (size_t i = 0; i < reasons.size(); ++i) {
    const Failure& reason = reasons[i];
    JsonWriter json;
    AppendJsonString(codes.emplace_back(CodeOf(reason)), json.Member("Code"));
    if (reason) AppendJsonString(reason->message(), json.Member("Message"));
    MoveResult(transact.items[i], std::move(json), list);
  }
  list.AppendText("]");
  transact.call->Cancel(
      {Error::Kind::kCancelled, Join(phrases::kCancelled, "[", absl::StrJoin(codes, ", "), "]")},
      std::move(list));
}

// A JSON list with an element for each table.
std::string ConsumedByTable(const TransactCall& transact, bool is_repeated) {
  std::set<std::string_view> told;
  std::string list;
  for (const TransactItem& first : transact.items) {
    if (!told.insert(first.table_name).second) continue;
    Capacity sum = transact.capacity;
    for (const TransactItem& item : transact.items) {
      if (item.table != first.table) continue;
      is_repeated ? sum.AddRead(item.given_bytes, /*consistent=*/true) : sum.Add(*item.consumed);
    }
    NextElement(list) += sum.Json(*first.table);
  }
  return Join("[", list, "]");
}

ReplyText ReplyToGets(TransactCall& transact) {
  CheckTransactionBytes(transact.result_bytes);
  ReplyText list;
  for (TransactItem& item : transact.items) MoveResult(item, {}, list);
  ReplyText reply(R"({"Responses":)");
  reply.Append(std::move(list));
  reply.AppendText("]");
  if (transact.capacity.is_wanted())
    reply.AppendText(R"(,"ConsumedCapacity":)" + ConsumedByTable(transact, /*is_repeated=*/false));
  reply.AppendText("}");
  return reply;
}

ReplyText ReplyToWrites(const TransactCall& transact, bool is_repeated) {
  JsonWriter reply;
  transact.collections ? transact.collections->WriteByTableTo(reply) : reply.List("Responses", "");
  if (transact.capacity.is_wanted())
    reply.Member("ConsumedCapacity") += ConsumedByTable(transact, is_repeated);
  return reply.Finish();
}

// Ends the call, unless it throws.
Task<> RunTransaction(TransactRef transact) {
  transact->request.discard_results = std::bind_front(DiscardResults, std::ref(*transact));
  transact->request.caller = transact->call->caller();
  const TransactionEnd end =
      co_await Transact(transact->call->tables(), transact->call->seat(), transact->request);
  if (!end.reasons.empty()) co_return CancelCall(*transact, end.reasons);
  transact->call->Reply(transact->request.is_get ? ReplyToGets(*transact)
                                                 : ReplyToWrites(*transact, end.is_repeated));
}

// As at DynamoDB, the first key that does not fit its table cancels the transaction.
void PlaceAndRun(const TransactRef& transact, const std::vector<TableRef>& tables) {
  std::vector<Failure> reasons(transact->items.size());
  std::set<std::pair<std::string_view, std::string>> seen;
  size_t key_bytes = 0;
  for (size_t i = 0; i < reasons.size(); ++i) {
    TransactItem& item = transact->items[i];
    item.table = *std::ranges::find(tables, item.table_name, &Table::name);
    const WriteAction action = item.parse(*item.table).action;
    item.given_bytes = SizeOfItem(action.item);
    std::string row_key;
    reasons[i] = Caught([&] { row_key = action.RowKeyIn(*item.table); });
    if (reasons[i]) {
      if (!transact->call->RunAgainIfOutdated()) CancelCall(*transact, reasons);
      return;
    }
    key_bytes += row_key.size();
    if (!seen.emplace(item.table_name, row_key).second)
      throw Invalid("the transaction has several actions on one item of the table ", Quoted(item.table_name),
                    "; join them into one");
    const bool only_reads = action.kind == WriteAction::Kind::kCheck;
    if (!only_reads && transact->collections)
      transact->collections->Add(transact->call->tables().catalog, *item.table, action.item);
    transact->request.actions.push_back(
        {.place = {item.table, std::move(row_key)},
         .apply = std::bind_front(EvaluateItem, std::ref(*transact), std::ref(item)),
         .only_reads = only_reads});
  }
  transact->call->seat().Weigh(key_bytes);
  Spawn(RunTransaction(transact), [call = transact->call](Failure failure) {
    if (failure) call->Fail(*std::move(failure));
  });
}

void FindTablesAndRun(const TransactRef& transact) {
  std::set<std::string> names;
  for (const TransactItem& item : transact->items) names.insert(item.table_name);
  transact->call->WithTables({names.begin(), names.end()}, std::bind_front(PlaceAndRun, transact));
}

}  // namespace

void CheckTransactionBytes(size_t bytes) {
  if (bytes > kTransactionBytesMax)
    throw Invalid(
        "a transaction's size cannot exceed 4 MB of items and values; nothing was changed. Split it into "
        "several");
}

TransactionRequest ReadRequestToken(Fields& request, const std::vector<JsonPart>& parts) {
  const std::optional<std::string_view> token = request.Text("ClientRequestToken");
  if (!token) return {};
  if (token->empty() || std::cmp_greater(CountCharacters(*token), kTokenCharactersMax))
    throw Invalid("ClientRequestToken must have 1 to ", kTokenCharactersMax, " characters");
  size_t bytes = 0;
  for (const JsonPart& part : parts) bytes += part.size();
  std::string sorted = "[";
  sorted.reserve(bytes + bytes / 4);  // It has more commas.
  for (const JsonPart& part : parts) AppendSorted(part.Parse(), sorted);
  sorted += "],";
  return {.token = std::string(*token), .hash = Sha256(sorted)};
}

void TransactStatements(const CallRef& call, std::vector<TransactAction> actions, const Capacity& none,
                        TransactionRequest request) {
  const TransactRef transact(new TransactCall{.call = call, .capacity = none, .request = std::move(request)});
  for (TransactAction& action : actions) transact->items.push_back({std::move(action)});
  FindTablesAndRun(transact);
}

void TransactWriteItems(const CallRef& call, Fields& request) {
  const TransactRef transact(new TransactCall{call, Capacity(request), CollectionMetrics(request)});
  transact->request = ReadRequestToken(request, ReadTransactItems(*transact, request));
  request.End();
  FindTablesAndRun(transact);
}

void TransactGetItems(const CallRef& call, Fields& request) {
  const TransactRef transact(
      new TransactCall{.call = call, .capacity = Capacity(request), .request = {.is_get = true}});
  ReadTransactItems(*transact, request);
  request.End();
  FindTablesAndRun(transact);
}

}  // namespace gyre::dynamodb
