// Changes of a cluster's members, as AdminClient plans them, follows them and is told of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace gyre {
inline namespace sdk_v1 {

/// What is to change about members and replicas. A node is named by its id, or by the beginning of it that no
/// other node has.
struct ClusterChanges {
  /// A member that leaves, and who takes its place.
  struct Replace {
    std::string old = {};
    std::string by = {};  ///< takes over its tokens
    bool operator==(const Replace&) const = default;
  };
  /// A number for a node or keyspace.
  struct Number {
    std::string name = {};  ///< of a node, or of a keyspace
    uint32_t number = 0;
    bool operator==(const Number&) const = default;
  };
  /// A zone for a node.
  struct Zone {
    std::string node = {};
    std::string zone = {};
    bool operator==(const Zone&) const = default;
  };
  std::vector<std::string> add = {};  ///< announced nodes; zone and weight are what they say of themselves
  std::vector<std::string> remove = {};
  std::vector<Replace> replace = {};
  std::vector<Number> weight = {};
  std::vector<Zone> zone = {};
  std::vector<Number> tokens = {};
  std::vector<Number> keyspace_n = {};  ///< replicas of each key
  bool operator==(const ClusterChanges&) const = default;
};
/// What one node would fetch from another.
struct PlannedMove {
  std::string from = {};
  std::string to = {};
  uint64_t ranges = 0;
  uint64_t keys = 0;   ///< estimates
  uint64_t bytes = 0;  ///< of keys and records, as they travel
  bool operator==(const PlannedMove&) const = default;
};
/// The largest share of a node over the one that its weight asks for; 1 is even.
struct ShareBalance {
  double owned = 0;
  double replicated = 0;
  bool operator==(const ShareBalance&) const = default;
};
/// A change, and what it would move.
struct ClusterPlan {
  uint64_t base_epoch = 0;  ///< the layout it is for
  uint64_t base_digest = 0;
  uint64_t hash = 0;
  ClusterChanges changes = {};  ///< with whole ids
  std::vector<PlannedMove> moves = {};
  ShareBalance before = {};
  ShareBalance after = {};
  std::vector<std::string> warnings = {};
  std::vector<std::string> loss = {};  ///< what may be lost; if there is any it can only be applied by force
  /// Why the rebalance would stand still, and what would work. Apply refuses while there is any.
  std::vector<std::string> obstacles = {};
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
  uint64_t layout_epoch = 0;      ///< the newest that the node knows
  uint32_t active_layouts = 0;    ///< 2 while data moves
  bool going_back = false;        ///< the newest layout aborts the movement before
  bool finished = false;          ///< no data moves, and all members are voters: they may be changed again
  bool paused = false;            ///< this node
  uint64_t bytes_per_second = 0;  ///< that it fetches at most; 16 GiB: no bound is set
  std::vector<RangeMove> moves = {};
  std::string waits_for = {};  ///< as ClusterInfo::rebalance_waits_for
};
/// What is to change about how a node fetches.
struct MovesControl {
  std::optional<bool> paused = {};  ///< unset: unchanged
  std::optional<uint64_t> bytes_per_second = {};
};

/// What giving nodes up, or a take-over, would do or has done.
struct GiveUpResult {
  std::vector<std::string> given_up = {};  ///< whole ids
  std::vector<std::string> kept = {};      ///< of a take-over, whole ids
  /// Sentences: which acknowledged writes may be lost. Empty: none that reached its keyspace's quorum.
  std::vector<std::string> loss = {};
  std::vector<std::string> warnings = {};  ///< sentences: what else to know before deciding
  uint64_t layout_epoch = 0;               ///< once applied, of the layout that records it
  uint64_t cluster_id = 0;                 ///< once applied, the id that the cluster has from now on
};

}  // namespace sdk_v1
}  // namespace gyre
