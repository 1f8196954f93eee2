// Whether other nodes have taken the cluster over without this one.
//
// Writes that this node acknowledged would then never reach the cluster, so it stops serving. The proof is
// the take-over's layout, which is stored so that it also counts after a restart. Nothing is erased, because
// this node may hold the only copy of some writes.
//
// Suppose that A has taken over, but this node still hears A's heartbeats in the old cluster. Then the
// take-over has happened on a copy of A's disk, and its layout proves nothing. If A has really taken over,
// its heartbeats have ended, and it answers this node's later hellos with the layout again.
#pragma once

#include <absl/status/status.h>
#include <optional>
#include <string>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class LostSide {
 public:
  // With `serves_anyway`, the operator's override, the take-over is only recorded.
  LostSide(const Knowledge& known, bool serves_anyway) : known_(known), serves_anyway_(serves_anyway) {}
  // Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // Whether this node has heard, within the last second, a heartbeat of a node that `layout` has kept.
  bool IsOfCopy(Now now, const Layout& layout) const;
  // REQUIRES: `layout` succeeds the cluster of this node, and is not of a copy.
  void HeardOfTakeOver(const Layout& layout, MembershipOutbox& out);

  // It becomes false again once this side has declared the other's voters dead, or has taken over in turn.
  bool is_superseded() const;
  bool serves_anyway() const { return serves_anyway_; }
  bool must_stop() const { return !serves_anyway_ && is_superseded(); }
  // The error with which the node ends, or empty unless must_stop().
  std::string why_stopped() const;

 private:
  const Knowledge& known_;
  bool serves_anyway_;
  std::optional<Layout> proof_;
};

}  // namespace gyre
