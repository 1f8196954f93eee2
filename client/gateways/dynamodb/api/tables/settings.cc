// Expiry and tags, and the operations whose answers never change.
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/tables/catalog_calls.h"
#include "client/gateways/dynamodb/api/tables/schema.h"
#include "client/gateways/dynamodb/item/phrases.h"

namespace gyre::dynamodb {
namespace {

std::string TableOfArn(const Call& call, Fields& request, Verb verb) {
  const std::string_view arn = request.NeedText("ResourceArn");
  if (!arn.starts_with("arn:") || arn.contains("/index/"))
    throw Invalid("ResourceArn is ", Quoted(arn),
                  ", but only the ARNs of tables take tags; DescribeTable shows a table's ARN");
  return TableNamed(call, arn, verb);
}

}  // namespace

void UpdateTimeToLive(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kManage);
  const json::value& given = request.Need("TimeToLiveSpecification");
  Fields specification(given, "TimeToLiveSpecification");
  const std::string_view attribute = specification.NeedText("AttributeName");
  if (attribute.empty() || attribute.size() > 255)
    throw Invalid("AttributeName must have a length of 1 to 255 bytes");
  const bool enabled = AsFlag(specification.Need("Enabled"), "Enabled");
  specification.End();
  request.End();
  ChangeTable(*call, name, [&](Table& table) {
    if (enabled && !table.expiry_attribute.empty()) throw Invalid(phrases::kExpiryIsOn);
    if (!enabled && table.expiry_attribute.empty())
      throw Invalid("the time to live of the table ", Quoted(name), " is already disabled");
    if (!enabled && attribute != table.expiry_attribute)
      throw Invalid("the time to live is on a different attribute, ", Quoted(table.expiry_attribute));
    table.expiry_attribute = enabled ? attribute : "";
    table.expiry_is_ending = !enabled;
    table.walk = Walk{.id = NewId()};
  });
  ReplyWith(*call, "TimeToLiveSpecification", given);
}

void DescribeTimeToLive(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kAny);
  request.End();
  const Table table = ReadTable(*call, name);
  json::object shown;
  shown["TimeToLiveStatus"] = table.expiry_is_ending           ? "DISABLING"
                              : table.expiry_attribute.empty() ? "DISABLED"
                                                               : "ENABLED";
  if (!table.expiry_attribute.empty()) shown["AttributeName"] = table.expiry_attribute;
  ReplyWith(*call, "TimeToLiveDescription", std::move(shown));
}

void TagResource(const CallRef& call, Fields& request) {
  const std::string name = TableOfArn(*call, request, Verb::kManage);
  if (request.List("Tags").empty()) throw Invalid("TagResource needs at least one of Tags");
  request.End();
  ChangeTable(*call, name, [&](Table& table) { ReadTags(request, table); });
  call->Reply("");
}

void UntagResource(const CallRef& call, Fields& request) {
  const std::string name = TableOfArn(*call, request, Verb::kManage);
  const json::array& keys = AsList(request.Need("TagKeys"), "TagKeys");
  request.End();
  ChangeTable(*call, name, [&](Table& table) {
    for (const json::value& key : keys) table.tags.erase(std::string(AsText(key, "TagKeys")));
  });
  call->Reply("");
}

void ListTagsOfResource(const CallRef& call, Fields& request) {
  const std::string name = TableOfArn(*call, request, Verb::kAny);
  request.End();
  const Table table = ReadTable(*call, name);
  json::array tags;
  for (const auto& [key, value] : table.tags) tags.push_back(json::object{{"Key", key}, {"Value", value}});
  ReplyWith(*call, "Tags", std::move(tags));
}

void DescribeEndpoints(const CallRef& call, Fields& request) {
  request.End();
  json::array endpoints;
  endpoints.push_back(json::object{{"Address", call->host()}, {"CachePeriodInMinutes", 1440}});
  ReplyWith(*call, "Endpoints", std::move(endpoints));
}

// Throughput settings limit nothing, so any number that a client can hold is taken.
void DescribeLimits(const CallRef& call, Fields& request) {
  request.End();
  json::object limits;
  for (const char* const name : {"AccountMaxReadCapacityUnits", "AccountMaxWriteCapacityUnits",
                                 "TableMaxReadCapacityUnits", "TableMaxWriteCapacityUnits"})
    limits[name] = INT32_MAX;
  call->Reply(json::serialize(limits));
}

}  // namespace gyre::dynamodb
