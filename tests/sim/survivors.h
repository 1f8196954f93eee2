// Which acknowledged writes outlive the lasting losses, by what is on the disks that are left.
//
// Counting lost disks says little once two of three are gone. So after each loss every write is looked for.
// One that a replica still has must be there in the end, and so must what it deleted stay away. One that had
// reached its keyspace's quorum, and went down with dead nodes alone, must have been announced to the
// operator.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/judges/history.h"

namespace gyre::sim {

class Survivors {
 public:
  Survivors(World& world, Cluster& cluster, History& history)
      : world_(world), cluster_(cluster), history_(history) {}

  // `at_quorum`: as many replicas confirmed it as its keyspace asks for, and no fallback among them.
  void Acknowledged(EventId id, const KeyspaceSpec& keyspace, const WriteResult& result, bool at_quorum);
  // After a loss.
  void Look();
  // `told`: the keyspaces of which the operator was told that they may lose writes.
  void CheckTold(const std::set<uint32_t>& told);

 private:
  struct Write {
    uint32_t keyspace = 0;
    Token token;
    std::string row_key;
    std::vector<Dot> dots;  // of its attempts
    bool at_quorum = false;
  };
  bool Holds(SimNode& node, const std::string& key, const Write& write) const;
  void LookFor(EventId id, const Write& write);

  World& world_;
  Cluster& cluster_;
  History& history_;
  std::map<EventId, Write> writes_;
  std::map<uint32_t, EventId> must_be_told_;  // by keyspace, one of them
};

}  // namespace gyre::sim
