// The cluster as this node sees it, for clients and operators.
#pragma once

#include "proto/kv.grpc.pb.h"
#include "server/rpc/base/backend.h"

namespace gyre {

// Each leaves out more than the one before. kWithoutCounts, which every client polls, also lacks the names.
enum class TopologyDetail : uint8_t { kAll, kWithoutCounts, kWithoutTokens };

// Members in the order of the ring's, then those that leave while data moves, then announced nodes that are
// no members. Before the cluster has formed: all nodes known, and layout_epoch 0.
void FillTopology(const Outlook& outlook, v1::Topology& topology,
                  TopologyDetail detail = TopologyDetail::kAll);
// Shows these nodes as SUSPECT, so that clients prefer others.
void MarkStopping(const std::vector<NodeId>& stopping, v1::Topology& topology);
// Leaves what a client needs for its calls, and the sizes of the keyspaces in which it has a permission.
void KeepWhatIsPermitted(const Rights& rights, v1::Topology& topology);

// Moves the nodes of other regions to Topology.distant_nodes. The functions above do not look there.
void SetDistantNodesApart(v1::Topology& topology);

// Fills Topology.serving_ring, which stays empty unless reads go by the layout from before a rebalance.
void FillServingRing(const Layouts& layouts, v1::Topology& topology);

// What this node thinks of another one: a member by its link, another by when it was last heard of.
Liveness LivenessOf(const Outlook& outlook, NodeId id);

// One node; without tokens. `info` may be nullptr: nothing was heard of it.
void FillNode(const Outlook& outlook, NodeId id, const NodeInfoValue* info, v1::Node& node);

}  // namespace gyre
