// What each release has added that older nodes would get wrong. No other file compares versions.
//
// What earlier releases have added needs no check between nodes (kServing), but an SDK may meet them:
//   0.2  partitions and ranges; linearizable keyspaces, with conditions and adds
//   0.3  give-ups, take-overs, large partitions, bounds of adds, keep_expiry, not_after_ms, settled pages
//   0.4  recoveries past damage, handovers after an abort, changes of keyspaces during a rebalance
//   0.5  names of nodes and machines, comparisons before a cluster shrinks below N
//   0.6  reasons of errors, the disk space that a linearizable write needs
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
inline constexpr ReleaseLevel kOwnLevel = 7;

struct Feature {
  ReleaseLevel since;
  std::string_view needs;   // begins an error
  std::string_view advice;  // ends it
};

namespace feature {

// Only neighbouring releases serve together. A node has no link with an older one, and chooses no layout in
// which an older one takes part.
inline constexpr Feature kServing = {kOwnLevel - 1, "a cluster with nodes of this release needs",
                                     "Upgrade all nodes by one release at a time"};

// A node that gets no link still takes part in gossip, so nodes check the next two features.

// An older new replica begins rounds before the old replicas know its layout (voter_recovery.h).
inline constexpr Feature kVotesByRange = {4, "a vote without an answer from every member needs",
                                          "Upgrade it"};

// An older node would miss its heartbeats, and forget the row counts that it leaves out.
inline constexpr Feature kBriefGossip = {4, "brief gossip needs", "Upgrade it"};

// Only the SDK and the tools check the remaining features, because they may meet a cluster of any release.

// An older node would create such a keyspace without its rule.
inline constexpr Feature kKeyspaceRules = {2, "partitions and linearizable keyspaces need", "Upgrade it"};

inline constexpr Feature kBackupHold = {4, "a point-in-time backup needs", "Upgrade it"};

// An older replica would drop the page, and get its rows only as hints.
inline constexpr Feature kPutPages = {4, "a page of puts needs", "Put the keys one by one"};

// An older node lists no changes, and does not know the call.
inline constexpr Feature kWatching = {4, "a watch needs", "Upgrade it, or poll"};

// An older node neither relays a watcher's long poll, nor answers one that a peer relays.
inline constexpr Feature kRelayedWatch = {5, "a watch through another node needs",
                                          "Upgrade it, or let the client reach each node's own address"};

// An older node never rebuilds a store that has the only replica of some keys.
inline constexpr Feature kAcceptDamage = {5, "accepting damage needs", "Upgrade it first"};

// An older node refuses a layout that names a region.
inline constexpr Feature kRegions = {5, "regions need", "Upgrade it first"};

// An older node does not answer a member that wants to stop.
inline constexpr Feature kClaimedStops = {5, "a claimed stop needs",
                                          "Stop one node at a time, after gyre cluster can-restart"};

// An older node stamps a restored value with the time of day.
inline constexpr Feature kYieldingRestore = {5, "a restore beside live writes needs",
                                             "Stop those writes, or upgrade all nodes first"};

// An older node applies a delayed attempt of a write, however late it arrives.
inline constexpr Feature kTimestampLimits = {6, "failover of last-write-wins puts needs", "Upgrade it"};

}  // namespace feature

// 0 unless `version` begins with MAJOR.MINOR, both below 1000.
ReleaseLevel LevelOf(std::string_view version);
// The first version of that level, as "0.3.0".
std::string FirstVersionAt(ReleaseLevel level);

// Whether `version` is known to be too old for the feature. An empty version was never heard, and is not.
bool Predates(const Feature& feature, std::string_view version);

// The text of the error, for a `node` whose `version` predates the feature.
std::string WhyHeldBack(const Feature& feature, const std::string& node, std::string_view version);

}  // namespace gyre
