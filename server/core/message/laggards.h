// Who was overtaken by a hedge lately: such a node is asked last for a while, where another would do as well.
#pragma once

#include <absl/container/flat_hash_map.h>

#include "ring/token.h"
#include "server/core/base/time.h"

namespace gyre {

class Laggards {
 public:
  static constexpr Micros kFor = Seconds(1);

  void Add(NodeId node, Micros now) { until_[node] = now + kFor; }
  bool Has(NodeId node, Micros now) const {
    const auto found = until_.find(node);
    return found != until_.end() && now < found->second;
  }

 private:
  absl::flat_hash_map<NodeId, Micros> until_;  // nodes that ever were late: members, and there are few
};

}  // namespace gyre
