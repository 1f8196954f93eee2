// The descriptions of all tables: one row each in the linearizable keyspace "dynamodb", which all fronts
// share.
//
// Threads: any.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/table/cluster.h"
#include "client/gateways/dynamodb/table/stream_catalog.h"
#include "client/gateways/dynamodb/table/table.h"

namespace gyre::dynamodb {

Error NoSuchTable(std::string_view name);

class Catalog {
 public:
  // `cluster` outlives this, and this outlives its calls to the cluster.
  explicit Catalog(Cluster& cluster) : cluster_(cluster) {}

  // An active table whose description was read within the last second; otherwise nullptr.
  TableRef Cached(std::string_view name);
  // Only writes and expiry need the cluster's time. While that is not verified, a description for reading
  // has the time 0, and is not cached.
  enum class Use : uint8_t { kAny, kReading };
  // Reads the description now. A table that is not active is a ResourceNotFoundException.
  void Fetch(const std::string& name, std::function<void(Failure, TableRef)> done, Use use = Use::kAny);

  // The same for the table with that id; nullptr if it is deleted. Throws Error.
  Task<TableRef> FetchById(std::string name, std::string id);
  // The same, from the cache if it is there.
  Task<TableRef> FindById(std::string name, std::string id);

  StreamCatalog& streams() { return streams_; }

  // An estimate, as of the last call of Measure; 0 before that.
  uint64_t BytesOf(const std::string& keyspace);

  // All that follow block, and throw Error.

  // Creates a keyspace that all tables share, unless it exists.
  void Open(const std::string& name = kCatalogKeyspace);
  // Asks the cluster for the sizes of its keyspaces.
  void Measure();
  // The cluster's time.
  uint64_t NowMs();
  std::optional<Table> Read(const std::string& name, Use use = Use::kAny);
  // Of all tables, ascending.
  std::vector<std::string> Names();
  // The tables as a scan finds them, each perhaps a moment old. Descriptions that cannot be read are left
  // out.
  std::vector<Table> Glance();

  // Calls `change` with the description, or with nothing if there is no such table, and stores what it
  // leaves. If another front came between, it calls `change` again. Returns what was stored.
  std::optional<Table> Change(const std::string& name,
                              const std::function<void(std::optional<Table>&)>& change);

 private:
  using Clock = std::chrono::steady_clock;
  struct Entry {
    TableRef table;
    Clock::time_point asked_at;
    bool refreshing = false;
  };

  std::optional<Table> Remember(const std::string& name, const GetResult& row, Clock::time_point asked_at,
                                Use use = Use::kAny);
  void Forget(const std::string& name);

  Cluster& cluster_;
  StreamCatalog streams_{cluster_};
  std::mutex mutex_;
  std::map<std::string, Entry, std::less<>> cache_;
  std::vector<KeyspaceInfo> measured_;
};

}  // namespace gyre::dynamodb
