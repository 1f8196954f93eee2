// Chooses between the parser of expressions and the reader of the old parameters.
#include "client/gateways/dynamodb/api/clauses.h"

#include <initializer_list>

#include "client/gateways/dynamodb/expression/old_parameters.h"
#include "client/gateways/dynamodb/expression/parser.h"
#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

std::string_view FirstGiven(const Fields& request, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    if (request.Has(name)) return name;
  }
  return {};
}

}  // namespace

Clauses::Clauses(Fields& request) : request_(request), placeholders_(request) {
  const std::string_view old = FirstGiven(request, {"AttributesToGet", "AttributeUpdates", "Expected",
                                                    "QueryFilter", "ScanFilter", "ConditionalOperator"});
  if (old.empty()) return;
  const std::string_view expression =
      FirstGiven(request, {"ProjectionExpression", "UpdateExpression", "ConditionExpression",
                           "FilterExpression", "KeyConditionExpression"});
  if (!expression.empty())
    throw Invalid("a request cannot have both the old parameter ", old, " and ", expression,
                  "; use expressions only");
}

std::optional<Condition> Clauses::ReadCondition(std::string_view expression, std::string_view old_parameter) {
  if (const std::optional<std::string_view> text = request_.Text(expression))
    return ParseCondition(*text, expression, placeholders_);
  const std::string_view joined_by = request_.Choice("ConditionalOperator", {"AND", "OR"});
  const json::value* const old = request_.Find(old_parameter);
  if (old != nullptr && !AsMap(*old, old_parameter).empty())
    return ReadOldConditions(*old, old_parameter, joined_by == "OR");
  if (!joined_by.empty()) throw Invalid("ConditionalOperator needs conditions in ", old_parameter);
  return std::nullopt;
}

Condition Clauses::ReadKeyCondition() {
  const std::optional<std::string_view> text = request_.Text("KeyConditionExpression");
  const json::value* const old = request_.Find("KeyConditions");
  if (text.has_value() == (old != nullptr))
    throw Invalid("a query needs either KeyConditionExpression or KeyConditions, and not both");
  return text ? ParseCondition(*text, "KeyConditionExpression", placeholders_)
              : ReadOldConditions(*old, "KeyConditions", /*any=*/false);
}

std::optional<Projection> Clauses::ReadProjection() {
  if (const std::optional<std::string_view> text = request_.Text("ProjectionExpression"))
    return ParseProjection(*text, "ProjectionExpression", placeholders_);
  if (const json::value* const old = request_.Find("AttributesToGet")) return ReadAttributesToGet(*old);
  return std::nullopt;
}

Update Clauses::ReadUpdate() {
  if (const std::optional<std::string_view> text = request_.Text("UpdateExpression"))
    return ParseUpdate(*text, "UpdateExpression", placeholders_);
  if (const json::value* const old = request_.Find("AttributeUpdates")) return ReadAttributeUpdates(*old);
  return {};
}

void Clauses::End() const {
  placeholders_.CheckAllUsed();
  request_.End();
}

}  // namespace gyre::dynamodb
