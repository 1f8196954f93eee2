// Whom a node that has lost its store must ask, before it votes in linearizable keyspaces again.
//
// Only the replicas of a key count B's vote, so B's neighbours would be enough. But B's lost store may have
// voted by a later layout, which gave it other neighbours. That layout would have been accepted by a majority
// of the voters. So there was none, if enough voters say after B's start that they have accepted nothing.
#pragma once

#include <set>

#include "server/core/membership/base/knowledge.h"

namespace gyre {

class LayoutCheck {
 public:
  explicit LayoutCheck(const Knowledge& known) : known_(known) {}

  void Heard(NodeId from, const control::Hello& hello);
  void LayoutChanged() { witnesses_.clear(); }
  // At each round of gossip. Updates the verdict.
  void Round();
  Witnesses verdict() const { return verdict_; }

 private:
  const Knowledge& known_;
  std::set<NodeId> witnesses_;  // voters that have accepted no successor of the newest layout
  bool missed_none_ = false;    // no earlier life knew a layout beyond those that this one knows
  Witnesses verdict_ = Witnesses::kAllMembers;
};

}  // namespace gyre
