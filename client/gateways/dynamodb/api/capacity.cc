// Counts units of 4 KB that were read, and of 1 KB that were written.
#include "client/gateways/dynamodb/api/capacity.h"

#include <algorithm>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

double UnitsOf(size_t bytes, size_t unit) {
  const size_t units = std::max<size_t>((bytes + unit - 1) / unit, 1);
  return static_cast<double>(units);
}

double WriteUnits(const Item* before, const Item* after) {
  return UnitsOf(
      std::max(before == nullptr ? 0 : SizeOfItem(*before), after == nullptr ? 0 : SizeOfItem(*after)), 1024);
}

std::string UnitsJson(double units) { return Join(R"({"CapacityUnits":)", units, "}"); }

}  // namespace

Capacity::Capacity(Fields& request) {
  const std::string_view detail = request.Choice("ReturnConsumedCapacity", {"NONE", "TOTAL", "INDEXES"});
  detail_ = detail == "TOTAL" ? Detail::kTotal : detail == "INDEXES" ? Detail::kIndexes : Detail::kNone;
}

void Capacity::AddRead(size_t bytes, bool consistent, const Index* index) {
  if (is_wanted())
    (index == nullptr ? of_table_ : of_indexes_[index->name]) += UnitsOf(bytes, 4096) / (consistent ? 1 : 2);
}

void Capacity::AddWrite(const Table& table, const Item* before, const Item* after) {
  if (!is_wanted()) return;
  of_table_ += WriteUnits(before, after);
  for (const Index& index : table.indexes) {
    const std::optional<std::string> old_key =
        before == nullptr ? std::nullopt : EntryPrefix(index.keys, *before, "");
    const std::optional<std::string> new_key =
        after == nullptr ? std::nullopt : EntryPrefix(index.keys, *after, "");
    const Item old_shown = old_key ? table.Projected(index, *before) : Item();
    const Item new_shown = new_key ? table.Projected(index, *after) : Item();
    if (old_shown == new_shown) continue;
    const bool moves = old_key && new_key && old_key != new_key;
    of_indexes_[index.name] += moves ? WriteUnits(&old_shown, nullptr) + WriteUnits(nullptr, &new_shown)
                                     : WriteUnits(&old_shown, &new_shown);
  }
}

void Capacity::Add(const Capacity& other) {
  of_table_ += other.of_table_;
  for (const auto& [index, units] : other.of_indexes_) of_indexes_[index] += units;
}

std::string Capacity::Json(const Table& table) const {
  JsonWriter global;
  JsonWriter local;
  double total = of_table_;
  for (const auto& [index, units] : of_indexes_) {
    total += units;
    (table.IndexNamed(index)->global ? global : local).Member(index) += UnitsJson(units);
  }
  JsonWriter json;
  AppendJsonString(table.name, json.Member("TableName"));
  json.Member("CapacityUnits") += Join(total);
  if (detail_ == Detail::kIndexes) {
    json.Member("Table") += UnitsJson(of_table_);
    if (!global.empty()) json.Member("GlobalSecondaryIndexes") += global.Finish();
    if (!local.empty()) json.Member("LocalSecondaryIndexes") += local.Finish();
  }
  return json.Finish();
}

void Capacity::WriteTo(JsonWriter& reply, const Table& table) const {
  if (is_wanted()) reply.Member("ConsumedCapacity") += Json(table);
}

}  // namespace gyre::dynamodb
