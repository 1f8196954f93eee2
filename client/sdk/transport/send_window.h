// How many calls one node may have ahead of it. Internal to the SDK.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace gyre {
inline namespace sdk_v1 {

// A node starts a call's timeout only when it reads the call. If the backlog of its stream is longer than the
// timeout, it works on calls that nobody waits for, and none succeeds. So once sent calls time out, the
// window limits that backlog, and the excess expires in the client. Until then there is no limit, because a
// distant node needs many calls in flight.
//
// The stream is read in order, so an answer removes all earlier calls from the backlog. Calls that wait for
// a disk or a peer therefore do not hold up others. Not thread-safe; no clock.
class SendWindow {
 public:
  static constexpr size_t kCallsMin = 256;
  // A timeout shrinks the window by one call, and this many answers grow it by one.
  static constexpr uint64_t kAnswersPerCall = 16;

  // How many more calls may be sent. `waiting` counts those that were sent and have not ended.
  size_t Room(size_t waiting) const {
    const size_t backlog = std::min<size_t>(waiting, sent_ - newest_answered_);
    return calls_ - std::min(calls_, backlog);
  }

  // Returns the call's sequence number.
  uint64_t NoteSent() { return ++sent_; }

  void NoteAnswered(uint64_t sequence) {
    newest_answered_ = std::max(newest_answered_, sequence);
    if (++answers_ % kAnswersPerCall == 0) ++calls_;
  }

  // `waiting` is as for Room, and includes this call.
  void NoteTimedOut(size_t waiting) {
    if (waiting > kCallsMin) calls_ = std::max(kCallsMin, std::min(calls_, waiting) - 1);
  }

  void LiftLimit() { calls_ = kUnlimited; }

 private:
  static constexpr size_t kUnlimited = SIZE_MAX / 2;

  size_t calls_ = kUnlimited;
  uint64_t sent_ = 0;
  uint64_t newest_answered_ = 0;
  uint64_t answers_ = 0;
};

}  // namespace sdk_v1
}  // namespace gyre
