// Ejects a node that answers all calls, but far more slowly than usual.
//
// An answer is *slow* if it takes over 50 ms, and over ten times the client's usual latency. A node is
// ejected (node_health.h) when most of its answers have been slow for a second.
//
// The cause may be the client's own link, or larger values. So the usual latency is then learned again, from
// the node that gets the calls next. If that one is just as slow, the first node passes its trial. If other
// nodes are slow at the same time and none is fast, the cluster is overloaded, and nobody is ejected.
#pragma once

#include <algorithm>

#include "client/sdk/transport/failover/client_statistics.h"

namespace gyre {
inline namespace sdk_v1 {

// Judges the answers of one node, for one Access. It reads no clock. Not thread-safe.
class SlowAnswers {
 public:
  static constexpr std::chrono::seconds kLasting{1};
  static constexpr int kScoreMin = 3;

  // The references must outlive it.
  SlowAnswers(PeerId node, Access access, UsualLatency& usual, NodeHealth& health)
      : node_(node), access_(access), usual_(usual), health_(health) {}

  // For each successful get, put or delete of a batch of replies, and then once for the batch. Only the
  // fastest counts, because the others may have waited for another region or a contended key.
  void Answered(TimePoint::duration latency) { fastest_ = std::min(fastest_, latency); }
  void BatchAnswered(TimePoint now);

 private:
  void NoteFast(TimePoint::duration latency, TimePoint now);
  void NoteSlow(TimePoint now);

  const PeerId node_;
  const Access access_;
  UsualLatency& usual_;
  NodeHealth& health_;
  TimePoint::duration fastest_ = TimePoint::duration::max();
  int score_ = 0;  // Slow batches minus fast ones, since `slow_since_`.
  TimePoint slow_since_;
  bool others_were_slow_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
