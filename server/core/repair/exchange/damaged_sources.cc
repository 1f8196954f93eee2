// Which unreadable rows other sources make up for.
#include "server/core/repair/exchange/damaged_sources.h"

#include <algorithm>

namespace gyre {

bool DamagedSources::CanDoWithout(const RepairTask& task, std::vector<KeySpan> unread) {
  if (task.skips_unreadable) return true;
  if (task.sources == 0) return false;
  const RepairTask::Key key = task.key();
  Note(key, std::move(unread));
  if (unread_.Covered(key.range)) return true;
  const std::vector<NodeId> damaged = unread_.Damaged(key.range);
  if (damaged.size() >= task.sources) awaited_rebuilds_.insert(damaged.begin(), damaged.end());
  return false;
}

// A refill asks for rebuilds only when it has nothing else left to do.
void DamagedSources::FillPastDamage(const Replica& replica, const std::set<RepairTask::Key>& shared,
                                    std::set<RepairTask::Key>& filled) {
  std::set<NodeId> awaited;
  bool goes_on = false;
  for (const RepairTask::Key& key : shared) {
    if (filled.contains(key)) continue;
    if (!std::ranges::binary_search(unread_.Damaged(key.range), key.peer)) {
      // Two nodes that refill refuse each other's old rows, so they may differ until the damaged one has
      // rebuilt.
      const bool refills_too =
          !replica.cuts().forgotten.is_zero() && replica.watermarks().CutOfPeer(key.peer) == Timestamp();
      goes_on = goes_on || !refills_too;
    } else if (unread_.Covered(key.range)) {
      filled.insert(key);
    } else {
      awaited.insert(key.peer);
    }
  }
  if (!goes_on) awaited_rebuilds_ = std::move(awaited);
}

void DamagedSources::PeerLost(NodeId node) {
  unread_.Forget(node);
  awaited_rebuilds_.erase(node);
}

}  // namespace gyre
