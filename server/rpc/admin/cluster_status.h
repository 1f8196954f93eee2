// What `cluster status` and the console show: the cluster as this node sees it.
#pragma once

#include "proto/admin.grpc.pb.h"
#include "server/core/layout/losses.h"
#include "server/rpc/base/backend.h"

namespace gyre {

// What this node knows of each node that it has heard of.
ClusterStatistics StatisticsOf(const Outlook& outlook);
// The same, for a command. A node that has just stopped looks like one behind a cut link, so this waits until
// the heartbeats tell which it is. It blocks for up to five seconds: not for a thread of gRPC.
ClusterStatistics SettledStatisticsOf(const Outlook& outlook);
// Blocks for up to three seconds, until each node that is to be added has a layout of this cluster. Otherwise
// FAILED_PRECONDITION. Nodes that are down are left to the plan's obstacles.
absl::Status AwaitNewcomers(const Outlook& outlook, const MemberChanges& changes);
// Empty before the cluster has formed.
Diagnosis DiagnosisOf(const Outlook& outlook);
// Data moves, and this node waits for one that is away: for its step, or for its rows.
bool RebalanceIsBlocked(const Outlook& outlook, const Diagnosis& diagnosis);
// One sentence while data moves; otherwise empty.
std::string RebalanceWaitsFor(const Outlook& outlook, const Diagnosis& diagnosis);

// No data moves, and all members are up, know the same layout, hold only what it gives them, and found all
// that they share equal.
bool IsConverged(const v1::Topology& topology);

// `brief`: as in ClusterStatusRequest.
void FillClusterStatus(const Outlook& outlook, v1::ClusterStatusReply& status, bool brief = false);

// When the last complete backup that any node knows of was taken, since 1970; 0: there is none.
uint64_t LastBackupMs(const Outlook& outlook);

}  // namespace gyre
