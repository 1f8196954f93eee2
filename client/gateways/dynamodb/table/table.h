// A table as a gateway sees it: its description, when that was read, and what follows for its items.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/common/dynamodb/description/table_codec.h"
#include "client/gateways/dynamodb/item/keys.h"

namespace gyre::dynamodb {

// A write must happen within this time of reading the description that it goes by. So who changes a
// description knows when all writes heed it.
inline constexpr uint64_t kWriteWindowMs = 10'000;

using Instant = std::chrono::steady_clock::time_point;  // of this front
using Chance = std::function<uint64_t()>;

// The cluster's time, counted on from a reply by this front's clock.
struct ClusterTime {
  uint64_t ms = 0;
  Instant heard_at = {};

  uint64_t At(Instant now) const {
    return ms + static_cast<uint64_t>((now - heard_at) / std::chrono::milliseconds(1));
  }
};

// A description as a gateway has read it.
struct Table : TableDescription {
  // This was the newest description at some moment between these two times of the cluster.
  uint64_t read_at_ms = 0;
  ClusterTime replied_at;

  uint64_t write_deadline_ms() const { return read_at_ms + kWriteWindowMs; }
  // nullptr if there is none.
  const Index* IndexNamed(std::string_view index_name) const;
  Index* IndexNamed(std::string_view index_name);
  bool Projects(const Index& index, std::string_view attribute) const;
  // What `index` shows of an item.
  Item Projected(const Index& index, Item item) const;
  // When the item is to expire, in milliseconds since 1970; 0: never.
  uint64_t EndOf(const Item& item) const;
  // The same, for the cluster.
  uint64_t ExpiryOf(const Item& item) const { return keeps_rows() ? 0 : EndOf(item); }
  // Its time is over, and a walk has to delete it, because the stream needs a record of that.
  bool IsDue(const Item& item) const;
};
using TableRef = std::shared_ptr<const Table>;

uint64_t RandomWord();
// 12 hexadecimal digits.
std::string NewId();
std::string NewUuid();

// As ParseTable and ParseStream, but they throw an InternalServerError.
Table DecodeTable(std::string_view text);
Stream DecodeStream(std::string_view text);

}  // namespace gyre::dynamodb
