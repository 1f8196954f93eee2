// Which keys of each keyspace still have their quorums, by the keyspace's own N, R and W.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "client/console/survey.h"

namespace gyre::health {

struct Quorums {
  std::string keyspace;
  Copies placement = Copies(1);
  bool sloppy = false;  // Fallback nodes count towards W.
  int64_t copies = 0;   // N in all regions together, or the number of members if that is less.
  // With local quorums, these are the smallest of any region.
  int64_t read_quorum = 0;
  int64_t write_quorum = 0;
  // How many more undamaged replicas every key can lose, and keep both quorums without fallback nodes.
  // Negative if some key has too few already.
  int64_t spare = INT64_MAX;

  // Fractions of the ring.
  double unreadable = 0;
  double unwritable = 0;
  double needs_damaged = 0;  // A read quorum needs a damaged store.
  double exposed = 0;        // The missing replicas are a write quorum, so a write may be on them alone.

  // The regions whose clients lack a quorum for some keys, as the answering node sees it.
  std::set<std::string> fails_in = {};
};

inline bool IsUp(const v1::Node& node) { return node.state() == v1::Node::UP && !node.given_up(); }
inline bool IsReadable(const v1::Node& node) { return IsUp(node) && !node.facts().filling(); }
// A node whose disk stalls may stop its gossip, but it still reports the stall over its links.
inline bool RefusesWrites(const v1::Node& node) {
  return node.state() != v1::Node::DOWN && !node.given_up() && !node.facts().refuses_writes().empty();
}
inline bool IsDamaged(const v1::Node& node) {
  return node.facts().damaged() || node.facts().compactions_stopped();
}

// The same as now, unless a rebalance changes them.
Copies OldCopiesOf(const v1::Keyspace& keyspace, const v1::ClusterStatusReply& status);

// One for each keyspace, or none without a ring. During a rebalance, each figure is the worse one of the
// placements that calls use. With regions, it is the worst of those that can be reached. A region that is cut
// off may well serve its clients, so it counts only for `exposed` and `fails_in`.
std::vector<Quorums> QuorumsOf(const Survey& survey);

}  // namespace gyre::health
