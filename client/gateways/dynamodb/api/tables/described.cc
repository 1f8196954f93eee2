// A description as the API shows it.
#include <algorithm>

#include "client/gateways/dynamodb/api/call.h"
#include "client/gateways/dynamodb/api/stream_names.h"
#include "client/gateways/dynamodb/api/tables/schema.h"

namespace gyre::dynamodb {
namespace {

const char* StatusOf(State state) {
  return state == State::kActive ? "ACTIVE" : state == State::kDeleting ? "DELETING" : "CREATING";
}

void AddThroughput(const std::string& settings, json::object& shown) {
  const auto over = [&](std::string_view name, json::object defaults) {
    if (const auto given = SettingOf(settings, name)) {
      for (const json::key_value_pair& member : given->as_object()) defaults[member.key()] = member.value();
    }
    shown[name] = std::move(defaults);
  };
  over("ProvisionedThroughput",
       {{"NumberOfDecreasesToday", 0}, {"ReadCapacityUnits", 0}, {"WriteCapacityUnits", 0}});
  // Terraform waits for this status. The numbers are DynamoDB's defaults.
  over("WarmThroughput",
       {{"ReadUnitsPerSecond", 12'000}, {"WriteUnitsPerSecond", 4000}, {"Status", "ACTIVE"}});
  if (SettingOf(settings, "OnDemandThroughput")) over("OnDemandThroughput", {});
}

void AddSizes(const std::vector<KeyspaceInfo>& keyspaces, const std::string& keyspace,
              std::string_view bytes_name, json::object& shown) {
  const auto found = std::ranges::find(keyspaces, keyspace, &KeyspaceInfo::name);
  shown["ItemCount"] = found == keyspaces.end() ? 0 : found->rows;
  shown[bytes_name] = found == keyspaces.end() ? 0 : found->bytes;
}

void AddStream(const Table& table, json::object& shown) {
  // Tools wait for the table after a change, and not for its stream.
  if (table.state == State::kActive && table.switches_stream()) shown["TableStatus"] = "UPDATING";
  shown["LatestStreamLabel"] = table.stream->label();
  shown["LatestStreamArn"] = ArnOfStream(table.name, table.stream->label());
  if (table.has_stream_on())
    shown["StreamSpecification"] =
        json::object{{"StreamEnabled", true}, {"StreamViewType", NameOf(table.stream->view)}};
}

json::object DescribedIndex(const Table& table, const Index& index,
                            const std::vector<KeyspaceInfo>& keyspaces) {
  json::object projection;
  projection["ProjectionType"] = index.projects == Index::Projects::kAll       ? "ALL"
                                 : index.projects == Index::Projects::kInclude ? "INCLUDE"
                                                                               : "KEYS_ONLY";
  if (!index.included.empty())
    projection["NonKeyAttributes"] = json::array(index.included.begin(), index.included.end());
  json::object shown = {{"IndexName", index.name},
                        {"IndexArn", Join(ArnOfTable(table.name), "/index/", index.name)},
                        {"KeySchema", KeySchemaJson(index.keys)},
                        {"Projection", projection}};
  AddSizes(keyspaces, table.KeyspaceOf(index), "IndexSizeBytes", shown);
  if (!index.global) return shown;
  shown["IndexStatus"] = StatusOf(index.state);
  if (table.state == State::kActive && index.state < State::kActive)
    shown["Backfilling"] = index.state == State::kFilling;
  AddThroughput(index.settings, shown);
  return shown;
}

}  // namespace

json::array KeySchemaJson(const KeySchema& keys) {
  json::array elements;
  for (const auto& [name, type] : keys.attributes())
    elements.push_back(
        json::object{{"AttributeName", name}, {"KeyType", keys.SortsBy(name) ? "RANGE" : "HASH"}});
  return elements;
}

json::object Described(const Table& table, const std::vector<KeyspaceInfo>& keyspaces) {
  const double created = static_cast<double>(table.created_ms) / 1000;
  json::array definitions;
  for (const auto& [name, type] : DefinitionsOf(table))
    definitions.push_back(json::object{{"AttributeName", name}, {"AttributeType", NameOf(type)}});
  json::object shown = {{"TableName", table.name},
                        {"TableArn", ArnOfTable(table.name)},
                        {"TableId", table.id},
                        {"TableStatus", StatusOf(table.state)},
                        {"CreationDateTime", created},
                        {"KeySchema", KeySchemaJson(table.keys)},
                        {"AttributeDefinitions", definitions},
                        {"DeletionProtectionEnabled", table.deletion_protection}};
  AddSizes(keyspaces, table.keyspace(), "TableSizeBytes", shown);
  AddThroughput(table.settings, shown);
  if (table.stream) AddStream(table, shown);
  if (const auto mode = SettingOf(table.settings, "BillingMode"); mode && mode->as_string() != "PROVISIONED")
    shown["BillingModeSummary"] =
        json::object{{"BillingMode", *mode}, {"LastUpdateToPayPerRequestDateTime", created}};
  if (const auto table_class = SettingOf(table.settings, "TableClass"))
    shown["TableClassSummary"].emplace_object()["TableClass"] = *table_class;
  if (const auto encryption = SettingOf(table.settings, "SSEDescription"))
    shown["SSEDescription"] = *encryption;
  for (const Index& index : table.indexes) {
    json::value& list = shown[index.global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes"];
    (list.is_array() ? list.get_array() : list.emplace_array())
        .push_back(DescribedIndex(table, index, keyspaces));
  }
  return shown;
}

}  // namespace gyre::dynamodb
