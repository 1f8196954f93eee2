// Plans: what an operator wants changed about the members, and exactly what that moves.
//
// A plan is a pure function of the base layout, the changes, and what the members say of their keys: whoever
// has these computes the same. Nothing is staged anywhere: applying sends the changes and the plan's hash,
// and the server computes again.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/ring.h"
#include "server/core/base/machine_label.h"
#include "server/core/layout/layouts.h"
#include "storage/format/row_totals.h"

namespace gyre {

inline std::string NodeName(NodeId node) { return "node " + ToString(node); }  // as sentences say it
// "node A" or "nodes A, B", and of many how many more there are. REQUIRES: not empty.
std::string NodeNames(const std::vector<NodeId>& nodes);

struct MemberChanges {
  struct Newcomer {
    NodeId node;
    std::string zone;  // as it says of itself
    uint32_t weight = 1;
    std::string region = {};  // its setting; empty: `default`
    bool operator==(const Newcomer&) const = default;
  };
  struct Replacement {
    NodeId old;
    Newcomer by;
    bool operator==(const Replacement&) const = default;
  };
  struct Placement {
    std::string keyspaces;                  // a name, or the beginning of names and '*'
    std::vector<RegionCopies> copies = {};  // Other regions keep theirs; 0 removes them.
    std::string home = {};                  // empty: unchanged
    std::optional<bool> local_quorums = {};
    bool operator==(const Placement&) const = default;
  };
  std::vector<Newcomer> add;
  std::vector<NodeId> remove;
  std::vector<Replacement> replace;  // the newcomer takes over tokens and weight, and keeps its own zone
  // Of those who are members afterwards, newcomers included.
  std::map<NodeId, uint32_t> weight;
  std::map<NodeId, std::string> zone;
  std::map<NodeId, uint32_t> tokens;
  std::map<std::string, int> keyspace_n;
  std::vector<NodeId> lost;                // sorted; of those that leave, who is given up (apply --force)
  std::vector<Placement> placements = {};  // A later one overrides an earlier one.
  std::string name_region = {};            // the new name of the region `default`
  bool operator==(const MemberChanges&) const = default;
  bool empty() const { return *this == MemberChanges{}; }
};

constexpr uint32_t kWeightMax = 1000;
constexpr size_t kZoneBytesMax = 64;

// Whether the members are the voters, so that members may be changed: after a movement, with the layout
// after. A member that is given up need not be a voter.
bool IsFinished(const Layout& layout);

// The successor of `base` with these changes. INVALID_ARGUMENT names the node or field that is wrong, and
// why; FAILED_PRECONDITION when the base is not one that may be changed so. A pure function.
absl::StatusOr<Layout> WithMembers(const Layout& base, const MemberChanges& changes);

// A hash over the base and everything that `next`, its successor, says: which arcs, and of whom. Not over who
// is given up, which is decided when a plan is applied, and not over estimates.
uint64_t PlanHash(const Layout& next);

// What is known of a node when a plan is made.
struct NodeStatistics {
  bool up = false;
  bool filling = false;                      // it has lost its store, and cannot answer reads
  bool dropping = false;                     // `rows` counts some that it is given no more
  std::map<uint32_t, RowTotals> rows;        // by keyspace, as it last said; estimates
  uint64_t hints = 0;                        // that it holds for others, as it last said
  std::vector<TokenTotals> partitions = {};  // its largest
  bool vote_lost = false;                    // it may not vote about the next layout
  bool closed = false;                       // its linearizable keys wait for an accepted loss
  std::string version = {};                  // of its software
  bool cut_off = false;                      // it is not up for this node, but its heartbeat advances
  std::vector<NodeId> cut_from = {};         // this and the next three as in NodeFactsValue
  bool abstains = false;
  bool rebuilds_next = false;
  std::vector<NodeId> awaited_rebuilds = {};
  MoveStep step = MoveStep::kNone;  // in the rebalance that is under way
  bool asks_for_consent = false;    // its rebuild waits for an operator (rebuild.h)
  bool stop_claimed = false;        // it is up, but may stop at any moment
  MachineLabel machine = {};
  // Of its disk.
  uint64_t store_bytes = 0;
  std::optional<uint64_t> free_bytes = {};
  uint64_t reserve_bytes = 0;
};
using ClusterStatistics = std::map<NodeId, NodeStatistics>;  // a node that is not in it is down
inline bool IsUp(const ClusterStatistics& statistics, NodeId node) {
  const auto found = statistics.find(node);
  return found != statistics.end() && found->second.up;
}
// Some member that this node can reach hears it.
inline bool IsAlive(const ClusterStatistics& statistics, NodeId node) {
  const auto found = statistics.find(node);
  return found != statistics.end() && (found->second.up || found->second.cut_off);
}

// The largest share that a member has of what all have, over its share by weight: 1 is even.
struct Balance {
  double owned = 0;
  double replicated = 0;  // with the replicas of the keyspace "default", else of the first one
  bool operator==(const Balance&) const = default;
};

struct Plan {
  // What `to` fetches from `from`.
  struct Move {
    NodeId from;
    NodeId to;
    uint64_t ranges = 0;  // maximal ones that change hands in one way, of all keyspaces
    RowTotals rows;       // estimates
    bool operator==(const Move&) const = default;
  };
  uint64_t base_epoch = 0;
  uint64_t base_digest = 0;
  uint64_t hash = 0;
  MemberChanges changes;
  Layout next;
  std::vector<Move> moves;  // ordered by from, to
  Balance before;
  Balance after;
  std::vector<std::string> warnings;  // sentences
  // Those of `warnings` that endanger data, so that an operator has to agree.
  std::vector<std::string> risks;
  std::vector<std::string> fewer_copies;  // those of `risks` that say that a keyspace has too few nodes
  void AddRisk(const std::string& sentence) {
    warnings.push_back(sentence);
    risks.push_back(sentence);
  }
  // Sentences: what may be lost, because a node leaves and too few of those who hold the same can be read.
  // Not empty: only to be applied by force.
  std::vector<std::string> loss;
  std::vector<NodeId> leaving_down;  // sorted; who leaves and cannot be asked: given up by force
  // Sentences: why the rebalance would stand still, and what would work. Not empty: not to be applied.
  std::vector<std::string> obstacles;
  std::vector<std::string> obstacles_by_force;  // those that stay when `leaving_down` are given up
  std::vector<std::string> region_losses =
      {};  // Sentences: what the loss of each region would stop afterwards.
};

// Errors as of WithMembers. A pure function.
absl::StatusOr<Plan> MakePlan(const View& base, const MemberChanges& changes,
                              const ClusterStatistics& statistics);

}  // namespace gyre
