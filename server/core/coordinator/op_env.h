// What all operations of one coordinator share.
#pragma once

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "server/core/base/latency.h"
#include "server/core/base/step_filter.h"
#include "server/core/consensus/register_proposer.h"
#include "server/core/coordinator/op_table.h"
#include "server/core/coordinator/replace_gate.h"
#include "server/core/coordinator/reply_sender.h"
#include "server/core/coordinator/restarts.h"
#include "server/core/coordinator/silent_peers.h"
#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/far_replicas.h"
#include "server/core/replica/replica.h"
#include "storage/format/row_key.h"

namespace gyre {

// A replica refuses requests from a node with an outdated layout. The operation tries again after this delay,
// in which its node fetches the new layout.
inline constexpr Duration kLayoutRetryDelay = Millis(20);

// The observed latency of reads, which decides when a read is hedged. Reads that need another region have
// their own estimate. With a shared one, local reads would hedge too late, or remote reads always.
class ReadLatencies {
 public:
  LatencyQuantile& For(const Turn& turn, const ReplicaSet& readers, int need) {
    const bool remote = turn.spans_regions() && NeedsFarReplicas(turn, readers, Quorum(readers.size(), need));
    return remote ? remote_ : local_;
  }

 private:
  LatencyQuantile local_;
  LatencyQuantile remote_;
};

// Owned by Coordinator; it outlives the operations.
struct OpEnv {
  // Other parts of the node.
  Replica& replica;  // This node's own rows and hints.
  const StepFilter& step_filter;
  const AgreedClock& clock;
  const Restarts& restarts;
  OpTable& ops;
  ReplySender& replies;
  RegisterProposer& proposer;

  // Set by Coordinator; operations only read these.
  NodeLimits limits;
  FullPartitions full_partitions = {};
  bool clock_is_off = false;  // This node's clock disagrees with the cluster's.
  bool draining = false;      // This node is shutting down, so no operation may linger.

  // Updated by operations.
  size_t answer_bytes = 0;                // Rows that gets and scans hold until they reply (HeldBytes).
  std::vector<OpId> awaiting_clock = {};  // Writes that cannot get a timestamp yet.
  ReplaceGate replace_gate{replica};
  ReplaceGate register_gate{replica};
  ReadLatencies read_latencies = {};
  SilentPeers silent_peers = {};
  ReplicaRangesCache scan_ranges = {};

  bool InFullPartition(std::string_view row_key) const {
    return std::ranges::binary_search(full_partitions.floors, row_key.substr(0, kRowKeyPrefixBytes),
                                      std::less<>());
  }
};

}  // namespace gyre
