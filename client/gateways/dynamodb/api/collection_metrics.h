// ReturnItemCollectionMetrics, which DynamoDB answers only for tables that have a local index.
//
// Nobody counts the bytes of each partition for a write. So the estimate reaches from 0 to the size of the
// whole table and its local indexes.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/gateways/dynamodb/api/json_writer.h"
#include "client/gateways/dynamodb/table/catalog.h"

namespace gyre::dynamodb {

class CollectionMetrics {
 public:
  // Reads the parameter.
  explicit CollectionMetrics(Fields& request)
      : is_wanted_(request.Choice("ReturnItemCollectionMetrics", {"NONE", "SIZE"}) == "SIZE") {}

  // `item` is written. REQUIRES: it has the table's partition key.
  void Add(Catalog& catalog, const Table& table, const Item& item);

  // Each adds the member ItemCollectionMetrics, if there is something to tell.
  void WriteOneTo(JsonWriter& reply) const;
  void WriteByTableTo(JsonWriter& reply) const;

 private:
  bool is_wanted_;
  std::map<std::string, std::set<std::string>> by_table_;  // the JSON of each collection
};

}  // namespace gyre::dynamodb
