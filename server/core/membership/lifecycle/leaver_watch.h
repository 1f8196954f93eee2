// Which other nodes the stable cut waits for, because they may hold what no member has.
//
// These are the nodes that have left (leavers.h), and the newcomers of an aborted rebalance. The verdicts are
// Layouts::leaving and Layouts::turned_back.
#pragma once

#include <absl/status/status.h>
#include <vector>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/leavers.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class LeaverWatch {
 public:
  explicit LeaverWatch(Knowledge& known) : known_(known) {}
  // After the layouts were loaded. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // After a change of the active layouts.
  void LayoutsChanged(Now now);
  // REQUIRES: the cluster has formed.
  void Heard(Now now, const control::Hello& hello);
  // At each round of gossip.
  void Round(Now now, MembershipOutbox& out);

  // Some of those that have handed over all, others each time.
  std::vector<NodeId> NextToTell() { return leavers_.NextToTell(); }

 private:
  void Forget(Now now);
  void NoteTurnedBack(Now now);

  Knowledge& known_;
  Leavers leavers_;
};

}  // namespace gyre
