// Many rows at once for a scripted cluster, put on a node's disk past its lane.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "storage/format/row_key.h"
#include "tests/cases/scripted_cluster.h"
#include "tests/storage/at_once.h"

namespace gyre::cases {

// So young that no stable cut passes it while it is watched. A higher `number` supersedes a lower one.
inline RecordBytes YoungRecord(const std::string& value, uint64_t number) {
  constexpr uint64_t kYear2030Ms = 1'900'000'000'000;
  Record record;
  ApplyPut(record,
           {.dot = {{kStranger, 1}, Timestamp(Timestamp::FromMillis(kYear2030Ms).bits() + number)},
            .value = value},
           nullptr);
  return std::make_shared<const std::string>(EncodeRecord(record));
}

// Sets the rows `row_key_of(0)` to `row_key_of(rows - 1)`. REQUIRES: the node's lane has none of them in
// hand.
inline void SetRows(ScriptedCluster& cluster, size_t node, int rows,
                    const std::function<std::string(int)>& row_key_of, const RecordBytes& record) {
  std::vector<RowWrite> writes;
  for (int i = 0; i < rows; ++i) {
    const std::string row_key = row_key_of(i);
    writes.push_back({row_key, cluster.node(node).Durable(row_key), record});
  }
  ASSERT_TRUE(cluster.node(node).store().Commit(writes, {}, Durability::kDisk).ok());
}

inline RowHash SumOfNode(ScriptedCluster& cluster, size_t node, uint32_t keyspace = 1) {
  return SumOfRange(cluster.node(node).store(), keyspace, 0, 0).value();
}

inline void SetRoundTrip(ScriptedCluster& cluster, Duration round_trip) {
  cluster.SetDelay([=](size_t, size_t, const Message&) { return round_trip / 2; });
}

}  // namespace gyre::cases
