// Where a table lies in the cluster.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

inline constexpr char kCatalogKeyspace[] = "dynamodb";
inline constexpr char kTablesPartition[] = "tables/";    // and a table's name: the key of its description
inline constexpr char kStreamsPartition[] = "streams/";  // the same, with the id of a stream
inline constexpr char kStreamsKeyspace[] = "dynamodb-streams";  // the slots and counters of all streams
inline constexpr size_t kIdDigits = 12;

// The numbers are stored.
enum class State : uint8_t {
  kCreating,  // its keyspace may not exist yet
  kFilling,   // of an index: writes keep it, but older items may be missing
  kActive,
  kDeleting,
};

// `id` is the table's, or that of an index. It makes sure that a table which is made again never meets old
// rows.
inline std::string KeyspaceName(std::string_view table, std::string_view id) {
  return "dynamodb." + std::string(table.substr(0, 40)) + "." +
         std::string(id.substr(id.size() - std::min(id.size(), kIdDigits)));
}

}  // namespace gyre::dynamodb
