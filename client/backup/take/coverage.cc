// Asks the ring.
#include "client/backup/take/coverage.h"

#include <algorithm>

#include "client/sdk/admin/cluster_ring.h"

namespace gyre::backup {
namespace {

NodeId IdOfNode(const std::string& text) {
  NodeId id;
  return ParseNodeId(text, id) ? id : NodeId();
}

}  // namespace

Coverage::Coverage(ClusterInfo cluster) : cluster_(std::move(cluster)), ring_(RingOf(cluster_)) {}

// Fallbacks count towards W, too, but each stands in for a replica of its own region.
size_t Coverage::MostOnOneKey(const Replication& group, bool has_fallbacks,
                              const std::vector<NodeId>& nodes) const {
  const auto counts = [&](MemberIndex member) {
    return std::ranges::binary_search(nodes, ring_->members()[member].id);
  };
  size_t most = 0;
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc) {
    size_t here = 0;
    for (const std::string& region : ring_->regions()) {
      const size_t copies = group.CopiesIn(region);
      const std::span<const MemberIndex> all = ring_->PreferencesIn(region, ring_->ArcEnd(arc));
      here +=
          std::min<size_t>(copies, std::ranges::count_if(has_fallbacks ? all : all.first(copies), counts));
    }
    most = std::max(most, here);
  }
  return most;
}

// While data moves, writes have also gone by a ring that is not known here. REQUIRES: `nodes` are sorted.
bool Coverage::MayBeQuorum(const KeyspaceInfo& keyspace, const std::vector<NodeId>& nodes,
                           size_t leavers) const {
  using enum Replication::Need;
  const Replication::Need need = keyspace.conflict == "linearizable" ? kMajority : kWrite;
  const bool has_fallbacks = !keyspace.strict && need == kWrite;
  return std::ranges::any_of(ReplicationOf(*ring_, keyspace).Groups(), [&](const Replication& group) {
    const size_t most =
        cluster_.active_layouts > 1 ? nodes.size() : MostOnOneKey(group, has_fallbacks, nodes);
    return most + leavers >= group.QuorumSize(need);
  });
}

std::vector<std::string> Coverage::MayMissWrites(const std::set<std::string>& unread) const {
  std::vector<NodeId> silent;
  for (const NodeStatus& node : cluster_.nodes) {
    if (node.member && (unread.contains(node.id) || node.given_up || node.filling))
      silent.push_back(IdOfNode(node.id));
  }
  std::ranges::sort(silent);
  std::vector<std::string> names;
  // No backup reads a node that has left, and it may have confirmed any key.
  const size_t leavers = std::ranges::count_if(cluster_.leavers, [](const Leaver& each) {
    return !each.handed_over && !each.node.member && !each.node.given_up;
  });
  if (silent.empty() && leavers == 0) return names;
  for (const KeyspaceInfo& keyspace : cluster_.keyspaces) {
    const auto missed = [&](const KeyspaceInfo& each) {
      return each.id == keyspace.id && MayBeQuorum(each, silent, leavers);
    };
    if (!ring_.ok() || missed(keyspace) || std::ranges::any_of(cluster_.other_keyspaces, missed))
      names.push_back(keyspace.name);
  }
  return names;
}

std::vector<Stretch> Coverage::RowsOf(const std::string& node) const {
  if (!ring_.ok() || ring_->IndexOf(IdOfNode(node)) < 0) return {Stretch()};
  std::vector<Stretch> rows;
  for (const KeyspaceInfo& keyspace : cluster_.keyspaces) {
    for (const ReplicaRange& range : ReplicationOf(*ring_, keyspace).RangesOf(IdOfNode(node)))
      std::ranges::copy(StretchesOf({keyspace.id, range.begin.value, range.end.value}),
                        std::back_inserter(rows));
  }
  std::ranges::sort(rows, {}, &Stretch::first);
  return rows;
}

Coverage::Sample Coverage::SampleOf(const std::string& node) const {
  Sample sample;
  if (!ring_.ok() || cluster_.keyspaces.empty()) return sample;

  const int member = ring_->IndexOf(IdOfNode(node));
  std::vector<Replication> seen;
  for (const KeyspaceInfo& keyspace : cluster_.keyspaces) {
    const Replication replication = ReplicationOf(*ring_, keyspace);
    if (std::ranges::count(seen, replication) > 0) continue;
    seen.push_back(replication);
    for (size_t i = 0; i < sample.size(); ++i) {
      if (std::ranges::count(replication.HoldersOf(Token{UINT64_MAX / sample.size() * i}), member) > 0)
        sample.set(i);
    }
  }
  return sample;
}

bool MayBeginReading(const Coverage::Sample& node, const Coverage::Sample& begun,
                     const Coverage::Sample& ended) {
  return 2 * (node & begun & ~ended).count() <= node.count();
}

}  // namespace gyre::backup
