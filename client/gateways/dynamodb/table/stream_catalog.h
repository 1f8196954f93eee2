// The descriptions of all streams, beside those of the tables.
//
// Errors: all methods throw Error. Threads: any.
#pragma once

#include <absl/synchronization/mutex.h>
#include <map>

#include "client/gateways/dynamodb/table/calls.h"

namespace gyre::dynamodb {

struct ShardCounter {
  uint64_t last_slot = 0;  // that a writer has taken
  ClusterTime read_at;
};
Task<ShardCounter> ReadCounter(Cluster& cluster, const StreamShape& stream, uint8_t shard);

class StreamCatalog {
 public:
  // `cluster` outlives this, and this outlives its tasks.
  explicit StreamCatalog(Cluster& cluster) : cluster_(cluster) {}

  // For a reader: it has a horizon, and is not rolling over. nullptr if there is no such stream, or if it was
  // closed over a day ago.
  Task<StreamRef> Read(std::string id);
  // The same, but up to a second old.
  Task<StreamRef> Cached(std::string id);

  // Notes the counters, if that is due. They end the open shards if the stream closes or rolls over.
  Task<> AddNote(std::string id);
  // Closes the open shards and gives each a child, if that is due.
  Task<> RollOver(std::string id);
  // Stores what a job has found in the slots between two notes, unless they may have expired meanwhile.
  Task<> ReviseNote(std::string id, Stream::Note previous, Stream::Note revised);

  // All that follow block.

  // A stream that no table has had, in the state kCreating. It is `shape` with a new id and time.
  TableStream Plan(const std::string& table_name, const StreamShape& shape);
  // Describes the table's stream, unless another front has.
  void Create(const Table& table);
  // Sets the time to close it. REQUIRES: its table makes no records for it any more.
  void BeginToClose(const std::string& id);
  // With its counters. Its slots expire by themselves.
  void Remove(const Stream& stream);
  // As Catalog::Glance.
  std::vector<Stream> Glance();

 private:
  struct Entry {
    StreamRef stream;
    Instant asked_at;
  };

  Task<GetResult> Get(const std::string& id);
  // Does nothing if another front came between: that one had the same work to do, or it is done at the next
  // look.
  Task<> Put(const Stream& stream, uint64_t if_version);
  StreamRef Recall(const std::string& id);
  void Remember(Entry entry);

  Cluster& cluster_;
  absl::Mutex mutex_;
  std::map<std::string, Entry> cache_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::dynamodb
