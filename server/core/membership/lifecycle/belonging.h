// Whether this node still belongs to the cluster after a start.
//
// It may have been removed or replaced while it was away. Until it heard of that it would take writes that
// nobody looks for, and answer from old data. So it answers no clients before another member has said that it
// knows no later layout: one that has been running for some time, for whoever has just started may be as far
// behind as this node; or, so that a whole cluster starts quickly, a majority of the voters, this node among
// them: no node has left for good before all who stay know of it. Where nobody can be asked for some seconds
// the node goes on by itself.
#pragma once

#include <optional>
#include <set>

#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"
#include "server/core/membership/lifecycle/lost_side.h"
#include "server/core/membership/lifecycle/twin.h"

namespace gyre {

// Its verdict is Layouts::confirmed.
class Belonging {
 public:
  Belonging(Knowledge& known, const LostSide& lost_side) : known_(known), lost_side_(lost_side) {}

  // After the stored layouts were loaded.
  void Doubt();
  // Before the address book takes the message. It may tell of another process of this node (twin.h).
  void HeardOfItself(Now now, const control::Hello& hello, MembershipOutbox& out);
  void HeardWhatItKnows(Now now, NodeId from, const control::Hello& hello);
  void LayoutChanged() { agreeing_.clear(); }
  void Tick(Now now, MembershipOutbox& out);

  // Whether this node's hellos should ask for an answer.
  bool Asks(Now now) const;

 private:
  Knowledge& known_;
  const LostSide& lost_side_;
  std::optional<Micros> confirm_at_;  // when this node answers clients though nobody said that it belongs
  std::set<NodeId> agreeing_;         // who knows no later layout, in this life
  Twin twin_;
};

}  // namespace gyre
