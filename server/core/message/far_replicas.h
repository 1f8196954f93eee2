// Which replicas in other regions a call can do without.
#pragma once

#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

// Whether `quorum` cannot be met by the replicas that are up in this node's region.
inline bool NeedsFarReplicas(const Turn& turn, const ReplicaSet& replicas, Quorum quorum) {
  for (int slot = 0; slot < replicas.size(); ++slot) {
    if (turn.Up(replicas[slot]) && !turn.IsFar(replicas[slot])) quorum.Yes(slot);
  }
  return quorum.verdict() != Verdict::kMet;
}

}  // namespace gyre
