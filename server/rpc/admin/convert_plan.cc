// Between plans on the wire and their values.
#include "server/rpc/admin/convert_plan.h"

#include <algorithm>
#include <set>
#include <string>

#include "proto/support/text/utf8.h"

namespace gyre {
namespace {

absl::Status Invalid(const std::string& message) { return absl::InvalidArgumentError(message); }

class Resolver {
 public:
  Resolver(const View& view, const ClusterState::Known& known) : known_(known) {
    for (const Member& member : view.layout.members) ids_.insert(ToString(member.id));
    for (const auto& [id, info] : known) ids_.insert(ToString(id));
  }

  void Add(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) ids_.insert(ToString(node));
  }

  absl::StatusOr<NodeId> Find(const std::string& name) const {
    const auto first = ids_.lower_bound(name);
    if (name.empty() || first == ids_.end() || !first->starts_with(name)) {
      return Invalid("there is no node '" + name +
                     "': members and nodes that have announced themselves are listed " +
                     "by gyre cluster status");
    }
    if (const auto second = std::next(first); second != ids_.end() && second->starts_with(name)) {
      return Invalid("the node '" + name + "' could be " + *first + " or " + *second +
                     ": give more of its id");
    }
    NodeId id;
    ParseNodeId(*first, id);
    return id;
  }

  absl::StatusOr<MemberChanges::Newcomer> FindNewcomer(const std::string& name) const {
    const absl::StatusOr<NodeId> id = Find(name);
    if (!id.ok()) return id.status();
    const auto info = known_.find(*id);
    if (info == known_.end()) return MemberChanges::Newcomer{.node = *id};  // a member: refused later
    return MemberChanges::Newcomer{
        .node = *id, .zone = info->second.zone, .weight = info->second.weight, .region = info->second.region};
  }

  // `entries`, as a map by node of `value` of each.
  template <typename Value, typename Entries, typename Get>
  absl::Status Fill(const char* what, const Entries& entries, Get value, std::map<NodeId, Value>& to) const {
    for (const auto& entry : entries) {
      const absl::StatusOr<NodeId> id = Find(entry.node());
      if (!id.ok()) return id.status();
      if (!to.emplace(*id, value(entry)).second) {
        return Invalid(std::string(what) + " of node " + ToString(*id) + " is given twice; give it once");
      }
    }
    return absl::OkStatus();
  }

