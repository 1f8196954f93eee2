// Makes the calls that TurnRules asks for. Internal to the SDK.
#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "client/sdk/lock/companions.h"
#include "client/sdk/lock/queue.h"
#include "client/sdk/lock/turn_rules.h"

namespace gyre {
inline namespace sdk_v1 {

// One waiter for a lock. It blocks only for its calls, and its driver does the sleeping and watching. So a
// test can run a crowd on one thread. Not thread-safe.
class LockWaiter {
 public:
  struct Settings {
    std::string keyspace = {};
    std::string key = {};
    std::string name = {};
    std::stop_token stop = {};  // ends its reads, except those of Leave
    std::function<TimePoint()> now = {};
    std::function<uint64_t()> random = {};
    const void* connection = nullptr;  // as for LockCompanions
  };

  LockWaiter(Client client, Settings settings);

  // Reads what the next decision needs.
  absl::StatusOr<LockSight> Look();
  // Reads only the lock, for a try that ignores the queue.
  absl::StatusOr<LockSight> LookAtLock();
  // Joins the queue, or skips dead waiters, if that is due. True: try to take the lock now.
  bool Act(const LockSight& sight);
  // Another has taken the lock since `sight`. A newcomer joins at once, so that it keeps its rank.
  void LostRace(const LockSight& sight);
  // Leaves the queue. `has_taken`: it holds the lock. A second call does nothing.
  void Leave(bool has_taken);

  // The key to watch; empty: none.
  std::string WatchedKey() const;
  // Takes a state of that key from the watch. True: look now.
  bool Changed(GetResult state);
  // The watch has begun, or begun again, so it may have missed a change.
  void WatchBegan() { rules_.Woken(); }
  // When to look again. From now on its companions count on it to do so.
  TimePoint NextLook(bool watched);

 private:
  Client client_;
  const Settings settings_;
  LockQueue queue_;
  LockCompanions companions_;
  TurnRules rules_;
  std::optional<GetResult> reported_;  // the lock's state from the watch, which saves the next look a read
};

}  // namespace sdk_v1
}  // namespace gyre
