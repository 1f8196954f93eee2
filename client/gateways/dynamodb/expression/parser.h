// From the text of an expression to its tree.
//
// Each function throws a ValidationException that names `parameter`, such as "FilterExpression". An
// expression may have 4,096 bytes and 300 operators and functions.
#pragma once

#include <string_view>

#include "client/gateways/dynamodb/expression/placeholders.h"
#include "client/gateways/dynamodb/expression/update.h"

namespace gyre::dynamodb {

Condition ParseCondition(std::string_view text, std::string_view parameter, Placeholders& placeholders);
Update ParseUpdate(std::string_view text, std::string_view parameter, Placeholders& placeholders);
Projection ParseProjection(std::string_view text, std::string_view parameter, Placeholders& placeholders);

}  // namespace gyre::dynamodb
