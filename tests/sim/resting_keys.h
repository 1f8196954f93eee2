// The clients of a recovery. They write a key once or twice, or delete it, and then let it rest. Busy keys
// would hide a loss, because the next write mends it.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace gyre::sim {

// Calls are only begun; the ledger sees their answers.
class RestingKeys {
 public:
  RestingKeys(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

  // From now on most new keys are in such keyspaces.
  void Use(const std::string& keyspace) { later_.push_back(keyspace); }
  // A keyspace with rows that may be dropped, because it is no longer written or judged.
  std::string Abandon();
  void Abandon(const std::string& keyspace) { abandoned_.insert(keyspace); }

  void PutNew(size_t count);
  // Mostly of the newest keys.
  void DeleteSome(size_t count);
  // Gives keys a further value, as a sibling where the keyspace has those. Mostly the ones deleted last.
  void PutAgain(size_t count);
  void GetSome(size_t count);
  // Runs the world until every key was read from all its replicas. A violation if one cannot be.
  void GetAll();

 private:
  struct Resting {
    std::string keyspace;
    std::string name;
    bool busy = false;  // the order of two writes at once would be unknown
  };

  const KeyspaceSpec* KeyspaceOf(size_t index) const;
  void Put(size_t index);
  void Write(size_t index, const Call& call, bool as_page = false);
  GetCall GetOf(size_t index) const;
  void Ask(Call call, std::function<void(const CallResult*)> done, bool as_page = false);

  World& world_;
  Cluster& cluster_;
  std::vector<Resting> keys_;
  std::vector<std::string> later_;
  std::set<std::string> abandoned_;
  std::vector<size_t> deleted_;
  uint64_t written_ = 0;
};

}  // namespace gyre::sim
