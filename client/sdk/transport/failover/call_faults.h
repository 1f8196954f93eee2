// Decides which nodes are to blame for the failed attempts of one call.
//
// An error alone proves little. A put with W = all fails at every node while one replica is down, and
// ejecting them all would help nobody. So the verdict waits for the end of the call.
#pragma once

#include <vector>

#include "client/sdk/transport/failover/node_health.h"

namespace gyre {
inline namespace sdk_v1 {

// Whether another node might have done better. False for errors about the request, and for overload. Also
// false for a connection that is missing or broken, which the session's probes judge (session_state.h).
//
// UNKNOWN counts only for a missed quorum. A node also answers it to a retry that its replicas no longer
// remember. That is final: a replica that never had the first attempt would apply the write again.
bool IsNodeFault(const AttemptResult& result);

// Not thread-safe.
class CallFaults {
 public:
  // A node that `is_excused` is not ejected. Either it has served a call with the same Access while the
  // attempt was outstanding, or the attempt had too little time.
  void Add(PeerId node, bool is_excused);
  bool empty() const { return faults_.empty(); }

  // The call has ended with a result from `node`, or with an error.
  void Served(PeerId node, Access access, TimePoint now, NodeHealth& health) const;
  void Failed(Access access, TimePoint now, NodeHealth& health) const;

 private:
  static constexpr size_t kNodesMax = 8;
  struct Fault {
    PeerId node;
    bool is_excused;
  };
  std::vector<Fault> faults_;  // One for each node.
};

}  // namespace sdk_v1
}  // namespace gyre
