// What each release has added that older nodes would get wrong. No other file compares versions.
//
// Features go by a node's version, and not by facts of their own, because an old node hands on by gossip
// only the facts that it knows. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace gyre {

// A release as one number, 1000 * major + minor: 0.3.1 has level 3. 0 stands for an unknown one.
using ReleaseLevel = uint32_t;
inline constexpr ReleaseLevel kOwnLevel = 4;

struct Feature {
  // What becomes of a member whose version was never heard.
  enum class Unknown : uint8_t { kBlocks, kPasses };
  // What becomes of a member that is down. If it counts, then with the version that it had last.
  enum class Away : uint8_t { kCounts, kPasses };

  ReleaseLevel since;
  Unknown unknown;
  Away away;
  std::string_view needs;   // begins an error
  std::string_view advice;  // ends it
};

namespace feature {

using Unknown = Feature::Unknown;
using Away = Feature::Away;

// These change the layout for good, so they are not risked on a guess.
inline constexpr Feature kPartitions = {2, Unknown::kBlocks, Away::kCounts, "partitions need",
                                        "Upgrade or start those first"};
inline constexpr Feature kLinearizable = {2, Unknown::kBlocks, Away::kCounts, "linearizable keyspaces need",
                                          "Upgrade or start those first"};
// Also take-overs and the return of lost votes. They are for when members are down, so those cannot count.
inline constexpr Feature kGiveUp = {3, Unknown::kBlocks, Away::kPasses, "a cluster that gives up nodes needs",
                                    "Upgrade or start those first"};

// Clients may rely on these already. They must go on when a node of 0.3, which stored no versions, is
// upgraded while a member is down.
inline constexpr Feature kLargePartitions = {3, Unknown::kPasses, Away::kCounts, "large partitions need",
                                             "Upgrade it, or split the partition"};
inline constexpr Feature kSumBounds = {
    3, Unknown::kPasses, Away::kCounts, "the bounds of an add need",
    "Upgrade it, or read the counter and put the sum on the condition of its version"};
inline constexpr Feature kKeepExpiry = {3, Unknown::kPasses, Away::kCounts, "keep_expiry needs",
                                        "Upgrade it, or read the key and give its expiry"};
inline constexpr Feature kNotAfter = {3, Unknown::kPasses, Away::kCounts, "not_after_ms needs",
                                      "Upgrade it, or leave that out"};
inline constexpr Feature kSettledPages = {3, Unknown::kPasses, Away::kCounts, "settled pages need",
                                          "Upgrade it, or get each key of the page"};

// A refill or a rebalance that goes on past rows that a source cannot read.
inline constexpr Feature kRecoveryPastDamage = {4, Unknown::kPasses, Away::kPasses,
                                                "a recovery past damage needs", "Upgrade it"};

// An older newcomer hands nothing over, so nobody waits for it.
inline constexpr Feature kHandOverAfterAbort = {4, Unknown::kPasses, Away::kCounts,
                                                "a newcomer that hands over its rows after an abort needs",
                                                "Upgrade it"};

inline constexpr Feature kGoingBack = {4, Unknown::kPasses, Away::kPasses,
                                       "giving up the new replicas of a rebalance needs",
                                       "Upgrade it, or run gyre cluster moves abort instead"};

}  // namespace feature

// 0 unless `version` begins with MAJOR.MINOR, both below 1000.
ReleaseLevel LevelOf(std::string_view version);
// The first version of that level, as "0.3.0".
std::string FirstVersionAt(ReleaseLevel level);

// Whether `version` is known to be too old for the feature.
bool Predates(const Feature& feature, std::string_view version);
// Whether a member forbids the feature, by the rules of its row. `version` is empty if it was never heard.
bool HoldsBack(const Feature& feature, std::string_view version, bool away = false);

// "`node` runs 0.2.0; ", or that it has not said its version.
std::string WhatItRuns(const std::string& node, std::string_view version);
// The text of the error. `culprits` is WhatItRuns of one member, or of several in a row.
std::string WhyHeldBack(const Feature& feature, const std::string& culprits);

}  // namespace gyre