 private:
  const ClusterState::Known& known_;
  std::set<std::string, std::less<>> ids_;
};

// Completes `to`, which has its newcomers.
absl::Status AddRegionChanges(const v1::MemberChanges& from, MemberChanges& to) {
  constexpr int kPlacementsMax = 4 * Layout::kKeyspacesMax;
  if (from.placements_size() > kPlacementsMax)
    return Invalid("a plan has at most " + std::to_string(kPlacementsMax) +
                   " changes of copies; use patterns");
  for (const v1::MemberChanges::Placement& each : from.placements()) {
    to.placements.push_back({each.keyspaces(), RegionCopiesOfWire(each), each.home()});
    if (each.has_local_quorums()) to.placements.back().local_quorums = each.local_quorums();
  }
  to.name_region = from.name_region();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MemberChanges> ToMemberChanges(const View& view, const ClusterState::Known& known,
                                              const v1::MemberChanges& from) {
  const Resolver resolver(view, known);
  MemberChanges to;
  for (const std::string& name : from.add()) {
    absl::StatusOr<MemberChanges::Newcomer> node = resolver.FindNewcomer(name);
    if (!node.ok()) return node.status();
    to.add.push_back(*std::move(node));
  }
  for (const std::string& name : from.remove()) {
    const absl::StatusOr<NodeId> node = resolver.Find(name);
    if (!node.ok()) return node.status();
    to.remove.push_back(*node);
  }
  for (const v1::MemberChanges::Replace& replace : from.replace()) {
    const absl::StatusOr<NodeId> old = resolver.Find(replace.old());
    if (!old.ok()) return old.status();
    absl::StatusOr<MemberChanges::Newcomer> by = resolver.FindNewcomer(replace.by());
    if (!by.ok()) return by.status();
    to.replace.push_back({*old, *std::move(by)});
  }
  const auto number = [](const auto& entry) { return entry.number(); };
  const auto zone = [](const auto& entry) { return entry.zone(); };
  if (absl::Status status = resolver.Fill("weight", from.weight(), number, to.weight); !status.ok())
    return status;
  if (absl::Status status = resolver.Fill("zone", from.zone(), zone, to.zone); !status.ok()) return status;
  for (const auto& [node, name] : to.zone) {
    if (!IsPrintableUtf8(name) && std::ranges::count(view.layout.members, name, &Member::zone) == 0)
      return Invalid("zone: the name for " + NodeName(node) +
                     " must be printable UTF-8; remove its control characters");
  }
  if (absl::Status status = resolver.Fill("tokens", from.tokens(), number, to.tokens); !status.ok())
    return status;
  for (const v1::MemberChanges::ReplicaNumber& n : from.n()) {
    if (n.n() > KeyspaceSpec::kReplicasMax) {
      return Invalid("keyspace '" + n.keyspace() + "': n: " + std::to_string(n.n()) +
                     " replicas are not possible; choose 1 to " + std::to_string(KeyspaceSpec::kReplicasMax));
    }
    if (!to.keyspace_n.emplace(n.keyspace(), static_cast<int>(n.n())).second) {
      return Invalid("n of keyspace '" + n.keyspace() + "' is given twice; give it once");
    }
  }
  if (absl::Status status = AddRegionChanges(from, to); !status.ok()) return status;
  return to;
}

absl::StatusOr<std::vector<NodeId>> ToNodes(const Layouts& layouts, const ClusterState::Known& known,
                                            const google::protobuf::RepeatedPtrField<std::string>& names) {
  Resolver resolver(*layouts.view, known);
  resolver.Add(layouts.view->layout.removed);
  resolver.Add(layouts.view->layout.given_up);
  std::set<NodeId> nodes;
  for (const std::string& name : names) {
    const absl::StatusOr<NodeId> node = resolver.Find(name);
    if (!node.ok()) return node.status();
    nodes.insert(*node);
  }
  return std::vector<NodeId>(nodes.begin(), nodes.end());
}

void FromMemberChanges(const MemberChanges& from, v1::MemberChanges& to) {
  for (const MemberChanges::Newcomer& node : from.add) to.add_add(ToString(node.node));
  for (const NodeId node : from.remove) to.add_remove(ToString(node));
  for (const MemberChanges::Replacement& replacement : from.replace) {
    v1::MemberChanges::Replace& out = *to.add_replace();
    out.set_old(ToString(replacement.old));
    out.set_by(ToString(replacement.by.node));
  }
  const auto fill = [](const std::map<NodeId, uint32_t>& numbers, auto& out) {
    for (const auto& [node, number] : numbers) {
      v1::MemberChanges::Number& one = *out.Add();
      one.set_node(ToString(node));
      one.set_number(number);
    }
  };
  fill(from.weight, *to.mutable_weight());
  for (const auto& [node, zone] : from.zone) {
    v1::MemberChanges::Zone& out = *to.add_zone();
    out.set_node(ToString(node));
    out.set_zone(zone);
  }
  fill(from.tokens, *to.mutable_tokens());
  for (const auto& [keyspace, n] : from.keyspace_n) {
    v1::MemberChanges::ReplicaNumber& out = *to.add_n();
    out.set_keyspace(keyspace);
    out.set_n(static_cast<uint32_t>(n));
  }
  for (const MemberChanges::Placement& each : from.placements) {
    v1::MemberChanges::Placement& out = *to.add_placements();
    out.set_keyspaces(each.keyspaces);
    AddCopiesToWire(each.copies, out);
    out.set_home(each.home);
    if (each.local_quorums) out.set_local_quorums(*each.local_quorums);
  }
  to.set_name_region(from.name_region);
}

void FromPlan(const Plan& from, v1::PlanReply& to) {
  to.set_base_epoch(from.base_epoch);
  to.set_base_digest(from.base_digest);
  to.set_hash(from.hash);
  FromMemberChanges(from.changes, *to.mutable_changes());
  for (const std::string& sentence : from.region_losses) to.add_region_losses(sentence);
  for (const Plan::Move& move : from.moves) {
    v1::PlannedMove& out = *to.add_moves();
    out.set_from(ToString(move.from));
    out.set_to(ToString(move.to));
    out.set_ranges(move.ranges);
    out.set_keys(move.rows.rows);
    out.set_bytes(move.rows.bytes);
  }
  const auto fill = [](const Balance& balance, v1::Balance& out) {
    out.set_owned(balance.owned);
    out.set_replicated(balance.replicated);
  };
  fill(from.before, *to.mutable_before());
  fill(from.after, *to.mutable_after());
  for (const std::string& sentence : from.warnings) to.add_warnings(sentence);
  for (const std::string& sentence : from.risks) to.add_risks(sentence);
  for (const std::string& sentence : from.fewer_copies) to.add_fewer_copies(sentence);
  for (const std::string& sentence : from.loss) to.add_loss(sentence);
  // A plan that may lose data is applied by force anyway.
  for (const std::string& sentence : from.loss.empty() ? from.obstacles : from.obstacles_by_force)
    to.add_obstacles(sentence);
}

}  // namespace gyre
