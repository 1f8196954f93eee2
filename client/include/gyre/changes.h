// Membership changes: the types with which AdminClient plans, applies and follows them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace gyre {
inline namespace sdk_v1 {

/// How many replicas of each key lie in one region.
struct CopiesInRegion {
  std::string region = {};
  uint32_t n = 0;  ///< at most 8, and at most 12 in all regions together
  bool operator==(const CopiesInRegion&) const = default;
};
/// What is to change about members and replicas. A node is named by its id, or by a unique prefix of the id.
struct ClusterChanges {
  /// A member that leaves, and the node that replaces it.
  struct Replace {
    std::string old = {};
    std::string by = {};  ///< the new node, which takes over the tokens of `old`
    bool operator==(const Replace&) const = default;
  };
  /// A number for a node or keyspace.
  struct Number {
    std::string name = {};  ///< the node or the keyspace
    uint32_t number = 0;
    bool operator==(const Number&) const = default;
  };
  /// A zone for a node.
  struct Zone {
    std::string node = {};
    std::string zone = {};
    bool operator==(const Zone&) const = default;
  };
  /// Other copies, another home or another kind of quorum for some keyspaces.
  struct Placement {
    std::string keyspaces = {};               ///< a name, or the beginning of names followed by `*`
    std::vector<CopiesInRegion> copies = {};  ///< other regions keep theirs; 0 removes a region's copies
    std::string home = {};                    ///< empty: unchanged
    std::optional<bool> local_quorums = {};   ///< unset: unchanged
    bool operator==(const Placement&) const = default;
  };
  /// Running nodes that are not members yet; each joins with its configured region, zone and weight.
  std::vector<std::string> add = {};
  std::vector<std::string> remove = {};
  std::vector<Replace> replace = {};
  std::vector<Number> weight = {};
  std::vector<Zone> zone = {};
  std::vector<Number> tokens = {};
  std::vector<Number> keyspace_n = {};  ///< replicas of each key
  /// A later one overrides an earlier one. With regions, a plan changes either members or placements.
  std::vector<Placement> placements = {};
  std::string name_region = {};  ///< the new name of the region `default`; it needs a plan of its own
  bool operator==(const ClusterChanges&) const = default;
};
/// What one node would fetch from another.
struct PlannedMove {
  std::string from = {};
  std::string to = {};
  uint64_t ranges = 0;
  uint64_t keys = 0;   ///< an estimate
  uint64_t bytes = 0;  ///< size of the keys and records, as sent between nodes
  bool operator==(const PlannedMove&) const = default;
};
/// Imbalance: the highest ratio of a member's share to the share that its weight calls for. 1 is even.
struct ShareBalance {
  double owned = 0;
  double replicated = 0;
  bool operator==(const ShareBalance&) const = default;
};
/// A change, and what it would move.
struct ClusterPlan {
  uint64_t base_epoch = 0;  ///< the epoch of the layout that the plan starts from
  uint64_t base_digest = 0;
  uint64_t hash = 0;
  ClusterChanges changes = {};  ///< the requested changes, with full node ids
  std::vector<PlannedMove> moves = {};
  ShareBalance before = {};
  ShareBalance after = {};
  std::vector<std::string> warnings = {};
  std::vector<std::string> loss = {};  ///< data that may be lost; unless this is empty, Apply needs `force`
  /// Why the rebalance would stand still, and what would work. Apply refuses while there is any.
  std::vector<std::string> obstacles = {};
  /// With several regions, a sentence for each: what its loss would stop after this change.
  std::vector<std::string> region_losses = {};
  /// Those of `warnings` that endanger data, such as a disk that is too small. Apply does not check them.
  std::vector<std::string> risks = {};
  std::vector<std::string> fewer_copies =
      {};  ///< those of `risks` that say that a keyspace has too few nodes
  bool operator==(const ClusterPlan&) const = default;
};

/// A range that one node fetches.
struct RangeMove {
  std::string from = {};
  std::string to = {};
  std::string keyspace = {};
  uint64_t begin = 0;  ///< tokens in (begin, end]; begin == end: the whole ring
  uint64_t end = 0;
  uint64_t keys_done = 0;
  uint64_t keys_total = 0;  ///< an estimate, until it is done
  uint64_t bytes_done = 0;
  std::optional<double> eta_seconds = {};  ///< at the recent rate; unset: not known
  std::string state = {};                  ///< "waiting", "running", "paused" or "done"
};
/// What one node fetches.
struct NodeMoves {
  std::string node = {};
  uint64_t layout_epoch = 0;      ///< the newest layout that the node knows
  uint32_t active_layouts = 0;    ///< 2 while data moves
  bool going_back = false;        ///< an aborted rebalance is being rolled back
  bool finished = false;          ///< no data moves and all members are voters, so the next change may start
  bool paused = false;            ///< this node's transfers are paused
  uint64_t bytes_per_second = 0;  ///< this node's rate limit for fetching; 16 GiB means no limit
  std::vector<RangeMove> moves = {};
  std::string waits_for = {};  ///< see ClusterInfo::rebalance_waits_for
};
/// What is to change about how a node fetches.
struct MovesControl {
  std::optional<bool> paused = {};  ///< unset: unchanged
  std::optional<uint64_t> bytes_per_second = {};
};

/// The effect, or expected effect, of declaring nodes dead (GiveUp) or of a take-over.
struct GiveUpResult {
  std::vector<std::string> given_up = {};  ///< full ids of the nodes that are declared dead
  std::vector<std::string> kept = {};      ///< full ids of the nodes that a take-over keeps
  /// Sentences: which acknowledged writes may be lost. Empty: none that reached its keyspace's quorum.
  std::vector<std::string> loss = {};
  std::vector<std::string> warnings = {};  ///< sentences: what else to know before deciding
  /// Once applied, the epoch of the layout that records the decision.
  uint64_t layout_epoch = 0;
  uint64_t cluster_id = 0;  ///< once applied, the id that the cluster has from now on
};

}  // namespace sdk_v1
}  // namespace gyre
