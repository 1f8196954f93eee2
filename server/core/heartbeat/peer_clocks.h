// What this node knows of the other members' clocks.
//
// Each member tells its clock every few seconds at least (HeartbeatSender). A message may be old when it is
// read: it waits in a socket while this node is paused. So it only proves that the sender's clock is *at
// least* what it says. To bound its age, it carries an echo of this node's steady clock, as NTP does.
//
// A value driven by its node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "server/core/base/agreed_clock.h"
#include "server/core/base/time.h"
#include "server/core/message/message.h"

namespace gyre {

class PeerClocks {
 public:
  // Sets the clocks of a message that leaves for `node` now.
  void Stamp(Now now, NodeId node, peer::ClockSample& state) const;
  // Adds the checked time, if there is one. A region that is cut off may hear no majority of clocks, so its
  // members borrow that time from each other after a restart.
  static void Lend(Now now, const AgreedClock& clock, peer::ClockSample& state);
  // Returns whether the sender is to be answered at once: its last message cannot have had an echo.
  bool Heard(Now now, NodeId node, const peer::ClockSample& state);
  // Its next life may have another clock.
  void Forget(NodeId node) { clocks_.erase(node); }

  // Tells `clock` what the clocks of `members` show. This node's own is one of them if `self` is.
  void Agree(Now now, NodeId self, std::span<const NodeId> members, AgreedClock& clock) const;

  // Whether a step of this node's clock is a correction: the members did not agree with the time before it,
  // and most of those that were heard agree with the time after it.
  bool ConfirmStep(Now now, int64_t step_ms, std::span<const NodeId> members, const AgreedClock& clock) const;

  // How many milliseconds this node's clock is ahead of the median of its own and the members' that are known
  // (of two, of the slower one); negative: behind. 0 while no other clock is known.
  int64_t OffsetMs(Now now, std::span<const NodeId> members) const;

  // The lower median of the last round trips to `peers`, rounded up to milliseconds. Zero if none is known.
  Duration MedianRoundTrip(Now now, std::span<const NodeId> peers) const;

 private:
  static constexpr Duration kForgottenAfter = Seconds(10);
  static constexpr int64_t kRoundTripMaxMs = 1000;  // of a message that OffsetMs goes by
  static constexpr int64_t kUnbounded = INT64_MAX / 4;

  struct Clock {
    AgreedClock::Offsets offsets;
    Instant heard_at;
    Instant its_steady;                             // The sender's steady clock in that message.
    std::optional<AgreedClock::Offsets> lent = {};  // Its checked time, widened by the age of that message.
  };
  // The narrowest lent time that fits this node's clock, and the `median` as far as that is known.
  std::optional<AgreedClock::Offsets> Borrow(Now now, std::span<const NodeId> members,
                                             AgreedClock::Offsets median, int64_t drift_ms) const;
  const Clock* Find(Now now, NodeId node) const;

  std::map<NodeId, Clock> clocks_;
};

}  // namespace gyre
