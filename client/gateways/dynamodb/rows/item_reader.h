// Reads one item, or one page of the items of a table or an index. Only what is committed is shown, so a read
// may wait for a transaction.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "client/gateways/dynamodb/rows/item_writer.h"

namespace gyre::dynamodb {

// A linearizable read. `done` gets nothing if there is no such item.
void ReadItem(Tables tables, ItemPlace place, std::function<void(Failure, std::optional<StoredItem>)> done);

// The rows of one partition, for a query. As in RangeOptions, an empty bound is none.
struct PartitionSpan {
  std::string prefix;
  std::string from = {};
  std::string to = {};
  bool reverse = false;
};
// The rows of a share of the ring, for a scan. As in ScanOptions.
struct RingSpan {
  std::string after_key;
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;
};

inline constexpr size_t kPageBytes = 1 << 20;
inline constexpr std::chrono::seconds kScanPageTime{2};

struct PageRequest {
  TableRef table;
  const Index* index = nullptr;  // of `table`; nullptr: the table itself is read
  std::variant<PartitionSpan, RingSpan> span;
  uint64_t limit = UINT64_MAX;  // items
  size_t bytes = kPageBytes;
  // Takes each item in turn, and returns the size that it counts toward `bytes`. It must not throw.
  std::function<size_t(Item)> visit;
  // `more`: the page ended by a limit, and not because there was nothing left. Then at least one item was
  // visited.
  std::function<void(Failure, bool more)> done;
};

// Deleted rows and dead index entries never shorten a page. A scan's page also ends after two seconds.
void ReadPage(Tables tables, PageRequest request);

}  // namespace gyre::dynamodb
