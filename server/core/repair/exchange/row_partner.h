// The peer whose rows are arriving at this node.
//
// If C compared rows with A and with B at once, both would send it the same records. So C compares rows with
// one peer at a time, whichever side has begun. The other peer looks again later.
#pragma once

#include <string>
#include <utility>

#include "server/core/message/turn.h"

namespace gyre {

class RowPartner {
 public:
  // Rows were just compared with `node`, so its records may be on their way.
  void Set(const Turn& turn, NodeId node) {
    if (std::exchange(partner_, node) != node) awaited_.clear();
    until_ = turn.now.steady + kRowsArrive;
  }
  // On a slow link they take longer. So it stays the partner until the last row that it was asked for is
  // here.
  void Await(const Turn& turn, const std::string& row_key) {
    awaited_ = row_key;
    asked_at_ = turn.now.steady;
  }
  void Arrived(const Turn& turn, NodeId from, const std::string& row_key) {
    if (from != partner_ || row_key != awaited_) return;
    awaited_.clear();
    Set(turn, from);
  }

  bool Excludes(const Turn& turn, NodeId node) {
    if (partner_ == node) return false;
    if (turn.now.steady < until_) return true;
    if (!awaited_.empty() && turn.IsLost(partner_, asked_at_)) awaited_.clear();
    return !awaited_.empty();
  }

 private:
  static constexpr Duration kRowsArrive = Millis(500);

  NodeId partner_;
  Instant until_;
  std::string awaited_;  // a row key
  Instant asked_at_;
};

}  // namespace gyre
