// Takes items out of their envelopes.
#include "client/gateways/dynamodb/dump/record.h"

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/item/keys.h"
#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {
namespace {

// Names two common mistakes, which would otherwise get a message about some attribute value.
void CheckFormOfItem(const json::object& members) {
  for (const auto& member : members) {
    const json::object* const value = member.value().if_object();
    if (value == nullptr)
      throw Invalid("the attribute ", Quoted(member.key()),
                    R"( has no type; write DynamoDB JSON, such as {"S": "text"})");
    if (member.key() == "Metadata" && value->contains("WriteTimestampMicros"))
      throw Invalid(
          "this line is of an incremental export; name that export's folder, or give only the NewImage");
  }
}

}  // namespace

DumpRecord ParseDumpRecord(std::string_view text, bool incremental) {
  const json::value parsed = ParseJson(text);
  DumpRecord record;
  if (incremental) {
    Fields change(parsed, "a change");
    record.keys = ItemFromJson(change.Need("Keys"), "Keys");
    if (const json::value* const image = change.Find("NewImage"))
      record.item = ItemFromJson(*image, "NewImage");
    if (const json::value* const image = change.Find("OldImage"))
      record.old_item = ItemFromJson(*image, "OldImage");
    change.Find("Metadata");
    // A NewImage under another name must not be taken for a delete.
    if (!record.item) change.End();
  } else {
    const json::object& members = AsMap(parsed, "an item");
    const json::value* const wrapped = members.size() == 1 ? members.if_contains("Item") : nullptr;
    const json::value& item = wrapped != nullptr ? *wrapped : parsed;
    CheckFormOfItem(AsMap(item, "Item"));
    record.item = ItemFromJson(item, "Item");
  }
  if (record.item) CheckItem(*record.item);
  return record;
}

std::string RowKeyOfRecord(const KeySchema& schema, const DumpRecord& record) {
  if (!record.keys) return RowKeyOfItem(schema, *record.item);
  std::string row_key = RowKeyOfKey(schema, *record.keys);
  if (record.item && RowKeyOfItem(schema, *record.item) != row_key)
    throw Invalid("NewImage has another key than Keys");
  return row_key;
}

void AppendDumpLine(const Item& item, std::string& out) {
  out += R"({"Item":)";
  AppendItemJson(item, out);
  out += "}\n";
}

}  // namespace gyre::dynamodb
