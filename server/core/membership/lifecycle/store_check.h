// Whether this node's store and settings agree with what the layout says of the node.
//
// A rebalance ends only when every member has fetched what it gains. Suppose that D fetched a range, and is
// then started from a copy of its disk that was made before. D hears that the rebalance is over, and would
// answer reads of that range with nothing. The stable cut does not show this, because it rests during a
// rebalance. So a node that is told to read a range which its store never fetched takes the store for an
// older copy, and refills.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class StoreCheck {
 public:
  // `filling`: the store was lost, and the lane has yet to fill it. `restarted`: it was used before, and the
  // lane has yet to check it.
  StoreCheck(const Knowledge& known, bool filling, bool restarted)
      : known_(known), filling_(filling), unchecked_(restarted) {}

  // After each step.
  void Check();
  // Once in a life. Zone and weight decide which rows a member holds, so only a plan can change them.
  void WarnOfIgnoredSettings(MembershipOutbox& out);

  // The store may be an older copy, which has forgotten votes.
  bool unchecked() const { return unchecked_; }
  // Not empty: the store is an older copy, and this is how that showed.
  const std::string& older_copy() const { return older_copy_; }

 private:
  const Knowledge& known_;
  std::vector<std::shared_ptr<const View>> held_;  // one or two layouts by which the store has all its rows
  uint64_t checked_stamp_ = 0;                     // of the layouts that held_ was last compared with
  bool filling_;
  bool unchecked_;
  std::string older_copy_;
  bool settings_compared_ = false;
};

}  // namespace gyre
