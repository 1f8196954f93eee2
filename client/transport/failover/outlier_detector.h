// Remembers the nodes that answer pings, but fail calls which other nodes can serve.
//
// Node A has a full disk, or has lost its peers. Its connection is healthy, so the client would keep sending
// it every put. Instead:
//
//   1. A call that has failed at A reports that (call_faults.h), and A is *ejected*. Calls then go to other
//      nodes first. Reads and writes are judged separately, because a full node still serves reads.
//   2. After a second, one call that is safe to repeat goes to A as a *trial*. It keeps most of its timeout
//      for another node (failover_policy.h), so the call can still succeed if the trial fails.
//   3. If the trial succeeds and is not slow, A is *readmitted*. Otherwise the next one follows after twice
//   the interval.
//
// Source: Envoy's outlier detection. Envoy waits for several errors, which would take too long at one call a
// second. Here one is enough, because a wrong ejection only changes the order of the nodes for a second.
#pragma once

#include <absl/synchronization/mutex.h>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <utility>

#include "client/transport/failover/retry_safety.h"

namespace gyre {
inline namespace sdk_v1 {

enum class Access : uint8_t { kRead, kWrite };
inline Access AccessOf(const Request& request) {
  return IsWriteRequest(request) ? Access::kWrite : Access::kRead;
}

// Whether `request` can be repeated elsewhere, and its success would show that a node has recovered.
bool SuitsTrial(const Request& request, const WriteConditions& conditions);

// It reads no clock. Thread-safe, and calls nothing while it holds its lock.
class OutlierDetector {
 public:
  static constexpr std::chrono::seconds kIntervalFirst{1};
  static constexpr std::chrono::seconds kIntervalMax{8};
  // A node keeps its interval for this long after its readmission, so one that fails on and off gets fewer
  // trials. An ejection also ends if no call has made the trial that has been due for this long.
  static constexpr std::chrono::seconds kMemory{60};

  enum class Evidence : uint8_t {
    kServedElsewhere,  // Another node has served the same call.
    kFailedAlone,      // No other node was asked, so the whole cluster may be at fault.
  };

  // kFailedAlone ejects at most a third of the members, but one of two. Beyond that, it takes the place of
  // the oldest such ejection, if that has lasted for kIntervalFirst.
  void SetMembers(size_t members);
  void Eject(PeerId node, Access access, Evidence evidence, TimePoint now);
  void Readmit(PeerId node, Access access, TimePoint now);

  // Takes no lock. While it is false, so are the three functions below.
  bool any_ejected() const { return any_ejected_.load(std::memory_order_relaxed); }
  bool IsEjected(PeerId node, Access access, TimePoint now);
  // Returns whether a trial is due. The caller must then send its call to that node.
  bool BeginTrial(PeerId node, Access access, TimePoint now);
  // Returns true once after each BeginTrial: for the call that is being sent.
  bool TakeTrial(PeerId node, Access access);

 private:
  //   kEjected ◀──▶ kTrialBegun; either leads to kReadmitted, and that to kEjected.
  enum class State : uint8_t { kEjected, kTrialBegun, kReadmitted };
  struct Outlier {
    State state = State::kEjected;
    Evidence evidence = Evidence::kServedElsewhere;
    TimePoint::duration interval = kIntervalFirst;
    TimePoint time;  // When the next trial is due, or when it was readmitted.
    TimePoint ejected_at;

    bool is_ejected() const { return state != State::kReadmitted; }
  };

  Outlier* FindEjected(PeerId node, Access access) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool MakeRoomForUnproven(Access access, TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetOld(TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<bool> any_ejected_ = false;
  absl::Mutex mutex_;
  size_t members_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::pair<PeerId, Access>, Outlier> outliers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace sdk_v1
}  // namespace gyre
