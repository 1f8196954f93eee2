// Decides what to send for one hint, and to whom. A pure function.
//
// Normally the hint goes to its target. If the target is no longer a replica of the key, a data hint goes to
// one of the current replicas. If the target was declared dead, a data hint goes to all other replicas. In
// both cases a marker is obsolete, because it never counted as a copy.
//
// A data hint also goes to all other replicas if the target's disk is full. Otherwise it would hold back the
// stable cut, and with it the expiry that frees that disk. Anti-entropy repairs the target later.
#pragma once

#include <string_view>
#include <vector>

#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"

namespace gyre {

struct LoadedHint {
  NodeId target;
  std::string_view row_key;
  RecordBytes hint;  // The empty record for a marker; never nullptr.
  RecordBytes row;   // This node's row of the key, or nullptr.
};

struct HintPlan {
  enum class Action : uint8_t {
    kSend,            // Erase the hint once all receivers have acknowledged the payload.
    kEraseObsolete,   // The keyspace was dropped, or there is nothing to send.
    kAwaitReceivers,  // Keep the hint, because the replicas that should get it are not up.
    kSkipCorrupt,     // Keep the hint, because it cannot be merged with the row.
  };
  Action action;
  // Neither is empty with kSend.
  std::vector<NodeId> receivers = {};
  CutRecord payload = {};
};

// REQUIRES: the node has a layout.
HintPlan PlanHint(const Turn& turn, const Replica& replica, const LoadedHint& loaded);

}  // namespace gyre
