// Sends a watcher's long poll to its node, or through another node while that one is out of reach.
#pragma once

#include <absl/synchronization/mutex.h>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "client/sdk/transport/peer.h"

namespace gyre {
inline namespace sdk_v1 {

// All watches of a client share one, so only the first waits to find a node unreachable. Thread-safe.
class PollRouter : public std::enable_shared_from_this<PollRouter> {
 public:
  using Done = std::function<void(absl::StatusOr<ChangesReply>)>;
  struct Paths {
    std::shared_ptr<Peer> direct;               // nullptr if the node's address is not known.
    std::vector<std::shared_ptr<Peer>> relays;  // At least one, the most promising first.
    bool is_distant = false;                    // The node is in another region, and has no direct path.
  };

  // As Connection::AskChanges. After a failure it may take three seconds more than the request's timeout.
  void Ask(const ChangesRequest& request, const Paths& paths, const Done& done);
  // Whether another node may do better.
  static bool IsUnreached(const absl::Status& status);

 private:
  struct Detour {
    absl::Status why = absl::UnavailableError("the address of a replica is not known yet");
    size_t failures = 0;  // Each one moves on to the next relay.
    TimePoint probe_at;
  };

  void AskDirectly(const ChangesRequest& request, const Paths& paths, const Done& done);
  void AskThroughRelay(const ChangesRequest& request, const Paths& paths, const Done& done);
  Detour& DetourOf(uint64_t node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  std::map<uint64_t, Detour> detours_ ABSL_GUARDED_BY(mutex_);  // By the node that was not reached.
};

}  // namespace sdk_v1
}  // namespace gyre
