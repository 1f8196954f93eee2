// Words the estimates.
#include "client/gateways/dynamodb/api/collection_metrics.h"

#include <absl/strings/str_join.h>

namespace gyre::dynamodb {

void CollectionMetrics::Add(Catalog& catalog, const Table& table, const Item& item) {
  if (!is_wanted_ || !table.has_local_index()) return;
  uint64_t bytes = catalog.BytesOf(table.keyspace());
  for (const Index& index : table.indexes)
    bytes += index.global ? 0 : catalog.BytesOf(table.KeyspaceOf(index));
  Item key;
  const std::string& name = table.keys.partition.front().name;
  key.Set(name, *item.Find(name));
  JsonWriter json;
  AppendItemJson(key, json.Member("ItemCollectionKey"));
  json.List("SizeEstimateRangeGB", Join("0.0,", (bytes >> 30) + 1, ".0"));
  by_table_[table.name].insert(json.Finish());
}

void CollectionMetrics::WriteOneTo(JsonWriter& reply) const {
  if (!by_table_.empty()) reply.Member("ItemCollectionMetrics") += *by_table_.begin()->second.begin();
}

void CollectionMetrics::WriteByTableTo(JsonWriter& reply) const {
  JsonWriter tables;
  for (const auto& [name, collections] : by_table_) tables.List(name, absl::StrJoin(collections, ","));
  if (!tables.empty()) reply.Member("ItemCollectionMetrics") += tables.Finish();
}

}  // namespace gyre::dynamodb
