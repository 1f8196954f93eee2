// What a rebuild waits for, in the order in which it is looked at.
#include "server/core/layout/rebuild.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "ring/replication.h"
#include "server/core/layout/layout_line.h"
#include "server/core/layout/regions.h"

namespace gyre {
namespace {

class RebuildRules {
 public:
  RebuildRules(NodeId self, const Layouts& layouts, const ClusterStatistics& statistics)
      : self_(self), layouts_(layouts), statistics_(statistics) {
    FindPartners(*layouts.view);
    if (layouts.moving()) FindPartners(*layouts.other);
  }

  std::string Obstacle(bool hands_over) const {
    for (const NodeId node : RemainingOf(layouts_.view->layout)) {
      if (node == self_ || Of(node).up) continue;
      if (partners_.contains(node) || !OthersVouch())
        return "a member is down, and this node could not refill without it: " + NodeName(node);
    }
    if (Of(self_).filling) return "";  // with all neighbours up, nobody needs it
    for (const NodeId node : partners_) {
      if (Of(node).stop_claimed) return NodeName(node) + " is about to stop";
      if (node < self_ && Of(node).rebuilds_next) return NodeName(node) + " rebuilds its store first";
    }
    if (std::ranges::any_of(partners_, [&](NodeId node) { return WaitsForThisRebuild(node); })) return "";
    if (WaitsForThisRebuild(self_)) return WhoStillFetches();
    // After a rebuild those rows would be suspect, and refused.
    if (hands_over) return "this node hands over rows that have moved, which may be the last copies";
    return WhoNeedsThisNode();
  }

 private:
  // What a node last said before it went away counts for nothing.
  const NodeStatistics& Of(NodeId node) const {
    return IsUp(statistics_, node) ? statistics_.at(node) : down_;
  }
  // This node would get its votes back without the members that are away, if none of them is a neighbour.
  bool OthersVouch() const {
    const auto has_vote = [&](NodeId node) { return node != self_ && Of(node).up && !Of(node).vote_lost; };
    const std::vector<NodeId>& voters = layouts_.view->layout.voters;
    return !layouts_.cut_rests() &&
           std::cmp_greater_equal(std::ranges::count_if(voters, has_vote), Majority(voters.size()));
  }
  bool WaitsForThisRebuild(NodeId node) const {
    return std::ranges::count(Of(node).awaited_rebuilds, self_) > 0;
  }

  void FindPartners(const View& view) {
    std::set<std::pair<Copies, bool>> seen;
    for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
      if (!seen.emplace(keyspace.copies(), keyspace.linearizable()).second) continue;
      const Replication replication = view.ReplicationOf(keyspace);
      for (const ReplicaRange& range : replication.RangesOf(self_)) {
        std::vector<NodeId> others = replication.NodesOf(range.members);
        std::erase(others, self_);
        const size_t given_up = std::erase_if(others, [&](NodeId node) { return layouts_.GaveUp(node); });
        const bool enough = keyspace.linearizable()
                                ? replication.IsQuorumOfEveryGroup(Replication::Need::kMajority, others)
                                : !others.empty();
        if (given_up > 0 && !enough) short_of_replicas_ = keyspace.name;
        partners_.insert(others.begin(), others.end());
      }
    }
    // A gainer may fetch from this node without sharing a range with it in either layout.
    if (!layouts_.moving()) return;
    for (const Member& member : view.layout.members) {
      if (member.id != self_) partners_.insert(member.id);
    }
  }

  // This node cannot fetch into its own damage, so the rebalance will not end. The others finish their part
  // first.
  std::string WhoStillFetches() const {
    if (!layouts_.moving() || !layouts_.all_acked) return "";
    for (const NodeId node : partners_) {
      if (Of(node).step == MoveStep::kAck && Of(node).awaited_rebuilds.empty())
        return "a rebalance is under way, in which " + NodeName(node) + " still fetches rows";
    }
    return "";
  }

  std::string WhoNeedsThisNode() const {
    if (layouts_.moving()) return "a rebalance is under way, which may need this node's rows and its vote";
    for (const NodeId node : partners_) {
      if (Of(node).abstains)
        return NodeName(node) + " has yet to get back its vote in linearizable keyspaces";
      if (Of(node).filling) return NodeName(node) + " refills, and needs this node's rows";
    }
    if (short_of_replicas_.empty()) return "";
    return "a member is given up, and keyspace '" + short_of_replicas_ +
           "' cannot spare this node until that member is replaced";
  }

  const NodeId self_;
  const Layouts& layouts_;
  const ClusterStatistics& statistics_;
  const NodeStatistics down_ = {};
  std::set<NodeId> partners_;      // the members that may need this node
  std::string short_of_replicas_;  // a keyspace that would have no replica, or no majority, without this node
};

}  // namespace

std::string NoOtherReplica(const View& view, NodeId node) {
  const std::string_view region = view.ring.RegionOf(node);
  // With east=1,west=1 and the west given up, a key has one copy, however many members the east has.
  std::vector<std::pair<std::string_view, size_t>> remaining;
  remaining.reserve(view.ring.regions().size());
  for (const std::string& each : view.ring.regions())
    remaining.emplace_back(each, RemainingInRegion(view.layout, each));
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    const Replication replication = view.ReplicationOf(keyspace);
    if (!region.empty() && replication.CopiesIn(region) == 0) continue;
    size_t copies = 0;
    for (const auto& [each, members] : remaining) copies += std::min(replication.CopiesIn(each), members);
    if (copies > 1) continue;
    return "keyspace '" + keyspace.name + "' has no second replica to fill from";
  }
  return "";
}

std::string NoOtherReplica(const Layouts& layouts, NodeId node) {
  const std::string why = NoOtherReplica(*layouts.view, node);
  return why.empty() && layouts.moving() ? NoOtherReplica(*layouts.other, node) : why;
}

RebuildObstacle ClusterObstacleToRebuild(NodeId self, const Layouts& layouts,
                                         const ClusterStatistics& statistics, bool hands_over, bool consent) {
  if (layouts.view == nullptr) return {"this node belongs to no cluster yet"};
  std::string obstacle = RebuildRules(self, layouts, statistics).Obstacle(hands_over);
  if (!obstacle.empty() || consent) return {std::move(obstacle)};
  const std::string alone = NoOtherReplica(layouts, self);
  if (alone.empty()) return {};
  return {.why = alone + "; see " + CommandToAcceptDamage(self), .awaits_consent = true};
}

std::string CommandToAcceptDamage(NodeId node) { return "gyre cluster accept-damage " + ToString(node); }

bool RebuildNotice::HasRunOut(Instant now, bool free, const Layouts& layouts) {
  if (!free) {
    given_at_.reset();
    return false;
  }
  if (!given_at_) given_at_ = now;
  // A round of gossip carries the facts of a limited number of nodes.
  const auto members = static_cast<int64_t>(layouts.view->layout.members.size());
  return now - *given_at_ >= Seconds(2) + Millis(50 * members);
}

}  // namespace gyre
