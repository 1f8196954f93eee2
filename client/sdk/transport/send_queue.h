// What waits to be sent to one node, and in which order it goes. Internal to the SDK.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "client/sdk/transport/failover/outstanding.h"
#include "client/sdk/transport/send_window.h"

namespace gyre {
inline namespace sdk_v1 {

// Large requests wait here until the node has answered most of those that it has: there they cost nothing, at
// a busy node they cost memory, and a disk that writes what nobody waits for any more. Small ones do not wait
// behind them, and are limited only by the SendWindow. Not thread-safe; no clock.
class SendQueue {
 public:
  // With so much that a node has not answered it gets small requests only. It writes such a window to disk in
  // well under a second.
  static constexpr size_t kWindowBytes = 8 << 20;
  static constexpr size_t kSmallBytes = 4 << 10;
  // A batch ends before the request that would exceed these, far below the 4 MiB at which gRPC servers kill a
  // stream.
  static constexpr size_t kBatchBytesMax = 256 << 10;
  static constexpr size_t kBatchRequestsMax = 512;
  // The overload is over once no call has timed out for this long, whether it was sent or not.
  static constexpr std::chrono::seconds kLimitLasts{10};

  // The calls are in `outstanding`, which outlives this and may lose them at any time.
  explicit SendQueue(Outstanding& outstanding) : outstanding_(outstanding) {}

  void Add(Outstanding::Id id);
  void Clear();
  // What is queued may have expired since.
  bool empty() const { return small_.empty() && large_.empty(); }

  // Whether something may be sent now.
  bool Ready();
  // Ids of calls that are outstanding, for one batch. REQUIRES: Ready().
  std::vector<Outstanding::Id> Take(TimePoint now);
  // Takes out the large requests that have waited for half of their time. Sent now, they would be answered
  // too late, and their outcome be unknown.
  std::vector<Outstanding::Entry> Shed(TimePoint now);

  // These calls have just been taken out of `outstanding`.
  void NoteAnswered(const Outstanding::Entry& call) { window_.NoteAnswered(call.sequence); }
  void NoteTimedOut(const std::vector<Outstanding::Entry>& calls, TimePoint now);

 private:
  using Queue = std::deque<Outstanding::Id>;
  bool HasNext(Queue& queue);
  size_t Room() const { return window_.Room(outstanding_.sent_calls()); }
  bool LargeMayGo() { return HasNext(large_) && outstanding_.sent_bytes() < kWindowBytes; }

  Outstanding& outstanding_;
  SendWindow window_;
  TimePoint limited_until_{};
  Queue small_;
  Queue large_;
  bool large_was_last_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
