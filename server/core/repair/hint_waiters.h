// Admin requests that wait until this node has delivered its current hints.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/core/replica/replica.h"

namespace gyre {

// New hints may arrive forever, so a request waits only until as many were delivered to each target as the
// node held at first, and until all members are up.
//
// Invariant: each request gets one reply, by its deadline. The reply is OK even then, so the caller must look
// at the remaining hints. Not thread-safe.
class HintWaiters {
 public:
  static constexpr size_t kWaitersMax = 64;

  // `replica` must outlive it.
  explicit HintWaiters(const Replica& replica) : replica_(replica) {}

  // Replies RESOURCE_EXHAUSTED if kWaitersMax requests are waiting.
  void Add(const Turn& turn, const AwaitHints& asked);
  // Replies to the requests whose wait is over. `counted` is HintInventory::complete.
  void Answer(const Turn& turn, bool counted);
  std::optional<Instant> next_deadline() const;

 private:
  using Goals = std::map<NodeId, uint64_t>;  // The value that Delivered must reach for each target.
  struct Waiter {
    AwaitHints asked;
    std::optional<Goals> goals;  // Unset until the hints are counted.
  };

  Goals CurrentGoals() const;
  bool HasReached(const Goals& goals) const;
  uint64_t Delivered(NodeId target) const;

  const Replica& replica_;
  std::vector<Waiter> waiters_;
};

}  // namespace gyre
