// Whether some members may stop together: every key must keep its read and its write quorum without them.
//
// `gyre cluster can-restart` applies this rule to the status, and a node that claims its stop applies it to
// the members' answers. With regions, only the quorum groups of the stopping members are judged. So E1 may
// stop while the west is away, unless a keyspace counts its quorums across both.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ring/replication.h"

namespace gyre {

// What decides whether a member counts towards a quorum.
struct MemberFitness {
  std::string unfit = {};                     // ends a sentence that begins "node A"; empty: it is fit
  std::vector<NodeId> cut_from = {};          // members that run, but with which it has no link
  std::map<NodeId, uint64_t> hints_for = {};  // the hints that it holds, by the node that lacks them
};
using ClusterFitness = std::map<NodeId, MemberFitness>;  // a member without an entry is down

inline constexpr char kUnfitGivenUp[] =
    "was given up, and counts as a replica that is down until it is replaced or removed";
inline constexpr char kUnfitWithoutAck[] = "has yet to ack the rebalance";

// MemberFitness::unfit of a node that is up. `facts` is the core's NodeFactsValue, or the SDK's NodeStatus.
std::string UnfitByFacts(const auto& facts) {
  if (!facts.stop_claimed_by.empty()) return "is about to stop, as " + facts.stop_claimed_by + " has claimed";
  if (facts.filling) return "fills its store and answers no reads";
  if (facts.damaged) return "has a damaged store, and cannot read all its rows";
  if (facts.abstains) return "has no vote in linearizable keyspaces";
  if (!facts.refuses_writes.empty()) return "refuses writes";
  return "";
}

struct PlacedKeyspace {
  std::string name;
  Replication replication;
};

// A sentence for each keyspace of one layout that would lack a quorum. `replicas` is the word for them in
// those sentences, such as "old replicas".
std::vector<std::string> ObstaclesToStop(const std::set<NodeId>& stopping,
                                         const std::vector<PlacedKeyspace>& keyspaces,
                                         const ClusterFitness& fitness, std::string_view replicas);

}  // namespace gyre
