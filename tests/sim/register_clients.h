// The clients of a linearizable keyspace: they grow a list, take a lock, overwrite a value and count, retry
// as the SDK does, and have the history of each key judged.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/judges/linearizable.h"
#include "tests/sim/world/world.h"

namespace gyre::sim {

class RegisterClients {
 public:
  static constexpr std::array kKeys = {"a/list", "a/lock", "b/value", "c/counter"};

  RegisterClients(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

  // Every client acts now and then until `end`.
  void Begin(Instant end);
  // What ends from now on may show that something was lost.
  void LossAccepted() { judged_until_ = std::min(judged_until_, world_.now()); }
  // Each key has to answer a read, or take a delete.
  void AskAll(bool deletes);
  void Judge();

 private:
  enum Use : uint8_t { kList, kLock, kValue, kCounter };
  struct Client {
    bool busy = false;
    int64_t clock_ahead_ms = 0;
    std::array<uint64_t, kKeys.size()> versions = {};  // last seen
  };
  struct Entry {
    Client* client = nullptr;  // none: it must succeed
    size_t key = 0;
    Operation operation = Operation::kGet;
    PutCall call;
    Instant start;
    std::optional<Instant> end;
    int attempts = 0;
    bool in_doubt = false;  // an attempt may have an effect
    bool refused = false;
    uint64_t version = 0;             // that it made or found
    std::optional<std::string> read;  // or the sum
  };

  void Act(Client& client, Instant end);
  void DrawWrite(Entry& entry);
  void Attempt(Entry& entry);
  bool Concludes(Entry& entry, const CallResult& result);
  std::optional<std::string> ValueOf(size_t key, uint64_t version) const;
  std::vector<RegisterCall> HistoryOf(size_t key) const;
  void CheckVersions(size_t key);
  void CheckLocksLast();

  World& world_;
  Cluster& cluster_;
  std::array<Client, 4> clients_;
  std::deque<Entry> entries_;  // a write's id ends in its place here
  Instant judged_until_ = Instant::max();
};

}  // namespace gyre::sim
