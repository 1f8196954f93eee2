// From the JSON of the old parameters to trees.
#include "client/gateways/dynamodb/expression/old_parameters.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kOneOrMore = SIZE_MAX;
constexpr size_t kOldEntriesMax =
    4096;  // an update takes time for each of its actions and each attribute of the item

struct OldOperator {
  std::string_view name;
  Condition::Kind kind;
  size_t values = 1;
};
constexpr OldOperator kOldOperators[] = {{"EQ", Condition::Kind::kEqual},
                                         {"NE", Condition::Kind::kUnequal},
                                         {"LT", Condition::Kind::kLess},
                                         {"LE", Condition::Kind::kLessOrEqual},
                                         {"GT", Condition::Kind::kGreater},
                                         {"GE", Condition::Kind::kGreaterOrEqual},
                                         {"BETWEEN", Condition::Kind::kBetween, 2},
                                         {"IN", Condition::Kind::kIn, kOneOrMore},
                                         {"NOT_NULL", Condition::Kind::kExists, 0},
                                         {"NULL", Condition::Kind::kNotExists, 0},
                                         {"BEGINS_WITH", Condition::Kind::kBeginsWith},
                                         {"CONTAINS", Condition::Kind::kContains},
                                         {"NOT_CONTAINS", Condition::Kind::kContains}};

Path PathOfAttribute(std::string_view name) {
  CheckAttributeName(name);
  return {std::string(name)};
}

Operand ConstantOf(const json::value& value) {
  return {.kind = Operand::Kind::kConstant, .constant = std::make_shared<const Value>(ValueFromJson(value))};
}

void CheckEntries(size_t entries, std::string_view parameter) {
  if (entries > kOldEntriesMax)
    throw Invalid(parameter, " has ", entries, " entries; the limit is ", kOldEntriesMax);
}

Condition OldComparison(std::string_view name, std::vector<Operand> operands) {
  using enum Condition::Kind;
  const OldOperator* const found = std::ranges::find(kOldOperators, name, &OldOperator::name);
  if (found == std::end(kOldOperators)) throw Invalid("there is no comparison operator ", Quoted(name));
  const size_t values = operands.size() - 1;
  if (found->values == kOneOrMore ? values == 0 : values != found->values)
    throw Invalid(name, " cannot take ", values, " value(s)");
  for (size_t i = 1; i <= values && (found->kind == kIn || found->kind == kContains); ++i) {
    const Type type = operands[i].constant->type;
    if (!IsOrdered(type)) throw Invalid(name, " cannot take an operand of type ", NameOf(type));
    if (type != operands[1].constant->type) throw Invalid("the values of IN must have the same type");
  }
  if (name != "NOT_CONTAINS") return Compare(found->kind, name, std::move(operands));
  // Unlike NOT contains(), it is false of an attribute that is missing.
  const Condition exists = {.kind = kExists, .operands = {operands.front()}};
  return {.kind = kAnd,
          .parts = {exists, {.kind = kNot, .parts = {Compare(kContains, name, std::move(operands))}}}};
}

Condition OldCondition(std::string_view attribute, Fields fields, bool is_expected) {
  std::vector<Operand> operands = {{.path = PathOfAttribute(attribute)}};
  const json::value* const value = is_expected ? fields.Find("Value") : nullptr;
  const std::optional<bool> exists = is_expected ? fields.Flag("Exists") : std::nullopt;
  const std::optional<std::string_view> comparison = fields.Text("ComparisonOperator");
  const json::array& values = fields.List("AttributeValueList");
  fields.End();
  CheckEntries(values.size(), "AttributeValueList");
  if (value != nullptr && fields.Has("AttributeValueList"))
    throw Invalid("the condition on ", Quoted(attribute), " has both Value and AttributeValueList");
  if (value != nullptr) operands.push_back(ConstantOf(*value));
  for (const json::value& each : values) operands.push_back(ConstantOf(each));
  if (comparison && exists)
    throw Invalid("the condition on ", Quoted(attribute), " has both Exists and ComparisonOperator");
  if (comparison) return OldComparison(*comparison, std::move(operands));
  if (!values.empty() || exists.value_or(true) != (value != nullptr)) {
    throw Invalid("the condition on ", Quoted(attribute), " needs a ComparisonOperator",
                  is_expected ? ", or a Value, or Exists false without a Value" : "");
  }
  return OldComparison(value != nullptr ? "EQ" : "NULL", std::move(operands));
}

Action OldAction(std::string_view attribute, Fields fields) {
  using enum Action::Kind;
  const std::string_view name = fields.Choice("Action", {"PUT", "ADD", "DELETE"});
  if (name == "DELETE" && !fields.Has("Value")) {
    fields.End();
    return {kRemove, PathOfAttribute(attribute)};
  }
  Action action = {name == "ADD"      ? kAdd
                   : name == "DELETE" ? kDelete
                                      : kSet,
                   PathOfAttribute(attribute), ConstantOf(fields.Need("Value"))};
  fields.End();
  const Type type = action.operand.constant->type;
  if (action.kind == kAdd && type != Type::kNumber && type != Type::kList && !IsSet(type))
    throw Invalid("ADD cannot take an operand of type ", NameOf(type),
                  "; it takes a number, a set or a list");
  return action;
}

}  // namespace

Condition ReadOldConditions(const json::value& conditions, std::string_view parameter, bool any) {
  CheckEntries(AsMap(conditions, parameter).size(), parameter);
  Condition all = {.kind = any ? Condition::Kind::kOr : Condition::Kind::kAnd};
  for (const json::key_value_pair& each : conditions.get_object())
    all.parts.push_back(OldCondition(each.key(), Fields(each.value(), parameter), parameter == "Expected"));
  return all;
}

Update ReadAttributeUpdates(const json::value& updates) {
  constexpr std::string_view kParameter = "AttributeUpdates";
  CheckEntries(AsMap(updates, kParameter).size(), kParameter);
  std::vector<Action> actions;
  for (const json::key_value_pair& each : updates.get_object())
    actions.push_back(OldAction(each.key(), Fields(each.value(), kParameter)));
  return Update(std::move(actions));
}

Projection ReadAttributesToGet(const json::value& names) {
  constexpr std::string_view kParameter = "AttributesToGet";
  if (AsList(names, kParameter).empty())
    throw Invalid("AttributesToGet is empty; leave it out to get all attributes");
  CheckEntries(names.get_array().size(), kParameter);
  std::set<std::string_view> seen;
  std::vector<Path> paths;
  for (const json::value& each : names.get_array()) {
    const std::string_view name = AsText(each, kParameter);
    if (!seen.insert(name).second) throw Invalid("Duplicate name in AttributesToGet: ", Quoted(name));
    paths.push_back(PathOfAttribute(name));
  }
  return Projection(std::move(paths));
}

}  // namespace gyre::dynamodb
