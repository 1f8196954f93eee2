// The cluster as this node sees it.
#include "server/rpc/base/topology.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include "server/core/membership/base/moves.h"
#include "server/rpc/base/convert_control.h"

namespace gyre {
namespace {

const NodeInfoValue* Find(const ClusterState::Known& known, NodeId id) {
  const auto it = known.find(id);
  return it == known.end() ? nullptr : &it->second;
}

v1::Node::State StateOf(Liveness::State state) {
  switch (state) {
    case Liveness::State::kUp:
      return v1::Node::UP;
    case Liveness::State::kSuspect:
      return v1::Node::SUSPECT;
    case Liveness::State::kDown:
      return v1::Node::DOWN;
  }
  return v1::Node::DOWN;
}

void NameRegions(const Layout& layout, v1::Topology& topology) {
  if (layout.regions.empty()) return;
  // A former member without node.region was in the oldest region, whatever that is called by now.
  if (topology.region().empty()) topology.set_region(layout.regions.front());
  for (const std::string& region : layout.regions) topology.add_regions(region);
  for (v1::Node& node : *topology.mutable_nodes()) {
    if (node.region().empty()) node.set_region(kDefaultRegion);
    if (node.member() && node.id() == topology.answered_by()) topology.set_region(node.region());
  }
}

// Nodes that are no members are told of in few rounds.
constexpr Duration kUnheardAfter = Seconds(10);

}  // namespace

Liveness LivenessOf(const Outlook& outlook, NodeId id) {
  const Layouts layouts = outlook.state.layouts();
  const auto is_linked = [&] { return layouts.HasMember(id) || layouts.WasRemoved(id); };
  if (layouts.GaveUp(id)) return {};
  if (id == outlook.self || (layouts.view != nullptr && is_linked())) return outlook.liveness(id);
  const std::optional<Instant> heard = outlook.state.heard(id);
  if (!heard) return {};
  const Duration age = outlook.clock.Read().steady - *heard;
  return {.state = age < kUnheardAfter ? Liveness::State::kUp : Liveness::State::kDown, .lasting = age};
}

void FillNode(const Outlook& outlook, NodeId id, const NodeInfoValue* info, v1::Node& node) {
  node.set_id(ToString(id));
  const Liveness liveness = LivenessOf(outlook, id);
  node.set_state(StateOf(liveness.state));
  node.set_state_ms(static_cast<uint64_t>(WholeMillis(liveness.lasting)));
  if (info == nullptr) return;
  node.set_name(info->name);
  node.set_machine(info->machine.name);
  node.set_address(info->address);
  node.set_peer_address(info->peer_address);
  node.set_region(info->region);
  node.set_zone(info->zone);
  node.set_weight(info->weight);
}

void FillTopology(const Outlook& outlook, v1::Topology& topology, TopologyDetail detail) {
  const Layouts layouts = outlook.state.layouts();
  const std::shared_ptr<const View>& view = layouts.view;
  const std::shared_ptr<const ClusterState::Known> known = outlook.state.known();
  const std::vector<control::MemberStep> steps = outlook.state.steps();
  topology.set_answered_by(ToString(outlook.self));
  const auto add = [&](NodeId id) -> v1::Node& {
    const NodeInfoValue* info = Find(*known, id);
    v1::Node& node = *topology.add_nodes();
    FillNode(outlook, id, info, node);
    if (detail == TopologyDetail::kWithoutCounts) {
      node.clear_name();
      node.clear_machine();
    }
    if (info != nullptr)
      FromFacts(info->facts, *node.mutable_facts(), /*with_rows=*/detail == TopologyDetail::kAll);
    if (std::string stall = LivenessOf(outlook, id).disk_stall; !stall.empty())
      node.mutable_facts()->set_refuses_writes(std::move(stall));
    return node;
  };
  const auto add_member = [&](const Member& member) -> v1::Node& {
    v1::Node& node = add(member.id);
    node.set_region(member.region);
    node.set_zone(member.zone);
    node.set_weight(member.weight);
    node.set_member(true);
    node.set_given_up(layouts.GaveUp(member.id));
    const auto step = std::ranges::find(steps, member.id, &control::MemberStep::node);
    if (layouts.moving())
      node.set_step(std::string(NameOf(step == steps.end() ? MoveStep::kNone : step->step)));
    return node;
  };
  if (view != nullptr) {
    topology.set_cluster_id(view->layout.cluster_id);
    for (const uint64_t id : view->layout.former_ids) topology.add_former_cluster_ids(id);
    topology.set_layout_epoch(view->layout.epoch);
    topology.set_layout_digest(ToString(Token{view->digest}));
    topology.set_active_layouts(layouts.moving() ? 2 : 1);
    for (const Member& member : view->layout.members) {
      v1::Node& node = add_member(member);
      if (detail == TopologyDetail::kWithoutTokens) continue;
      for (const Token token : member.tokens) node.add_tokens(token.value);
    }
    if (layouts.moving()) {
      for (const Member& member : layouts.other->layout.members) {
        if (view->ring.IndexOf(member.id) < 0) add_member(member);
      }
    }
    for (const KeyspaceSpec& keyspace : view->layout.keyspaces)
      FromKeyspace(keyspace, *topology.add_keyspaces());
  }
  for (const auto& [id, info] : *known) {
    if (view != nullptr && (layouts.HasMember(id) || layouts.GaveUp(id))) continue;
    // One that has left is known only while it hands over what is left with it.
    if (!layouts.WasRemoved(id)) add(id);
  }
  const NodeInfoValue* const self = Find(*known, outlook.self);
  if (self != nullptr && (view == nullptr || view->ring.IndexOf(outlook.self) < 0))
    topology.set_region(self->region);
  if (view != nullptr) NameRegions(view->layout, topology);
}

void MarkStopping(const std::vector<NodeId>& stopping, v1::Topology& topology) {
  for (const NodeId id : stopping) {
    const auto node = std::find_if(topology.mutable_nodes()->begin(), topology.mutable_nodes()->end(),
                                   [text = ToString(id)](const v1::Node& each) { return each.id() == text; });
    if (node != topology.mutable_nodes()->end() && node->state() == v1::Node::UP)
      node->set_state(v1::Node::SUSPECT);
  }
}

void KeepWhatIsPermitted(const Rights& rights, v1::Topology& topology) {
  std::set<uint32_t> permitted;
  for (const v1::Keyspace& keyspace : std::exchange(*topology.mutable_keyspaces(), {})) {
    if (!rights.MayUse(keyspace.name())) {
      topology.set_hidden_keyspaces(topology.hidden_keyspaces() + 1);
      continue;
    }
    permitted.insert(keyspace.id());
    *topology.add_keyspaces() = keyspace;
  }
  for (v1::Node& node : *topology.mutable_nodes()) {
    node.clear_name();
    node.clear_machine();
    // Copied one by one, so that a new fact is hidden until somebody decides otherwise.
    v1::NodeFacts& shown = *node.mutable_facts();
    const v1::NodeFacts all = std::exchange(shown, {});
    shown.set_filling(all.filling());
    shown.set_version(all.version());
    shown.set_layout_epoch(all.layout_epoch());
    for (const v1::KeyspaceRows& rows : all.rows()) {
      if (permitted.contains(rows.keyspace())) *shown.add_rows() = rows;
    }
    for (const v1::Partition& partition : all.partitions()) {
      if (permitted.contains(partition.keyspace_id())) *shown.add_partitions() = partition;
    }
  }
}

void SetDistantNodesApart(v1::Topology& topology) {
  if (topology.regions().empty()) return;
  for (v1::Node& node : std::exchange(*topology.mutable_nodes(), {})) {
    v1::Node& place =
        node.region() == topology.region() ? *topology.add_nodes() : *topology.add_distant_nodes();
    place = std::move(node);
  }
}

void FillServingRing(const Layouts& layouts, v1::Topology& topology) {
  if (layouts.reads() == layouts.view) return;
  for (const Member& member : layouts.reads()->layout.members) {
    if (RegionOrDefault(member.region) != RegionOrDefault(topology.region())) continue;
    v1::Node& node = *topology.add_serving_ring();
    node.set_id(ToString(member.id));
    node.set_zone(member.zone);
    node.set_weight(member.weight);
    for (const Token token : member.tokens) node.add_tokens(token.value);
  }
}

}  // namespace gyre
