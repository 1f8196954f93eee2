// Picks the members that CreateTable takes. The others are states, counts and ARNs.
#include "client/gateways/dynamodb/dump/definition.h"

#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/fields.h"

namespace gyre::dynamodb {
namespace {

// A table that is billed by request shows a throughput of 0, which CreateTable refuses.
std::optional<json::object> ThroughputIn(Fields& described) {
  const json::value* const given = described.Find("ProvisionedThroughput");
  if (given == nullptr) return std::nullopt;
  Fields throughput(*given, "ProvisionedThroughput");
  json::object units;
  for (const char* const name : {"ReadCapacityUnits", "WriteCapacityUnits"}) {
    const int64_t number = throughput.Integer(name, 0, INT64_MAX).value_or(0);
    if (number == 0) return std::nullopt;
    units[name] = number;
  }
  return units;
}

// A description has BillingMode within BillingModeSummary, and a request has it by itself.
std::optional<std::string_view> SummarisedIn(Fields& table, std::string_view name) {
  const json::value* const summary = table.Find(Join(name, "Summary"));
  return summary == nullptr ? table.Text(name) : Fields(*summary, name).Text(name);
}

json::array IndexesIn(const json::array& described, const std::optional<json::object>& table_throughput) {
  json::array indexes;
  for (const json::value& each : described) {
    Fields shown(each, "an index");
    json::object index;
    for (const char* const name : {"IndexName", "KeySchema", "Projection"}) index[name] = shown.Need(name);
    if (table_throughput) index["ProvisionedThroughput"] = ThroughputIn(shown).value_or(*table_throughput);
    indexes.push_back(std::move(index));
  }
  return indexes;
}

std::vector<std::string> NotesOn(Fields& table) {
  std::vector<std::string> notes = {
      "describe-table does not show expiry or tags; set them after the last import"};
  if (const json::value* const stream = table.Find("StreamSpecification");
      stream != nullptr && Fields(*stream, "StreamSpecification").Flag("StreamEnabled").value_or(true))
    notes.emplace_back(
        "its stream is off, so that consumers do not get every item again; enable it with UpdateTable after "
        "the last import");
  if (table.Has("SSEDescription") || table.Has("SSESpecification"))
    notes.emplace_back("Gyre does not encrypt it; encrypt the disks of the nodes");
  if (!table.List("Replicas").empty())
    notes.emplace_back("it is not a global table; it has the copies that the cluster gives all tables");
  return notes;
}

}  // namespace

TableDefinition ParseTableDefinition(std::string_view text) {
  const json::value parsed = ParseJson(text);
  const json::value* described = &parsed;
  for (const char* const envelope : {"Table", "TableDescription"}) {
    if (AsMap(parsed, "the output of describe-table").contains(envelope)) described = &parsed.at(envelope);
  }
  Fields table(*described, "the output of describe-table");
  TableDefinition definition;
  definition.name = table.Text("TableName").value_or("");
  definition.notes = NotesOn(table);
  json::object& request = definition.request;
  for (const char* const name : {"KeySchema", "AttributeDefinitions"}) request[name] = table.Need(name);
  std::optional<json::object> throughput = ThroughputIn(table);
  if (SummarisedIn(table, "BillingMode") == "PAY_PER_REQUEST") throughput.reset();
  request["BillingMode"] = throughput ? "PROVISIONED" : "PAY_PER_REQUEST";
  if (throughput) request["ProvisionedThroughput"] = *throughput;
  if (const auto table_class = SummarisedIn(table, "TableClass"))
    request["TableClass"] = json::string(*table_class);
  for (const char* const name : {"DeletionProtectionEnabled", "Tags"}) {
    if (const json::value* const value = table.Find(name)) request[name] = *value;
  }
  for (const std::string_view kind : {"GlobalSecondaryIndexes", "LocalSecondaryIndexes"}) {
    if (!table.List(kind).empty())
      request[kind] = IndexesIn(table.List(kind), kind.starts_with("Global") ? throughput : std::nullopt);
  }
  return definition;
}

}  // namespace gyre::dynamodb
