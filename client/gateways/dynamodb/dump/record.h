// One line of an export, or one item of a scan.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

struct DumpRecord {
  std::optional<Item> item;  // Nothing means a delete.
  // Only an incremental export has these two.
  std::optional<Item> keys;
  std::optional<Item> old_item;
};

// All of these throw Error.

// From {"Item": ITEM} or a bare ITEM; if `incremental`, from {"Keys": …, "NewImage": …, "OldImage": …}.
DumpRecord ParseDumpRecord(std::string_view text, bool incremental);
std::string RowKeyOfRecord(const KeySchema& schema, const DumpRecord& record);

// Appends the line of a full export, with its line feed.
void AppendDumpLine(const Item& item, std::string& out);

}  // namespace gyre::dynamodb
