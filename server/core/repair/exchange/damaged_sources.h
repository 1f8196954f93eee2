// Decides whether a refill, a rebalance or a vote can do without rows that a source cannot read, or must wait
// until that source has rebuilt its store. unread_spans.h has the rule. Not thread-safe.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "server/core/repair/exchange/task.h"
#include "server/core/replica/replica.h"

namespace gyre {

class DamagedSources {
 public:
  // This node has all rows of that peer and range, except those in `unread`.
  void Note(const RepairTask::Key& key, std::vector<KeySpan> unread) {
    unread_.Note(key.range, key.peer, std::move(unread));
  }
  // A repair on demand has fetched all rows of its peer except those in `unread`. Whether that is enough.
  bool CanDoWithout(const RepairTask& task, std::vector<KeySpan> unread);
  // After a round of a refill: adds to `filled` those of `shared` whose unreadable rows came from other
  // peers.
  void FillPastDamage(const Replica& replica, const std::set<RepairTask::Key>& shared,
                      std::set<RepairTask::Key>& filled);
  void RefillEnded() { unread_ = {}; }
  void PeerLost(NodeId node);

  void AwaitRebuild(NodeId node) { awaited_rebuilds_.insert(node); }
  const std::set<NodeId>& awaited_rebuilds() const { return awaited_rebuilds_; }

 private:
  UnreadSpans unread_;
  std::set<NodeId> awaited_rebuilds_;
};

}  // namespace gyre
