// Changes items. A change reads the item, evaluates, and puts the result on the condition of the version that
// it read.
//
// If each request did so by itself, requests for one hot item would keep undoing each other's work. So the
// changes of an item wait in a queue, and all that wait share one read and one put. Threads: any.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/gateways/base/write_order.h"
#include "client/gateways/dynamodb/rows/locks.h"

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
  // index and no stream.
  bool is_blind = false;
  // The row is also written if only its expiry, its tags or its format are not what the description asks.
  // Such a change needs no `apply`.
  bool mends = false;
  gateway::Caller caller = {};  // If it has left, the change is dropped (gateway/write_order.h).
};

class ItemWriter {
 public:
  // Both outlive this, and this outlives its calls to the cluster.
  ItemWriter(Cluster& cluster, Catalog& catalog);

  void Submit(ItemChange change);
  // Ends once no abandoned change of the item can undo a later write. Throws Error if that takes too long, or
  // if `caller` has left.
  Task<> AwaitAbandoned(const ItemPlace& place, gateway::Caller caller);

  // Runs `work` between two rounds of that item, so that this front's own writes cannot outbid it. Throws
  // what `work` throws, or ItemIsBusy if its turn does not come in time. REQUIRES: `work` waits for no
  // transaction. Otherwise two transactions could wait for each other through the queue.
  Task<> InTurn(const ItemPlace& place, Task<> work);

 private:
  struct Waiting {
    ItemChange change;
    Instant give_up_at;
    uint64_t floor_ms = 0;    // InternalWrite::timestamp_floor_ms
    Task<>* work = nullptr;   // of InTurn, in the place of `change.apply`
    bool goes_alone = false;  // it shares its round with no other
    bool met_transaction = false;
    Failure failure = {};
  };
  using Line = std::vector<Waiting>;
  struct Shard {
    absl::Mutex mutex;
    // Those that have arrived since their queue last looked, by table id and row key. An entry is here for as
    // long as its queue works, also while it is empty.
    absl::flat_hash_map<std::string, Line> arrivals ABSL_GUARDED_BY(mutex);
  };
  class Queue;

  void TakeTurn(const Table& table, const std::string& row_key, gateway::Caller caller,
                gateway::WriteOrder::Start start);
  Failure RefusalOf(const gateway::WriteOrder::Turn& turn);
  void Start(ItemChange change, uint64_t floor_ms);
  void Enqueue(Waiting waiting);
  Task<> Serve(std::string name);
  Task<> WaitOutside(LockOwner owner, Line line);
  bool HasQueue(const std::string& name);
  Shard& ShardOf(const std::string& name);

  Cluster& cluster_;
  Catalog& catalog_;
  gateway::WriteOrder order_;
  std::array<Shard, 16> shards_;
};

// All that work on items needs. The three outlive every task.
struct Tables {
  Cluster& cluster;
  Catalog& catalog;
  ItemWriter& writer;
};

}  // namespace gyre::dynamodb
