// Which cluster a client follows, and which nodes that cluster has given up.
//
// Suppose that A takes over from A, B and C, and that B and C live after all. They go on with the old cluster
// id, and their layouts may get higher epochs than A's. So the epoch alone cannot say which topology is
// newer.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "proto/kv.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// NOT thread-safe.
class Lineage {
 public:
  // Who told a topology.
  struct Origin {
    uint64_t cluster = 0;  // 0: not known
    std::vector<uint64_t> former;
    std::string node;
    std::string region = {};
  };
  static Origin OriginOf(const v1::Topology& topology);

  // Whether that node must get no calls, and its topology no belief: it was given up, or it is of the side
  // that a take-over left behind.
  bool Disowns(const Origin& origin) const;
  // Whether it has taken over from the cluster that is followed. Its topology then counts, whatever the
  // epoch.
  bool IsSucceededBy(const Origin& origin) const;
  // Whether it belongs to a cluster that has nothing to do with the one that is followed.
  bool IsStranger(const Origin& origin) const;
  uint64_t first_cluster_id() const { return former_.empty() ? cluster_ : former_.front(); }
  // From now on this is the cluster.
  void Follow(const v1::Topology& topology);

 private:
  uint64_t cluster_ = 0;
  std::vector<uint64_t> former_;
  std::deque<std::string> given_up_;  // the latest; a topology names them only until they are replaced
};

}  // namespace sdk_v1
}  // namespace gyre
