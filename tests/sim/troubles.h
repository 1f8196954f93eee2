// What can happen in a round of a recovery, and in which orders it is drawn.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "tests/sim/world/random.h"

namespace gyre::sim {

enum class Trouble : uint8_t {
  // Faults.
  kStopMember,
  kStopNewcomers,
  kStartMembers,
  kStartAll,
  kKillMember,
  kKillNewcomers,
  kLoseDisk,
  kOlderCopy,
  kSilentLoss,
  kRot,
  kOneWayCut,
  // Commands.
  kAnyRebalance,
  kAdd,
  kReplaceOne,
  kReplaceRunning,
  kRemoveGivenUp,
  kPauseMoves,
  kFinishMoves,
  kAbort,
  kGiveUp,
  kTakeOver,
  kKeyspace,
  kFollowAdvice,
  // Clients.
  kPuts,
  kGets,
  kDeleteAndRest,
  // Only by DrawKeyspacesInRebalance.
  kCreateKeyspace,
  kSetKeyspace,
  kDropKeyspace,
  kResumeMoves,
  // Only by DrawShrinkingBelowN.
  kRaiseN,
  kShrink,
  kShrinkOntoEmpty,
  kShrinkOntoCopy,
  kStayerLosesDisk,
  // Only by DrawTroublesOfRegions.
  kCutOffRegion,
  kJoinRegions,
  kKillRegion,
  kRegroup,
};
inline constexpr std::array kTroubleNames = {"stop a member",
                                             "stop the newcomers",
                                             "start the old members",
                                             "start all",
                                             "kill a member",
                                             "kill the newcomers",
                                             "lose a disk",
                                             "older copy",
                                             "silent loss",
                                             "rot",
                                             "one-way cut",
                                             "any rebalance",
                                             "add",
                                             "replace one",
                                             "replace the running",
                                             "remove the given-up",
                                             "pause moves",
                                             "finish moves",
                                             "abort",
                                             "give up",
                                             "take over",
                                             "keyspace",
                                             "follow the advice",
                                             "puts",
                                             "gets",
                                             "delete and rest",
                                             "create a keyspace",
                                             "change a keyspace",
                                             "drop a keyspace",
                                             "resume moves",
                                             "raise N",
                                             "shrink",
                                             "shrink onto an empty disk",
                                             "shrink onto an older copy",
                                             "a member that stays loses its disk",
                                             "cut off a region",
                                             "join the regions",
                                             "kill a region",
                                             "change copies, homes or quorums"};

inline Trouble DrawOneOf(Random& random, const std::vector<Trouble>& some) {
  return some[random.Below(some.size())];
}

inline Trouble DrawAny(Random& random) {
  return static_cast<Trouble>(random.Below(static_cast<uint64_t>(Trouble::kCreateKeyspace)));
}

inline Trouble DrawJoin(Random& random) {
  using enum Trouble;
  return DrawOneOf(random, {kAdd, kAdd, kReplaceOne, kReplaceRunning});
}

// The newcomers die before they have their rows, and are given up.
inline std::vector<Trouble> DrawDeathOfNewcomers(Random& random) {
  using enum Trouble;
  return {kPauseMoves,
          DrawJoin(random),
          kKillNewcomers,
          kGiveUp,
          kFinishMoves,
          kGets,
          DrawOneOf(random, {kRemoveGivenUp, kFollowAdvice}),
          kGets};
}

// Keyspaces with rows come and go during a rebalance, which then ends in any of its ways.
inline std::vector<Trouble> DrawKeyspacesInRebalance(Random& random) {
  using enum Trouble;
  const auto change = [&] { return DrawOneOf(random, {kCreateKeyspace, kSetKeyspace, kDropKeyspace}); };
  const auto loss = [&] { return DrawOneOf(random, {kLoseDisk, kOlderCopy, kRot, kStopMember}); };
  const std::vector<Trouble> ends[] = {
      {kAbort, change()},
      {loss(), change(), kAbort},
      {kStopNewcomers, kAbort, change(), kDeleteAndRest},
      {kKillNewcomers, kGiveUp, change(), kFinishMoves},
      {kKillMember, kGiveUp, change(), kTakeOver, kPuts, kFinishMoves},
      {loss(), change(), kPuts, kFinishMoves},
      {kStopNewcomers, kResumeMoves, change(), kPuts, kStartAll, change()},
      {kResumeMoves, change(), DrawAny(random), change(), DrawAny(random)},
  };
  std::vector<Trouble> troubles = {kPauseMoves, random.Chance(0.6) ? DrawJoin(random) : kAnyRebalance,
                                   kCreateKeyspace, kPuts, change()};
  for (const Trouble trouble : ends[random.Below(std::size(ends))]) troubles.push_back(trouble);
  return troubles;
}

// The cluster shrinks to fewer members than N, and may grow again.
inline std::vector<Trouble> DrawShrinkingBelowN(Random& random) {
  using enum Trouble;
  const std::vector<Trouble> plots[] = {
      {kShrinkOntoEmpty},
      {kShrinkOntoEmpty, kFinishMoves, kAdd},
      {kShrinkOntoCopy},
      {kStopMember, kPuts, kShrink},
      {kPauseMoves, kShrink, kStayerLosesDisk, DrawOneOf(random, {kFinishMoves, kFinishMoves, kAbort})},
  };
  std::vector<Trouble> troubles = plots[random.Below(std::size(plots))];
  if (random.Chance(0.7)) troubles.insert(troubles.begin(), kRaiseN);
  troubles.push_back(kGets);
  return troubles;
}

// A region is cut off or lost, or keyspaces change their groups, and a second trouble meets that.
inline std::vector<Trouble> DrawTroublesOfRegions(Random& random) {
  using enum Trouble;
  const auto loss = [&] { return DrawOneOf(random, {kLoseDisk, kLoseDisk, kOlderCopy, kSilentLoss, kRot}); };
  const auto end = [&] { return DrawOneOf(random, {kAbort, kFinishMoves}); };
  const std::vector<Trouble> plots[] = {
      {kCutOffRegion, kPuts, loss(), kDeleteAndRest, loss()},
      {kCutOffRegion, loss(), loss(), kPuts, kGets, kJoinRegions, DrawAny(random)},
      {kCutOffRegion, kPuts, kJoinRegions, kRegroup, DrawAny(random), end()},
      {kCutOffRegion, kPuts, DrawOneOf(random, {kKillRegion, kGiveUp}), kFollowAdvice},
      {kPauseMoves, kRegroup, kPuts, loss(), end(), kRegroup},
      {kPauseMoves, kRegroup, kStopMember, kPuts, kCreateKeyspace, kPuts, end(), kStartAll},
      {kPauseMoves, kRegroup, kPuts, kCutOffRegion, kAbort, kDeleteAndRest, kJoinRegions, kRegroup},
      {kRegroup, kPuts, kKillRegion, kFollowAdvice},
      {kRegroup, loss(), kGets, kFinishMoves, kRegroup, loss()},
      {kAdd, kFinishMoves, kRegroup, kFinishMoves, kDeleteAndRest, kOlderCopy, kRegroup},
  };
  std::vector<Trouble> troubles = plots[random.Below(std::size(plots))];
  troubles.push_back(kGets);
  return troubles;
}

// Pure chance would seldom get six steps in the right order. So most rounds follow a plot, which chance then
// cuts and adds to.
inline std::vector<Trouble> DrawTroubles(Random& random) {
  using enum Trouble;
  const auto any = [&] { return DrawAny(random); };
  const auto one_of = [&](const std::vector<Trouble>& some) { return DrawOneOf(random, some); };
  const auto loss = [&] { return one_of({kKillMember, kLoseDisk, kOlderCopy, kSilentLoss, kRot}); };
  const auto join = [&] { return DrawJoin(random); };
  const std::vector<Trouble> plots[] = {
      {any(), any(), any(), any(), any(), any()},
      {kAnyRebalance, any(), any(), any(), any()},
      {kAnyRebalance, kPuts, kFinishMoves, kAnyRebalance},
      {kAnyRebalance, loss(), any(), kAnyRebalance},
      {loss(), loss(), any()},
      {kSilentLoss, one_of({kGets, kPuts, kPuts}), one_of({kOlderCopy, kRot, kAnyRebalance})},
      {kRot, kSilentLoss, kPuts},
      {kRot, kLoseDisk},
      {kKillMember, kRot, kFollowAdvice},
      DrawDeathOfNewcomers(random),
      {join(), kFinishMoves, kKillNewcomers, one_of({kRot, kGets}), kGiveUp, kTakeOver, kRemoveGivenUp},
      {kPauseMoves, join(), kPuts, one_of({kLoseDisk, kLoseDisk, kOlderCopy}), kAbort},
      {kPauseMoves, join(), kStopMember, kPuts, one_of({kStopNewcomers, kStopNewcomers, kGets}),
       kStartMembers, kAbort, kDeleteAndRest},
      {kPauseMoves, join(), kPuts, kStopNewcomers, kAbort, kDeleteAndRest, kStopMember, kAdd, kFinishMoves,
       kPuts},
      {kStopMember, kReplaceRunning, kFinishMoves, kOlderCopy},
  };
  std::vector<Trouble> troubles;
  for (const Trouble trouble : plots[random.Below(std::size(plots))]) {
    if (random.Chance(0.1)) troubles.push_back(any());
    if (random.Chance(0.95)) troubles.push_back(trouble);
  }
  return troubles;
}

}  // namespace gyre::sim
