// Which members a rebalance cannot do without.
#include "server/core/layout/needed.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "ring/ring_diff.h"

namespace gyre {
namespace {

// Of one range that moves: its holders that are not given up.
struct ReplicasLeft {
  std::vector<NodeId> before;
  std::vector<NodeId> after;
};

// Whether `holds` for any range that moves. It is given the range's replicas, and both policies.
bool AnyRange(const View& from, const View& to, const std::vector<NodeId>& given_up, auto holds) {
  if (given_up.empty()) return false;
  const auto left = [&](std::vector<NodeId> nodes) {
    std::erase_if(nodes, [&](NodeId node) { return std::ranges::binary_search(given_up, node); });
    return nodes;
  };
  std::set<std::pair<Copies, Copies>> seen;
  for (const KeyspaceSpec& keyspace : to.layout.keyspaces) {
    const KeyspaceSpec* const was = from.Keyspace(keyspace.id);
    if (was == nullptr || !seen.insert({was->copies(), keyspace.copies()}).second) continue;
    const Replication before = from.ReplicationOf(*was);
    const Replication after = to.ReplicationOf(keyspace);
    for (const RingChange& change : DiffRings(before, after)) {
      if (holds(ReplicasLeft{left(change.before), left(change.after)}, before, after)) return true;
    }
  }
  return false;
}

// A read is only promised to see a write where the two meet. Elsewhere a client may ask for more, up to
// majorities.
bool MakeQuorum(const Replication& replication, std::span<const NodeId> some, ReplicaSets::Need need) {
  using enum Replication::Need;
  if (need == ReplicaSets::Need::kRead)
    return replication.IsQuorumOfSomeGroup(replication.ReadsMeetWrites() ? kRead : kMajority, some);
  return replication.IsQuorumOfSomeGroup(kRead, some) || replication.IsQuorumOfSomeGroup(kWrite, some);
}

// `before` and `after` are the groups in which the calls of one region count.
bool StrandsGroup(const ReplicasLeft& left, const Replication& before, const Replication& after) {
  using enum Replication::Need;
  if (after.IsQuorumOfEveryGroup(kMajority, left.after)) return false;
  // `east=3` becomes `east=3,west=3`, and the west is given up. Three replicas are left, but no majority.
  if (after.spans_regions() && before.IsQuorumOfEveryGroup(kMajority, left.before)) return true;
  return after.CountAmong(left.after) < before.CountAmong(left.before);
}

}  // namespace

bool Strands(const View& from, const View& to, const std::vector<NodeId>& given_up) {
  return AnyRange(from, to, given_up,
                  [](const ReplicasLeft& left, const Replication& before, const Replication& after) {
                    return std::ranges::any_of(after.ring().regions(), [&](const std::string& region) {
                      return StrandsGroup(left, before.GroupOf(region), after.GroupOf(region));
                    });
                  });
}

bool AbortStrands(const View& from, const View& to) {
  return AnyRange(from, to, to.layout.given_up,
                  [](const ReplicasLeft& left, const Replication&, const Replication&) {
                    return left.before.empty() && !left.after.empty();
                  });
}

Resize ResizeOf(const View& before, const View& after, uint32_t keyspace) {
  const KeyspaceSpec& was = *before.Keyspace(keyspace);
  const KeyspaceSpec& is = *after.Keyspace(keyspace);
  if (after.layout.regions.size() > 1 && is.copies() != was.copies()) return Resize::kRegrouped;
  if (after.ReplicationOf(is).copies() < before.ReplicationOf(was).copies()) return Resize::kFewerHolders;
  return is.copies() == was.copies() ? Resize::kNone : Resize::kOtherCopies;
}

size_t ReadersNeeded(const Replication& replication) {
  using enum Replication::Need;
  return std::max(
      {replication.QuorumSize(kMajority), replication.MeetingEvery(kRead), replication.MeetingEvery(kWrite)});
}

std::vector<NodeId> GainersOf(const View& before, const View& after, bool comparing) {
  const bool same_ring = before.layout.members == after.layout.members;
  std::set<std::pair<Copies, Copies>> seen;
  std::set<NodeId> gainers;
  // A newcomer in a region without copies gets no rows, but it must learn the stable cut before it is a
  // member. Otherwise it would take its store for an older copy.
  for (const Member& member : after.layout.members) {
    if (comparing && after.layout.regions.size() > 1 && before.ring.IndexOf(member.id) < 0)
      gainers.insert(member.id);
  }
  for (const KeyspaceSpec& keyspace : after.layout.keyspaces) {
    const KeyspaceSpec* const was = before.Keyspace(keyspace.id);
    if (was == nullptr || (same_ring && was->copies() == keyspace.copies()) ||
        !seen.insert({was->copies(), keyspace.copies()}).second)
      continue;
    const bool stayers_compare = comparing && ResizeOf(before, after, keyspace.id) != Resize::kNone;
    for (const RingChange& change : DiffRings(before.ReplicationOf(*was), after.ReplicationOf(keyspace))) {
      for (const NodeId node : change.after) {
        if (stayers_compare || !std::ranges::contains(change.before, node)) gainers.insert(node);
      }
    }
  }
  return {gainers.begin(), gainers.end()};
}

void ReplicaSets::Compute() {
  computed_ = true;
  for (const KeyspaceSpec& keyspace : view_->layout.keyspaces) {
    for (const Replication& replication : view_->ReplicationOf(keyspace).Groups()) {
      OfGroup& of = groups_[{keyspace.copies(), replication.home()}];
      if (std::ranges::count(of.policies, replication) == 0) of.policies.push_back(replication);
      if (!of.sets.empty()) continue;
      for (const ReplicaRange& range : replication.Ranges())
        of.sets.push_back(replication.NodesOf(range.members));
      std::ranges::sort(of.sets);
      of.sets.erase(std::ranges::unique(of.sets).begin(), of.sets.end());
    }
  }
}

bool ReplicaSets::Enough(const Nodes& missing, const Nodes& given_up, Need need) {
  if (missing.empty()) return true;
  if (!computed_) Compute();
  Nodes unheard;
  for (const auto& [group, of] : groups_) {
    for (const Nodes& set : of.sets) {
      unheard.clear();
      std::ranges::copy_if(set, std::back_inserter(unheard),
                           [&](NodeId node) { return std::ranges::binary_search(missing, node); });
      if (unheard.empty()) continue;
      std::ranges::copy_if(set, std::back_inserter(unheard),
                           [&](NodeId node) { return std::ranges::binary_search(given_up, node); });
      for (const Replication& policy : of.policies) {
        if (MakeQuorum(policy, unheard, need)) return false;
      }
    }
  }
  return true;
}

}  // namespace gyre
