// Reads keys, indexes, settings and tags.
#include "client/gateways/dynamodb/api/tables/schema.h"

#include <absl/strings/ascii.h>
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "client/gateways/dynamodb/api/call.h"
#include "client/gateways/dynamodb/api/stream_names.h"
#include "client/gateways/dynamodb/api/tables/lacking.h"
#include "proto/support/text/utf8.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kGlobalIndexesMax = 20;
constexpr size_t kLocalIndexesMax = 5;
constexpr size_t kIncludedMax = 100;  // of all indexes together
constexpr size_t kTagsMax = 50;

std::string CheckedKeyName(std::string_view name) {
  if (name.empty() || name.size() > 255)
    throw Invalid("an AttributeName of a key or a projection has a length of ", name.size(),
                  " bytes; it must have 1 to 255");
  return std::string(name);
}

void ReadIndexProjection(const json::value& given, Index& index) {
  Fields projection(given, "Projection");
  const std::string_view type = projection.Choice("ProjectionType", {"ALL", "KEYS_ONLY", "INCLUDE"});
  if (type.empty()) throw Invalid("Projection needs ProjectionType");
  index.projects = type == "ALL"       ? Index::Projects::kAll
                   : type == "INCLUDE" ? Index::Projects::kInclude
                                       : Index::Projects::kKeysOnly;
  const json::array& included = projection.List("NonKeyAttributes");
  if (type == "INCLUDE" ? included.empty() : projection.Has("NonKeyAttributes"))
    throw Invalid("a projection must have NonKeyAttributes if, and only if, its type is INCLUDE");
  if (included.size() > kIncludedMax) throw Invalid("NonKeyAttributes has over 100 names");
  for (const json::value& each : included) {
    std::string name = CheckedKeyName(AsText(each, "NonKeyAttributes"));
    if (std::ranges::contains(index.included, name))
      throw Invalid("Duplicate name in NonKeyAttributes: ", Quoted(name));
    index.included.push_back(std::move(name));
  }
  projection.End();
}

void CheckLocalKeys(const Table& table, const Index& index) {
  const std::string local = "the local index " + Quoted(index.name);
  if (table.keys.sort.empty()) throw Invalid(local, " needs a table that has a range key");
  if (index.keys.partition != table.keys.partition)
    throw Invalid(local, " must have the same hash key as its table");
  if (index.keys.sort.empty()) throw Invalid(local, " needs a range key");
}

bool CopyUnits(Fields& request, std::string_view name, std::initializer_list<std::string_view> members,
               int64_t lowest, std::string& settings) {
  const json::value* const given = request.Find(name);
  if (given == nullptr) return false;
  Fields units(*given, name);
  json::object copied;
  for (const std::string_view member : members) {
    if (const std::optional<int64_t> number = units.Integer(member, lowest, INT64_MAX))
      copied[member] = *number;
  }
  units.End();
  SetSetting(settings, name, copied);
  return true;
}

// Returns whether the request has one.
bool ReadStreamSpecification(const Call& call, Fields& request, Table& table) {
  const json::value* const given = request.Find("StreamSpecification");
  if (given == nullptr) return false;
  Fields specification(*given, "StreamSpecification");
  if (!specification.Flag("StreamEnabled").value_or(!given->get_object().empty())) {
    if (table.has_stream_on()) table.stream->state = StreamState::kDisabling;
    return true;
  }
  specification.Need("StreamViewType");
  const std::string_view view =
      specification.Choice("StreamViewType", {kViewNames[0], kViewNames[1], kViewNames[2], kViewNames[3]});
  specification.End();
  if (table.has_stream_on())
    throw Invalid("the table ", Quoted(table.name),
                  " already has a stream that is enabled; to change its view, disable it first");
  if (table.stream)
    throw Error(Error::Kind::kInUse, Join("the last stream of the table ", Quoted(table.name),
                                          " is still being disabled; wait until the table is ACTIVE"));
  table.stream = call.tables().catalog.streams().Plan(
      table.name, {.view = static_cast<StreamView>(std::ranges::find(kViewNames, view) - kViewNames),
                   .shards = call.policy().stream_shards,
                   .shard_seconds = call.policy().stream_shard_seconds});
  return true;
}

