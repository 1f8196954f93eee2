// The watchers of a simulation, and their judge: after the calm, each one's copy must equal a scan.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/watch/watching_client.h"

namespace gyre::sim {

// In a world without watchers it does nothing, and draws no random number.
class Watchers {
 public:
  // Begins to watch every keyspace.
  Watchers(World& world, Cluster& cluster);

  // Writes keys of kWatched until `end`. Most are written only once, so no later write hides a missed one.
  void Write(Instant end, Duration pause_max);
  // REQUIRES, these two: all faults are over, and the replicas are equal.
  void Judge() { Judge(/*replicas_min=*/1); }
  // Among further writes, one member restarts and another stops for good.
  void JudgeWhileOneStaysDown();

 private:
  void Judge(int replicas_min);
  void Compare(const WatchingClient& client, const KeyspaceSpec& keyspace);
  std::optional<KeyCopy> Scan(const WatchedKeys& keys);
  bool LostAWrite(const KeyspaceSpec& keyspace, const std::string& key);

  World& world_;
  Cluster& cluster_;
  std::list<WatchingClient> clients_;
  uint64_t writes_ = 0;
  // All that each store has ever held: by row key, and then by node and the number of its store.
  std::map<std::string, std::map<std::pair<NodeId, uint64_t>, VersionVector>> stored_;
};

}  // namespace gyre::sim
