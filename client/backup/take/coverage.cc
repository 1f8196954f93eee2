// Asks the ring.
#include "client/backup/take/coverage.h"

#include <algorithm>

#include "client/admin/cluster_ring.h"

namespace gyre::backup {
namespace {

NodeId IdOfNode(const std::string& text) {
  NodeId id;
  return ParseNodeId(text, id) ? id : NodeId();
}

}  // namespace

Coverage::Coverage(ClusterInfo cluster) : cluster_(std::move(cluster)), ring_(RingOf(cluster_)) {}

// Fallbacks count towards W, too. While data moves, writes have also gone by a ring that is not known here.
size_t Coverage::MostOnOneKey(const KeyspaceInfo& keyspace, const std::set<NodeId>& nodes) const {
  if (cluster_.active_layouts > 1) return nodes.size();
  const bool has_fallbacks = !keyspace.strict && keyspace.conflict != "linearizable";
  const size_t holders = has_fallbacks ? Ring::kPreferencesMax : ReplicationOf(*ring_, keyspace).copies();
  const auto counts = [&](MemberIndex member) { return nodes.contains(ring_->members()[member].id); };
  size_t most = 0;
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc)
    most = std::max<size_t>(most, std::ranges::count_if(ring_->PrimariesOfArc(arc, holders), counts));
  return most;
}

std::vector<std::string> Coverage::MayMissWrites(const std::set<std::string>& unread) const {
  std::set<NodeId> silent;
  for (const NodeStatus& node : cluster_.nodes) {
    if (node.member && (unread.contains(node.id) || node.given_up || node.filling))
      silent.insert(IdOfNode(node.id));
  }
  std::vector<std::string> names;
  // No backup reads a node that has left, and it may have confirmed any key.
  const size_t leavers = std::ranges::count_if(cluster_.leavers, [](const Leaver& each) {
    return !each.handed_over && !each.node.member && !each.node.given_up;
  });
  if (silent.empty() && leavers == 0) return names;
  for (const KeyspaceInfo& keyspace : cluster_.keyspaces) {
    using enum Replication::Need;
    const Replication::Need need = keyspace.conflict == "linearizable" ? kMajority : kWrite;
    if (!ring_.ok() ||
        MostOnOneKey(keyspace, silent) + leavers >= ReplicationOf(*ring_, keyspace).QuorumSize(need))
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
