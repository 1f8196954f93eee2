// Tells load balancers that a member has lost all its peers, and so fails every call that needs a quorum.
#pragma once

#include <absl/status/status.h>
#include <cstddef>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

// Not thread-safe.
class IsolationWatch {
 public:
  // Links that break together are usually back sooner.
  static constexpr Duration kPatience = Seconds(5);
  // With two members, the failure of one would take both out of service.
  static constexpr size_t kMembersMin = 3;

  // To be called about twice a second. `members` includes this node. Returns UNAVAILABLE if the node has
  // reached no other member for kPatience, or none since its start.
  absl::Status Look(Instant now, size_t members, bool reaches_a_member) {
    if (reaches_a_member || members < kMembersMin) connected_at_ = now;
    if (connected_at_ && now - *connected_at_ < kPatience) return absl::OkStatus();
    return absl::UnavailableError(
        "this node reaches no other member. Check its network, and whether the other members are running");
  }

 private:
  std::optional<Instant> connected_at_;
};

}  // namespace gyre
