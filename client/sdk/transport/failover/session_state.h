// The state machine of a client's session with one node: when it is probed, used, suspended and given up.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <optional>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// Calls are written to a stream only after the node has answered a *probe*, which asks for its topology. A
// call that is still queued has certainly had no effect, so it can go to another node, whatever its kind.
//
// If the node is hung, or has answered nothing during a call's whole timeout, the stream is *suspended*. The
// calls that are already on it keep their own timeouts, and new calls wait for another probe.
//
// Invariants: there is at most one probe and one stream. It does no I/O and reads no clock; Peer acts on its
// results. Not thread-safe.
class SessionState {
 public:
  using Duration = TimePoint::duration;
  // A stream is cancelled if its calls keep timing out for this long without any reply.
  static constexpr std::chrono::seconds kUnansweredMax{10};

  explicit SessionState(Duration connect_timeout) : connect_timeout_(connect_timeout) {}

  // Whether calls may be written to the stream.
  bool is_open() const { return stream_ == Stream::kOpen && !closed_; }
  bool is_probing() const { return probing_since_.has_value(); }
  bool is_closed() const { return closed_; }
  // Final: no probe or stream begins afterwards.
  void Close() { closed_ = true; }
  // The error of the last probe, while it is too early for the next one. Otherwise OK.
  absl::Status CheckBackoff(TimePoint now) const;

  // To be called while calls are queued. Returns whether the caller must send a probe.
  bool BeginProbe(TimePoint now);
  // Returns whether the caller must start a stream, and then call StreamStarted. A suspended one resumes.
  bool ProbeSucceeded();
  // Returns how many probes have failed in a row. `random` spreads the retries of different clients.
  int ProbeFailed(TimePoint now, const absl::Status& failure, uint64_t random);

  void StreamStarted();
  void StreamAnswered() { unanswered_since_.reset(); }
  void StreamBroken();
  void Suspend() {
    if (stream_ == Stream::kOpen) stream_ = Stream::kSuspended;
  }
  // A call has timed out, and the stream has been silent since it was sent. `keep_stream` asks to suspend the
  // stream for the sake of its other calls. Returns whether the caller must cancel it instead.
  bool CallUnanswered(TimePoint now, bool keep_stream);

  // For a queued call with `time_allowed` left: when it should move to a node that has an open session, and
  // when the client should connect to further nodes if none has. Both are TimePoint::max() unless a probe is
  // pending.
  TimePoint MoveAt(Duration time_allowed) const;
  TimePoint ConnectOthersAt(Duration time_allowed) const;

 private:
  enum class Stream : uint8_t { kNone, kStarting, kOpen, kSuspended, kCancelled };

  const Duration connect_timeout_;
  bool closed_ = false;
  Stream stream_ = Stream::kNone;
  std::optional<TimePoint> unanswered_since_;  // The first timeout since the stream's last reply.
  std::optional<TimePoint> probing_since_;
  // These describe the probes since the last one that succeeded.
  int failures_ = 0;
  bool timed_out_ = false;
  absl::Status last_failure_;
  TimePoint backoff_until_;
};

}  // namespace sdk_v1
}  // namespace gyre
