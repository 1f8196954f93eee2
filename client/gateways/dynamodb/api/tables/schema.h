// The parameters of CreateTable and UpdateTable, and a table as DescribeTable shows it. The readers throw
// Error.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/api/call.h"
#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/table/table.h"
#include "gyre/admin.h"

namespace gyre::dynamodb {

// AttributeDefinitions: the types of key attributes, by name.
using Definitions = std::map<std::string, Type>;
Definitions ReadDefinitions(Fields& request);
// Those of the table's own keys and of its indexes' keys.
Definitions DefinitionsOf(const Table& table);

KeySchema ReadKeySchema(Fields& request, const Definitions& definitions, bool of_global_index = false);

// Reads one index and adds it to `table`, whose keys and billing mode are set.
void AddIndex(const json::value& given, bool global, const Definitions& definitions, Table& table);

// One member of the `settings` of a table or an index.
std::optional<json::value> SettingOf(const std::string& settings, std::string_view name);
// A null `value` removes it.
void SetSetting(std::string& settings, std::string_view name, const json::value& value);

// Copies the settings of throughput that `request` has. Returns whether it has any.
bool ReadThroughput(Fields& request, std::string& settings);
// The same for all of a table's own settings. Refuses those that ask for what Gyre lacks.
bool ReadTableSettings(const Call& call, Fields& request, Table& table);
// That the table and its global indexes have provisioned throughput if, and only if, the billing mode asks
// for it.
void CheckBilling(const Table& table);

// Adds the list Tags to the table's tags.
void ReadTags(Fields& request, Table& table);

json::array KeySchemaJson(const KeySchema& keys);
// `keyspaces` give the estimates of sizes, which are 0 without them.
json::object Described(const Table& table, const std::vector<KeyspaceInfo>& keyspaces);

}  // namespace gyre::dynamodb
