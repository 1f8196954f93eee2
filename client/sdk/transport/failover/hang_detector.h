// Tells a hung node from a slow one.
//
//   kResponsive ──silence──▶ kPinged ──no answer──▶ kOverdue ──another node answers──▶ kSuspected ──▶ kHung
//
// Any answer from the node leads back to kResponsive. A node that waits for its disk or for another region
// still answers the ping. If the network is slow, or this process was paused, the other nodes are late as
// well. And a node that is the only one never counts as hung, because its calls could go nowhere else.
#pragma once

#include <cstdint>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// It does no I/O and reads no clock. Not thread-safe.
class HangDetector {
 public:
  using Duration = TimePoint::duration;
  // Identifies one silence, so that late answers from an earlier one are ignored.
  using Episode = uint64_t;
  enum class Action : uint8_t { kNone, kPingNode, kPingOthers, kFailOver };

  // The node has answered, or gets a call while it owes no answer.
  void Restart(TimePoint now) { Enter(State::kResponsive, now); }
  void OtherNodeAnswered(TimePoint now, Episode episode);

  // When Advance has something to do, or TimePoint::max(). `patience` is how long the node may be silent
  // before the ping, and again after it.
  TimePoint due(Duration patience) const;
  Action Advance(TimePoint now, Duration patience);
  // Gives the ping that has just been sent more time, because it queues behind a large value.
  void AllowForTransfer(Duration transfer) { allowance_ = transfer; }

  bool is_hung() const { return state_ == State::kHung; }
  Episode episode() const { return episode_; }

 private:
  enum class State : uint8_t { kResponsive, kPinged, kOverdue, kSuspected, kHung };
  void Enter(State state, TimePoint now) {
    state_ = state;
    since_ = now;
  }

  State state_ = State::kResponsive;
  TimePoint since_;
  Duration allowance_{};
  Duration other_took_{};
  Episode episode_ = 0;
};

}  // namespace sdk_v1
}  // namespace gyre
