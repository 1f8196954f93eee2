// The peer whose rows are arriving at this node.
//
// If C compared rows with A and with B at once, both would send it the same records. So C compares rows with
// one peer at a time, whichever side has begun. The other peer looks again later.
#pragma once

#include "server/core/message/turn.h"

namespace gyre {

class RowPartner {
 public:
  // Rows were just compared with `node`, so its records may be on their way.
  void Set(const Turn& turn, NodeId node) {
    partner_ = node;
    until_ = turn.now.steady + kRowsArrive;
  }
  bool Excludes(const Turn& turn, NodeId node) const { return partner_ != node && turn.now.steady < until_; }

 private:
  static constexpr Micros kRowsArrive = Millis(500);

  NodeId partner_;
  Micros until_;
};

}  // namespace gyre