void CheckTagText(std::string_view text, std::string_view what, size_t least, size_t most) {
  const size_t characters = CountCharacters(text);
  const auto is_allowed = [](char c) {
    return (c & 0x80) != 0 || absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view(" +-=._:/@").find(c) != std::string_view::npos;
  };
  if (characters < least || characters > most || !std::ranges::all_of(text, is_allowed))
    throw Invalid("the ", what, " of a tag is ", Quoted(text), "; it must have ", least, " to ", most,
                  " letters, digits, spaces and any of + - = . _ : / @");
}

}  // namespace

Definitions ReadDefinitions(Fields& request) {
  Definitions definitions;
  for (const json::value& each : request.List("AttributeDefinitions")) {
    Fields definition(each, "each of AttributeDefinitions");
    const std::string name = CheckedKeyName(definition.NeedText("AttributeName"));
    definition.Need("AttributeType");
    const Type type = *TypeNamed(definition.Choice("AttributeType", {"S", "N", "B"}));
    definition.End();
    if (!definitions.emplace(name, type).second)
      throw Invalid("Duplicate name in AttributeDefinitions: ", Quoted(name));
  }
  return definitions;
}

Definitions DefinitionsOf(const Table& table) {
  Definitions definitions;
  const auto add = [&](const KeySchema& keys) {
    for (const auto& [name, type] : keys.attributes()) definitions[name] = type;
  };
  add(table.keys);
  for (const Index& index : table.indexes) add(index.keys);
  return definitions;
}

KeySchema ReadKeySchema(Fields& request, const Definitions& definitions, bool of_global_index) {
  KeySchema keys;
  for (const json::value& each : AsList(request.Need("KeySchema"), "KeySchema")) {
    Fields element(each, "each of KeySchema");
    std::string name = CheckedKeyName(element.NeedText("AttributeName"));
    element.Need("KeyType");
    const std::string_view role = element.Choice("KeyType", {"HASH", "RANGE"});
    element.End();
    if (role == "HASH" && !keys.sort.empty())
      throw Invalid("in the KeySchema, the HASH attribute ", Quoted(name),
                    " must precede the RANGE attribute ", Quoted(keys.sort.front().name));
    if (keys.Has(name)) throw Invalid("two attributes of a KeySchema have the same name, ", Quoted(name));
    std::vector<KeyAttribute>& part = role == "HASH" ? keys.partition : keys.sort;
    if (part.size() == (of_global_index ? KeySchema::kPartAttributesMax : 1))
      throw Invalid("the KeySchema has too many ", role, " attributes; a global index may have ",
                    KeySchema::kPartAttributesMax,
                    " of each KeyType. A table or a local index has at most 2 key attributes, one of each");
    part.push_back({std::move(name)});
  }
  if (keys.partition.empty()) throw Invalid("a KeySchema must begin with an attribute whose KeyType is HASH");
  const auto define = [&](KeyAttribute& attribute) {
    if (!definitions.contains(attribute.name))
      throw Invalid("the key attribute ", Quoted(attribute.name), " is missing from AttributeDefinitions");
    attribute.type = definitions.at(attribute.name);
  };
  std::ranges::for_each(keys.partition, define);
  std::ranges::for_each(keys.sort, define);
  return keys;
}

void AddIndex(const json::value& given, bool global, const Definitions& definitions, Table& table) {
  Fields request(given, "an index");
  Index index = {
      .name = CheckedName(request.NeedText("IndexName"), "IndexName"), .id = NewId(), .global = global};
  if (table.IndexNamed(index.name) != nullptr)
    throw Invalid("Duplicate IndexName: an index ", Quoted(index.name), " already exists");
  index.keys = ReadKeySchema(request, definitions, global);
  ReadIndexProjection(request.Need("Projection"), index);
  if (global) ReadThroughput(request, index.settings);
  if (!global) CheckLocalKeys(table, index);
  request.End();
  table.indexes.push_back(std::move(index));

  size_t included = 0;
  for (const Index& each : table.indexes) included += each.included.size();
  if (included > kIncludedMax) throw Invalid("the indexes of a table may have 100 NonKeyAttributes together");
  if (static_cast<size_t>(std::ranges::count(table.indexes, global, &Index::global)) >
      (global ? kGlobalIndexesMax : kLocalIndexesMax))
    throw Invalid("a table may have 20 global and 5 local indexes");
}

