// Changes items. A change reads the item, evaluates, and puts the result on the condition of the version that
// it read.
//
// If each request did so by itself, requests for one hot item would keep undoing each other's work. So the
// changes of an item wait in a queue, and all that wait share one read and one put. Threads: any.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <array>
#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/dynamodb/table/cluster.h"
#include "client/dynamodb/table/table.h"

namespace gyre::dynamodb {

struct ItemChange {
  TableRef table;
  std::string row_key;
  // Returns what is to become of the item, which is nullptr if it does not exist; nothing deletes it. If it
  // throws Error, this change fails and changes nothing. It is called again if another front came between,
  // and only its last call counts.
  std::function<std::optional<Item>(const Item*)> apply;
  // Called once, and must not block.
  std::function<void(Failure)> done;
  // `apply` does not look at the item, and does not throw. Then one write is enough, if the table has no
  // index.
  bool is_blind = false;
  // The item is also written if only its expiry or its tags are not what the description asks.
  bool mends = false;
};

class ItemWriter {
 public:
  // `cluster` outlives this, and this outlives its calls to the cluster.
  explicit ItemWriter(Cluster& cluster) : cluster_(cluster) {}

  void Submit(ItemChange change);

  // How often another writer came between a read and its put.
  uint64_t conflicts() const { return conflicts_; }

 private:
  struct Waiting {
    ItemChange change;
    std::chrono::steady_clock::time_point give_up_at;
    Failure failure = {};
    bool goes_alone = false;  // it shares its round with no other
  };
  struct Shard {
    std::mutex mutex;
    // By keyspace and row key. A queue is here for as long as a round works on its item, also while it is
    // empty.
    absl::flat_hash_map<std::string, std::deque<Waiting>> queues;
  };
  class Round;

  Shard& ShardOf(const std::string& queue);

  Cluster& cluster_;
  std::array<Shard, 16> shards_;
  std::atomic<uint64_t> conflicts_ = 0;
};

}  // namespace gyre::dynamodb
