// An operator who does not read the advice, and gives any command that Gyre accepts.
#pragma once

#include <vector>

#include "tests/sim/cluster.h"

namespace gyre::sim {

// Each command is given at a random member, and runs the world until it is answered. One that Gyre refuses
// does nothing.
class AnyCommand {
 public:
  AnyCommand(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

  enum class Change : uint8_t {
    kAdd,
    kReplaceOne,
    kReplaceRunning,
    kRemove,
    kWeight,
    kZone,
    kReplicas,
    kRemoveGivenUp
  };
  void Rebalance(Change change);
  void RebalanceAnyhow();
  // Gives each keyspace a replica on every member, as far as N can go.
  void RaiseN();
  // Removes all other members. False if that was refused.
  bool ShrinkTo(const std::vector<SimNode*>& stayers);
  void Abort();
  // Of nodes that are down, whether they would return or not.
  void GiveUp();
  // Also while a majority lives. Only when the others are dead, as the command demands.
  void TakeOver();
  void CreateOrDropKeyspace();
  // With any N and rule. Its name, unless it was refused.
  std::optional<std::string> CreateKeyspace();
  void SetKeyspace();
  void DropKeyspace(const std::string& name);
  void PauseMoves(bool paused);
  void LimitMoves(uint64_t bytes_per_second);
  bool paused() const { return paused_; }

 private:
  MemberChanges Draw(Change change, const Layout& layout);
  MemberChanges::Newcomer Newcomer(std::vector<NodeId>& spare, const std::string& region);
  bool Apply(SimNode& at, const View& base, MemberChanges changes);
  bool ApplyAnywhere(const MemberChanges& changes);
  bool ChangeKeyspace(LayoutChange::What what, const char* name);
  bool Run(SimNode& at, LayoutChange::What what, const char* name);

  World& world_;
  Cluster& cluster_;
  int created_ = 0;
  bool paused_ = false;
};

}  // namespace gyre::sim
