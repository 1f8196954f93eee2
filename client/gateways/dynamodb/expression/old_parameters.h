// The parameters that DynamoDB had before expressions. Programs such as Vault still send them.
//
// They become the same trees as expressions. Each function throws Error.
#pragma once

#include <string_view>

#include "client/gateways/dynamodb/expression/update.h"
#include "client/gateways/dynamodb/item/fields.h"

namespace gyre::dynamodb {

// Expected, QueryFilter, ScanFilter or KeyConditions, as `parameter` says. `any`: ConditionalOperator is OR.
Condition ReadOldConditions(const json::value& conditions, std::string_view parameter, bool any);
Update ReadAttributeUpdates(const json::value& updates);
Projection ReadAttributesToGet(const json::value& names);

}  // namespace gyre::dynamodb
