// Lasting losses: what an operator can do about nodes that never return, and what that may cost.
//
// A give-up adds the nodes to Layout::given_up (GivenUp, in layout_line.h). From then on:
// - every member drops their messages and refuses their links, and they end when they hear of it;
// - the stable cut, refills and rebalances no longer wait for them;
// - hints for them go to the other replicas;
// - they keep their tokens and their place among the voters, and count as down until a plan replaces or
//   removes them. No row moves before that;
// - a rebalance that they would leave without a majority of some new replicas goes back (needed.h).
//
// Pure functions of the active layouts and of what one node knows of the others. `gyre cluster status` prints
// their answers, and the simulated operator does what they say and nothing else.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/layout/layouts.h"
#include "server/core/layout/plan.h"

namespace gyre {

struct Advice {
  enum class Kind : uint8_t {
    kTakeOver,
    kGiveUp,
    kAcceptLoss,
    kAcceptDamage,
    kReplace,
    kRestoreLink,
    kUpgrade
  };
  Kind kind = Kind::kGiveUp;
  std::vector<NodeId> nodes;  // sorted; of a take-over those to keep, otherwise those that it is about
  std::string problem;
  std::string command;
};
std::string_view NameOf(Advice::Kind kind);  // as in the command: "give-up"

struct Diagnosis {
  std::string layout_blocked;  // why no layout can be chosen now; empty: one can
  std::vector<NodeId> away;    // sorted; the members and voters that are neither up nor given up
  std::vector<Advice> advice;  // the first step first
};
// `taking_over`: this node has promised a take-over, which has not ended. REQUIRES: layouts.view.
Diagnosis Diagnose(const Layouts& layouts, const ClusterStatistics& statistics, bool taking_over);

// What the operator is told before nodes are given up.
struct Farewell {
  std::vector<NodeId> given_up;  // sorted
  // For each keyspace in which a write that reached its quorum may be on none of the remaining stores.
  struct Loss {
    uint32_t keyspace = 0;
    std::string sentence;
  };
  std::vector<Loss> loss;
  std::vector<std::string> warnings;
};

// INVALID_ARGUMENT: no node is named, or one never was a member. FAILED_PRECONDITION: one of them runs, no
// majority of the voters would be left, or a member is too old for what follows (ring/features.h).
// REQUIRES: layouts.view; `nodes` is sorted.
absl::StatusOr<Farewell> PlanGiveUp(const Layouts& layouts, const std::vector<NodeId>& nodes,
                                    const ClusterStatistics& statistics);

// INVALID_ARGUMENT: a kept node is no member. FAILED_PRECONDITION: a kept node is not up or is given up; a
// member that runs is not kept, or is too old. REQUIRES: layouts.view; `kept` is sorted.
absl::StatusOr<Farewell> PlanTakeOver(const Layouts& layouts, const std::vector<NodeId>& kept,
                                      const ClusterStatistics& statistics);

// Why the change from `base` to `next` could not be chosen or would stand still, each with what would work.
// `forced`: sorted; the nodes that are given up with it.
std::vector<std::string> ObstaclesTo(const View& base, const View& next, const std::vector<NodeId>& forced,
                                     const ClusterStatistics& statistics);

}  // namespace gyre
