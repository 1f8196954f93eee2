// The time of day that this node goes by.
//
// Timestamps, expiry and the stable cut depend on the time, but a machine's clock may jump, or be minutes
// wrong after a boot. So a reading of that clock passes two stages:
//
//   1. The StepFilter hides a jump until it has lasted, or until the other members' clocks confirm it.
//   2. The AgreedClock replaces the result by the median of the members' clocks, if the two differ by more
//      than the allowed drift. PeerClocks computes that median from the samples in heartbeats.
#pragma once

#include <cstdlib>
#include <utility>

#include "server/core/base/agreed_clock.h"
#include "server/core/base/step_filter.h"
#include "server/core/heartbeat/peer_clocks.h"
#include "server/core/message/turn.h"

namespace gyre {

// Methods that take a Turn require a layout. Not thread-safe.
class ClusterClock {
 public:
  // `drift_ms` is how far apart correct clocks may be.
  explicit ClusterClock(uint64_t drift_ms) : agreed_{.drift_ms = drift_ms} {}

  // Takes a reading of the machine's clocks, and returns it after stage 1.
  Now OnReading(Now reading) {
    filter_.Observe(reading);
    return filter_.Filtered(reading);
  }
  // Returns true if the sender needs a heartbeat at once, to bound the age of its next sample.
  bool OnSample(Now now, NodeId from, const peer::ClockSample& sample) {
    return peers_.Heard(now, from, sample);
  }
  void OnPeerLost(NodeId node) { peers_.Forget(node); }

  // Recomputes the median from the samples. The cost is linear in the number of members.
  void Agree(const Turn& turn);
  // Recomputes offset_ms, and then the median.
  void Check(const Turn& turn);

  // The sample for a heartbeat to `node`. `newest` is the highest timestamp that this node knows of.
  peer::ClockSample SampleFor(const Turn& turn, NodeId node, Timestamp newest) const;

  // As PeerClocks::MedianRoundTrip, to the members of this node's region.
  Duration RoundTripInRegion(const Turn& turn) const;

  // The time in milliseconds since 1970, after both stages.
  uint64_t TimeMs(Now reading) const { return agreed_.StartOfTtlMs(filter_.Filtered(reading)); }
  // How far the machine's clock was ahead of the median at the last Check. Negative if it was behind.
  int64_t offset_ms() const { return offset_ms_; }
  bool is_off() const { return std::cmp_greater(std::abs(offset_ms_), agreed_.drift_ms); }
  const StepFilter& filter() const { return filter_; }
  const AgreedClock& agreed() const { return agreed_; }

 private:
  StepFilter filter_;
  AgreedClock agreed_;
  PeerClocks peers_;
  int64_t offset_ms_ = 0;
};

}  // namespace gyre
