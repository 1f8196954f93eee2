// The cluster as this node sees it, for operators.
#include "server/rpc/cluster_status.h"

#include <algorithm>
#include <memory>
#include <set>

#include "ring/ownership.h"
#include "server/rpc/convert_control.h"
#include "server/rpc/topology.h"

namespace gyre {
namespace {

void FillStableCut(const Outlook& outlook, v1::StableCut& cut) {
  const uint64_t now_ms = outlook.clock.Read().wall_ms;
  const uint64_t cut_ms = outlook.lane_stats.stable_cut_ms;
  if (cut_ms > 0) cut.set_lag_ms(now_ms - std::min(now_ms, cut_ms));
  for (const CutBlockerStats& blocker : outlook.lane_stats.cut_blockers()) {
    v1::CutBlocker& to = *cut.add_blocked_by();
    to.set_node(ToString(blocker.node));
    to.set_why(blocker.why);
  }
}

// Who is waited for, and who still runs although it may be stopped.
void FillLeavers(const Outlook& outlook, v1::ClusterStatusReply& status) {
  const Layouts layouts = outlook.state.layouts();
  const std::shared_ptr<const ClusterState::Known> known = outlook.state.known();
  std::set<NodeId> leavers(layouts.leaving.begin(), layouts.leaving.end());
  for (const NodeId node : layouts.view->layout.removed) {
    if (node != outlook.self && !layouts.HasMember(node) && known->contains(node)) leavers.insert(node);
  }
  for (const NodeId node : leavers) {
    v1::Leaver& to = *status.add_leavers();
    to.set_handed_over(!std::ranges::binary_search(layouts.leaving, node));
    const auto info = known->find(node);
    FillNode(outlook, node, info == known->end() ? nullptr : &info->second, *to.mutable_node());
    if (info != known->end()) FromFacts(info->second.facts, *to.mutable_node()->mutable_facts());
  }
}

}  // namespace

bool IsConverged(const v1::Topology& topology) {
  if (topology.layout_epoch() == 0 || topology.active_layouts() != 1) return false;
  return std::ranges::all_of(topology.nodes(), [&](const v1::Node& node) {
    const v1::NodeFacts& facts = node.facts();
    return !node.member() ||
           (node.state() == v1::Node::UP && facts.layout_epoch() == topology.layout_epoch() &&
            !facts.filling() && !facts.abstains() && !facts.dropping() && facts.hints_held() == 0 &&
            facts.unequal_ranges() == 0);
  });
}

void FillClusterStatus(const Outlook& outlook, v1::ClusterStatusReply& status, bool brief) {
  FillTopology(outlook, *status.mutable_topology(), brief);
  const std::shared_ptr<const View> view = outlook.state.view();
  status.set_converged(view != nullptr && IsFinished(view->layout) && IsConverged(status.topology()));
  FillStableCut(outlook, *status.mutable_stable_cut());
  if (view == nullptr) return;
  FillLeavers(outlook, status);
  if (brief) return;
  const KeyspaceSpec* keyspace = view->Keyspace("default");
  for (const Share& share : SharesOf(view->ring, static_cast<size_t>(keyspace ? keyspace->n : 1))) {
    v1::Share& to = *status.add_shares();
    to.set_owned(FractionOf(share.owned));
    to.set_replicated(FractionOf(share.replicated));
  }
}

}  // namespace gyre