std::optional<json::value> SettingOf(const std::string& settings, std::string_view name) {
  const json::value all = ParseJson(settings);
  const json::value* const found = all.as_object().if_contains(name);
  if (found == nullptr) return std::nullopt;
  return json::value(*found, json::storage_ptr());  // The copy must outlive the parser's memory.
}

void SetSetting(std::string& settings, std::string_view name, const json::value& value) {
  json::value all = ParseJson(settings);
  all.as_object()[name] = value;
  if (value.is_null()) all.as_object().erase(name);
  settings = json::serialize(all);
}

bool ReadThroughput(Fields& request, std::string& settings) {
  const bool provisioned =
      CopyUnits(request, "ProvisionedThroughput", {"ReadCapacityUnits", "WriteCapacityUnits"}, 0, settings);
  if (provisioned && SettingOf(settings, "ProvisionedThroughput")->get_object().size() != 2)
    throw Invalid("ProvisionedThroughput needs both ReadCapacityUnits and WriteCapacityUnits");
  const bool on_demand =
      CopyUnits(request, "OnDemandThroughput", {"MaxReadRequestUnits", "MaxWriteRequestUnits"}, -1, settings);
  return CopyUnits(request, "WarmThroughput", {"ReadUnitsPerSecond", "WriteUnitsPerSecond"}, 1, settings) ||
         provisioned || on_demand;
}

bool ReadTableSettings(const Call& call, Fields& request, Table& table) {
  bool any = ReadStreamSpecification(call, request, table);
  any |= ReadEncryption(call, request, table);
  if (request.Has("ReplicaUpdates"))
    throw Invalid("Gyre does not support global tables; give the cluster nodes in several zones instead");
  for (const std::string_view choice :
       {request.Choice("BillingMode", {"PROVISIONED", "PAY_PER_REQUEST"}),
        request.Choice("TableClass", {"STANDARD", "STANDARD_INFREQUENT_ACCESS"})}) {
    if (!choice.empty())
      SetSetting(table.settings, choice.starts_with("STANDARD") ? "TableClass" : "BillingMode",
                 json::string(choice));
    if (choice == "PAY_PER_REQUEST") {
      SetSetting(table.settings, "ProvisionedThroughput", nullptr);
      for (Index& index : table.indexes) SetSetting(index.settings, "ProvisionedThroughput", nullptr);
    }
    any |= !choice.empty();
  }
  const std::optional<bool> protection = request.Flag("DeletionProtectionEnabled");
  table.deletion_protection = protection.value_or(table.deletion_protection);
  return ReadThroughput(request, table.settings) || any || protection.has_value();
}

void CheckBilling(const Table& table) {
  const auto mode = SettingOf(table.settings, "BillingMode");
  const bool provisioned = !mode || mode->as_string() == "PROVISIONED";
  const auto check = [&](const std::string& settings, std::string_view name) {
    const auto units = SettingOf(settings, "ProvisionedThroughput");
    // Some clients send zeros for what they do not set.
    const bool has_units = units && units->at("ReadCapacityUnits").as_int64() > 0 &&
                           units->at("WriteCapacityUnits").as_int64() > 0;
    if (has_units != provisioned)
      throw Invalid(Quoted(name),
                    " must have a ProvisionedThroughput of at least 1 if, and only if, BillingMode is "
                    "PROVISIONED, which is the default");
  };
  check(table.settings, table.name);
  for (const Index& index : table.indexes) {
    if (index.global) check(index.settings, index.name);
  }
}

void ReadTags(Fields& request, Table& table) {
  for (const json::value& each : request.List("Tags")) {
    Fields tag(each, "a tag");
    const std::string_view key = tag.NeedText("Key");
    const std::string_view value = tag.NeedText("Value");
    tag.End();
    CheckTagText(key, "key", 1, 128);
    CheckTagText(value, "value", 0, 256);
    table.tags[std::string(key)] = value;
    if (table.tags.size() > kTagsMax) throw Invalid("a table may have ", kTagsMax, " tags");
  }
}

}  // namespace gyre::dynamodb
