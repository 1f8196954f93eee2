// Values as DynamoDB's JSON has them, such as {"N":"12"}.
#pragma once

#include <string>
#include <string_view>

#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

// Both throw Error. They bound the levels, but not the size.
Value ValueFromJson(const json::value& typed);
// From an object of names and typed values. `what` names it in messages.
Item ItemFromJson(const json::value& attributes, std::string_view what);

void AppendJson(const Value& value, std::string& out);
void AppendItemJson(const Item& item, std::string& out);
// In quotes. `text` is UTF-8.
void AppendJsonString(std::string_view text, std::string& out);

std::string ToBase64(std::string_view bytes);

}  // namespace gyre::dynamodb
