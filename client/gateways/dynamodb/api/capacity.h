// Consumed capacity, computed from sizes as DynamoDB does. It limits nothing here, but programs and their
// dashboards ask for it.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/gateways/dynamodb/api/json_writer.h"
#include "client/gateways/dynamodb/table/table.h"

namespace gyre::dynamodb {

// Of one table in one request.
class Capacity {
 public:
  // Reads ReturnConsumedCapacity.
  explicit Capacity(Fields& request);

  bool is_wanted() const { return detail_ != Detail::kNone; }
  void AddRead(size_t bytes, bool consistent, const Index* index = nullptr);
  // `before` and `after` are nullptr where there is no item.
  void AddWrite(const Table& table, const Item* before, const Item* after);
  void Add(const Capacity& other);
  // An item of a transaction counts twice, and its index entries once.
  void Double() { of_table_ *= 2; }

  std::string Json(const Table& table) const;
  // Adds the member ConsumedCapacity, if it is wanted.
  void WriteTo(JsonWriter& reply, const Table& table) const;

 private:
  enum class Detail : uint8_t { kNone, kTotal, kIndexes };
  Detail detail_;
  double of_table_ = 0;
  std::map<std::string, double> of_indexes_;
};

}  // namespace gyre::dynamodb
