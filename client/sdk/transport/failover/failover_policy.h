// Decides when the client stops waiting for one node. docs/design/failover.md explains the rules.
//
// A call leaves its node in one of three ways:
//   - *Early*, if the node is hung (hang_detector.h). A call also leaves after a third of its time if it is
//     a trial (node_health.h), or if the node has answered no call for much longer than usual. That happens
//     once for each call, and unless it is a trial, within a budget.
//   - At the attempt's timeout, unless the node is merely busy (patience.h).
//   - At the call's deadline. That is the only way for a call that cannot be repeated (retry_safety.h).
#pragma once

#include <vector>

#include "client/sdk/transport/failover/client_statistics.h"
#include "client/sdk/transport/failover/hang_detector.h"
#include "client/sdk/transport/failover/outstanding.h"
#include "client/sdk/transport/failover/patience.h"
#include "client/sdk/transport/failover/slow_answers.h"

namespace gyre {
inline namespace sdk_v1 {

// How long an attempt of a call with `timeout` waits for a node that is not known to be hung.
std::chrono::milliseconds AttemptTimeoutOf(std::chrono::milliseconds timeout);

// It does no I/O and reads no clock. Peer reports events, calls Tick at next_tick(), and acts on the result.
// Not thread-safe.
class FailoverPolicy {
 public:
  using Duration = TimePoint::duration;

  // The references must outlive it. Every entry of `calls` must have a history.
  FailoverPolicy(PeerId node, Outstanding& calls, ClientStatistics& statistics)
      : calls_(calls),
        statistics_(statistics),
        slow_reads_(node, Access::kRead, statistics.usual_read, statistics.health),
        slow_writes_(node, Access::kWrite, statistics.usual_write, statistics.health) {}

  // A call has been added whose attempt ends at `deadline`.
  void Queued(TimePoint deadline) { expire_at_ = std::min(expire_at_, deadline); }
  // Marks the call as sent on `stream`, and sets its timeouts. A read ignores `conditions`.
  TimestampBounds Send(Outstanding::Entry& call, uint64_t stream, const WriteConditions& conditions,
                       TimePoint now);
  // For each reply of a batch, and then once for the batch.
  void Answered(const Outstanding::Entry& call, bool succeeded, TimePoint now);
  void BatchAnswered(TimePoint now);

  void PingAnswered(TimePoint now) { detector_.Restart(now); }
  void ProbeAnswered(TimePoint now, Duration took);
  void OtherNodeAnswered(TimePoint now, HangDetector::Episode episode) {
    detector_.OtherNodeAnswered(now, episode);
  }

  struct Decision {
    HangDetector::Action action = HangDetector::Action::kNone;
    HangDetector::Episode episode = 0;
    // These have been removed from the outstanding calls.
    std::vector<Outstanding::Entry> timed_out = {};
    std::vector<Outstanding::Entry> failed_over = {};
  };
  // `heard_at` is when the node last answered a call, or got one while it owed no answer.
  Decision Tick(TimePoint now, TimePoint heard_at);
  // TimePoint::max() if nothing is pending. Any event may change it.
  TimePoint next_tick() const;

 private:
  ObservedLatency& LatencyOf(const Outstanding::Entry& call) const;
  Duration PingPatience(const Outstanding::Entry& call, TimePoint now) const;
  Duration TimestampWindow(const Outstanding::Entry& call, TimePoint now) const;
  void SetTimeouts(Outstanding::Entry& call, TimePoint now) const;
  Duration FairWait(const Outstanding::Entry& call) const;
  TimePoint EarlyFailoverAt(const Outstanding::Entry& call, TimePoint heard_at) const;
  bool FailsOverEarly(Outstanding::Entry& call, TimePoint now, TimePoint heard_at);
  void NoteSuccess(const Outstanding::Entry& call, bool is_write, TimePoint now);
  void NoteFailure(const Outstanding::Entry& call, bool ran_out_of_time, TimePoint now);

  Outstanding& calls_;
  ClientStatistics& statistics_;
  HangDetector detector_;
  Patience patience_;
  SlowAnswers slow_reads_;
  SlowAnswers slow_writes_;
  TimePoint expire_at_ = TimePoint::max();  // No call leaves before.
  TimePoint read_succeeded_at_;
  TimePoint write_succeeded_at_;
  // The PingPatience of the last call that was sent, and the least since the last answer.
  Duration last_patience_{};
  Duration least_patience_{};
  struct Batch {
    int64_t answers = 0;
    Duration slowest_read{};
    Duration slowest_write{};
  } batch_;
};

}  // namespace sdk_v1
}  // namespace gyre
