// From the output of aws dynamodb describe-table to the request that creates such a table.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/item/fields.h"

namespace gyre::dynamodb {

struct TableDefinition {
  std::string name;
  json::object request;            // for CreateTable, which checks it; it lacks TableName
  std::vector<std::string> notes;  // a sentence for each feature that the request leaves out
};

// Also takes the description without its envelope, and the input or output of create-table. Throws Error.
TableDefinition ParseTableDefinition(std::string_view text);

}  // namespace gyre::dynamodb
