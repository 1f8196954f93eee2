// Reads a statement's parameters, checks permissions, and maps statements onto actions.
#include "client/gateways/dynamodb/api/statements/requested.h"

#include <utility>
#include <vector>

#include "client/gateways/dynamodb/item/value_json.h"
#include "client/gateways/dynamodb/statement/key_plan.h"
#include "client/gateways/dynamodb/statement/tokens.h"

namespace gyre::dynamodb {
namespace {

// The limits of ExpressionAttributeValues.
constexpr size_t kParametersMax = 4096;
constexpr size_t kParameterBytesMax = 2 << 20;

// Adds their size to `bytes`.
std::vector<Value> ReadParameters(Fields& request, size_t& bytes) {
  const json::array& given = request.List("Parameters");
  if (given.empty() && request.Has("Parameters")) throw Invalid("Parameters is empty; leave it out");
  if (given.size() > kParametersMax)
    throw Invalid("Parameters has more values than a statement can use; give one for each ?");
  std::vector<Value> parameters;
  parameters.reserve(given.size());
  for (const json::value& each : given) {
    bytes += SizeOf(parameters.emplace_back(ValueFromJson(each)));
    if (bytes > kParameterBytesMax)
      throw Invalid("Parameters has over 2 MB of values; send several statements");
  }
  return parameters;
}

std::pair<WriteAction::Kind, WriteAction::Demands> MeaningOf(Statement::Kind kind) {
  using enum WriteAction::Demands;
  switch (kind) {
    case Statement::Kind::kInsert:
      return {WriteAction::Kind::kPut, kAbsence};
    case Statement::Kind::kUpdate:
      return {WriteAction::Kind::kUpdate, kPresence};
    case Statement::Kind::kDelete:
      return {WriteAction::Kind::kDelete, kConditionIfPresent};
    case Statement::Kind::kExists:
      return {WriteAction::Kind::kCheck, kPresence};
    case Statement::Kind::kSelect:
      break;
  }
  return {WriteAction::Kind::kCheck, kNothing};
}

}  // namespace

RequestedStatement ReadStatement(const Call& call, Fields& request, SentIn sent_in) {
  const std::string_view text = request.NeedText("Statement");
  size_t bytes = 0;
  RequestedStatement statement = {ParseStatement(text, ReadParameters(request, bytes))};
  statement.bytes = bytes + text.size();
  statement.returns_item_on_failure =
      request.Choice("ReturnValuesOnConditionCheckFailure", {"NONE", "ALL_OLD"}) == "ALL_OLD" &&
      !statement.is_select();
  if (sent_in != SentIn::kTransaction) statement.consistent = request.Flag("ConsistentRead").value_or(false);
  if (sent_in != SentIn::kTransaction && statement.kind == Statement::Kind::kExists)
    throw InvalidStatement(statement.positions.start,
                           "only ExecuteTransaction takes EXISTS; send its SELECT instead");
  if (sent_in == SentIn::kTransaction && statement.returning)
    throw InvalidStatement(statement.positions.returning, "a transaction takes no RETURNING; leave it out");

  statement.table = TableNamed(call, statement.table, Verb::kAny);
  const bool may_scan = sent_in == SentIn::kStatement && statement.is_select() &&
                        call.grants().Allow(Verb::kScan, statement.table);
  if (!may_scan) call.grants().Check(VerbOf(MeaningOf(statement.kind).first), statement.table);
  if (statement.returning || statement.returns_item_on_failure) CheckMayReturnItem(call, statement.table);
  return statement;
}

const json::array& ListOfStatements(Fields& request, std::string_view name, size_t most) {
  const json::array& list = AsList(request.Need(name), name);
  if (list.empty() || list.size() > most)
    throw Invalid(name, " has ", list.size(), " statements; it must have 1 to ", most);
  return list;
}

WriteAction TakeAction(RequestedStatement& statement, const Table& table) {
  const auto [kind, demands] = MeaningOf(statement.kind);
  WriteAction action(kind, std::move(statement.item));
  action.demands = demands;
  action.update = std::move(statement.update);
  action.returns_item_on_failure = statement.returns_item_on_failure;
  if (kind == WriteAction::Kind::kPut) return action;
  KeyAndCondition split = SplitWhere(statement, table.keys);
  action.item = std::move(split.key);
  if (!statement.is_select()) action.condition = std::move(split.condition);
  if (!statement.order.empty()) PlanQueries(statement, table.keys);  // only to refuse an unfit ORDER BY
  return action;
}

std::optional<Item> ResultOfSelect(const Statement& select, const Item& item) {
  return Holds(select.where, item) ? std::optional(Selected(select.columns, item)) : std::nullopt;
}

}  // namespace gyre::dynamodb
