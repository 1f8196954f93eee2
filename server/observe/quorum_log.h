// Logs when keys lose their quorum among the members that this node can reach, and when they regain it.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "server/core/layout/layouts.h"
#include "server/rpc/peer/peer_links.h"

namespace gyre {

// Not thread-safe.
class QuorumLog {
 public:
  // `links` must outlive this.
  QuorumLog(NodeId self, const PeerLinks& links) : self_(self), links_(links) {}

  // Call it about once a second. It walks the ring only if the layout or the reachable members have changed.
  // During a rebalance it judges the layout that serves reads.
  void Look(const Layouts& layouts);

 private:
  const NodeId self_;
  const PeerLinks& links_;
  std::shared_ptr<const View> seen_;  // by the last call
  // The next three are from the last walk.
  std::shared_ptr<const View> view_;
  std::vector<NodeId> unreachable_;
  size_t keyspaces_without_quorum_ = 0;
};

}  // namespace gyre
