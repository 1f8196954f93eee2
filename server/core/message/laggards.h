// Who was overtaken by a hedge lately: such a node is asked last for a while, where another would do as well.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <utility>

#include "ring/rendezvous.h"
#include "ring/token.h"
#include "server/core/base/time.h"

namespace gyre {

class Laggards {
 public:
  static constexpr Duration kFor = Seconds(1);

  void Add(NodeId node, Instant now) { until_[node] = now + kFor; }
  bool Has(NodeId node, Instant now) const {
    const auto found = until_.find(node);
    return found != until_.end() && now < found->second;
  }
  // Of replicas that would do equally well, a read asks the one with the lowest rank. All reads within a
  // moment choose the same one, so that they share a message and an answer.
  std::pair<bool, uint64_t> RankOf(NodeId node, Instant now) const {
    constexpr Duration kMoment = Millis(10);
    return {Has(node, now),
            PlaceInRound(node.value, static_cast<uint64_t>(now.time_since_epoch() / kMoment))};
  }

 private:
  absl::flat_hash_map<NodeId, Instant> until_;  // nodes that ever were late: members, and there are few
};

}  // namespace gyre
