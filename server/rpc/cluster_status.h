// What `cluster status` and the console show: the cluster as this node sees it.
#pragma once

#include "proto/admin.grpc.pb.h"
#include "server/rpc/backend.h"

namespace gyre {

// No data moves, and all members are up, know the same layout, hold only what it gives them, and found all
// that they share equal.
bool IsConverged(const v1::Topology& topology);

// `brief`: as in ClusterStatusRequest.
void FillClusterStatus(const Outlook& outlook, v1::ClusterStatusReply& status, bool brief = false);

}  // namespace gyre
