// The world of one simulation: virtual time, chance, what is to happen, the trace and the digest.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "server/core/base/time.h"
#include "tests/sim/world/excuses.h"
#include "tests/sim/world/random.h"

namespace gyre::sim {

// What is counted, so that a run in which nothing happened does not pass for a good one.
enum class Count : uint8_t {
  kOk,
  kRefused,
  kUnknown,
  kReads,
  kScans,
  kRanges,
  kRetries,
  kFallbacks,
  kHints,
  kLost,
  kDoubled,
  kCrashes,
  kOrderlyStops,
  kDisksLost,
  kRot,
  kPartitions,
  kPauses,
  kClockJumps,
  kCommitsFailed,
  kReadsFailed,
  kDiskFull,
  kLayouts,
  kMovements,
  kAborts,
  kNodesRemoved,
  kRemovedAway,
  kCollected,
  kRegisterCalls,
  kRetriesTold,
  kOffers,
  kOrderedWrites,
  kTurns,
  // Lasting losses, from here on.
  kDeaths,
  kStoresLost,
  kCopies,
  kCopiesNoticed,
  kGiveUps,
  kTakeOvers,
  kReplaced,
  kZombies,
  // Only in recoveries, from here on.
  kSilentLosses,
  kRottenBlocks,
  kDamageAccepted,
  kOneWayCuts,
  kChangesOfN,
  kGivenUpRemoved,
  kOldVersions,
  kKeyspacesInMoves,
  kVetted,
  // Only with watchers, from here on.
  kWatchEvents,
  kWatchResets,
  kWatchedKeys,
  kWatchedKeysLost,
  // Only in aftermaths, from here on.
  kRestoreRaces,
  kFallbackSiblings,
  kKilobytesLacked,
  kKilobytesCarried,
  // Only beside an impaired node, or with any client.
  kCallsDue,
  kExpiredBesideFull,
  kLateAttempts,
  // Only with sets.
  kMembersPresent,
  kMembersAbsent,
  // Only with regions, from here on. A valid batch needs those up to kLocalCalls.
  kRegionCuts,
  kRegionCutsOneWay,
  kRegionsLost,
  kChangesOfCopies,
  kChangesOfHome,
  kChangesOfQuorums,
  kFallbacksInMoves,
  kStoresLostInMoves,
  kMovesBesideEmptyMembers,
  kCallsWithoutCopies,
  kLocalCalls,
  kSlowLinks,
  kRegionsAdded,
  kRegionsRemoved,
};
inline constexpr std::array kCountNames = {"ok",
                                           "refused",
                                           "unknown",
                                           "reads",
                                           "scans",
                                           "ranges",
                                           "retries",
                                           "writes on fallbacks",
                                           "hints delivered",
                                           "lost",
                                           "doubled",
                                           "crashes",
                                           "of them orderly stops",
                                           "disks lost",
                                           "disks rotten",
                                           "partitions",
                                           "pauses",
                                           "clock jumps",
                                           "commits failed",
                                           "reads failed",
                                           "disks full",
                                           "layouts",
                                           "movements",
                                           "aborts",
                                           "nodes removed",
                                           "of them while away",
                                           "records collected",
                                           "linearizable calls",
                                           "more told by a retry",
                                           "offers of short rounds",
                                           "writes judged for their order",
                                           "turns",
                                           "deaths",
                                           "stores lost beside others",
                                           "older copies",
                                           "of them noticed",
                                           "give-ups",
                                           "take-overs",
                                           "given-up members replaced",
                                           "given-up nodes back",
                                           "silent losses",
                                           "rotten blocks",
                                           "rebuilds with consent",
                                           "one-way cuts",
                                           "changes of N",
                                           "given-up members removed",
                                           "older versions",
                                           "changes of keyspaces in rebalances",
                                           "rows vetted",
                                           "events of watchers",
                                           "resets",
                                           "watched keys compared",
                                           "of them excused by a lost write",
                                           "keys both restored and written",
                                           "values of fallbacks that got a sibling",
                                           "kB lacked behind slow links",
                                           "kB carried for them",
                                           "calls that had to succeed",
                                           "values expired beside a full disk",
                                           "late attempts",
                                           "members of sets found present",
                                           "found absent",
                                           "regions cut off",
                                           "of them one way",
                                           "regions lost for good",
                                           "changes of copies",
                                           "of homes",
                                           "of kinds of quorum",
                                           "writes on fallbacks in rebalances",
                                           "stores lost in rebalances",
                                           "rebalances beside members without copies",
                                           "calls in regions without copies",
                                           "local calls timed",
                                           "slow links",
                                           "regions added",
                                           "regions removed"};
using Counts = std::array<uint64_t, kCountNames.size()>;

// What decides the faults and calls of a simulation.
enum class SimulationKind : uint8_t {
  kScripted,    // the test that owns the World; disks draw no cache misses, slow reads or reserves
  kStorm,       // many overlapping faults on a few busy keys
  kRecoveries,  // faults during the recovery from other faults (recoveries.h)
  kPutPages,    // as kRecoveries, and most puts are first tried as pages
  kAftermath,   // one fault on a calm cluster (aftermath/aftermath.h)
  kImpaired,    // calls beside one impaired node (impaired/impaired.h)
  kAnyClient,   // clients with any timeout and any clock (sdk/any_client.h)
};

class World {
 public:
  World(uint64_t seed, bool tracing, int64_t slower = 1, SimulationKind kind = SimulationKind::kScripted,
        bool watchers = false)
      : random_(seed), tracing_(tracing), slower_(slower), kind_(kind), watchers_(watchers) {}

  Instant now() const { return now_; }
  Random& random() { return random_; }
  bool scripted() const { return kind_ == SimulationKind::kScripted; }
  bool recoveries() const { return kind_ == SimulationKind::kRecoveries || put_pages(); }
  bool put_pages() const { return kind_ == SimulationKind::kPutPages; }
  bool watchers() const { return watchers_; }
  bool sets() const { return sets_; }
  void PlaySets() { sets_ = true; }
  bool regions() const { return regions_; }
  void PlayRegions() { regions_ = true; }
  // As in a real cluster, a node that is no member has no links.
  bool only_members_link() const { return recoveries() || regions_; }
  int64_t wall_ms() const {
    return 1'700'000'000'000 + now_.time_since_epoch().count() / 1000;
  }  // of a clock that is right
  // What lies so far apart, or lasts so long, where calls and faults come as fast as they can.
  Duration Slowly(Duration usual) const { return usual * slower_; }

  // Events of one moment happen in the order in which they were asked for.
  void At(Instant when, std::function<void()> what) {
    events_.push({std::max(when, now_), ++sequence_, std::move(what)});
  }
  void In(Duration delay, std::function<void()> what) { At(now_ + delay, std::move(what)); }
  // Runs what is due until `end`, or until something is violated.
  void RunUntil(Instant end) {
    while (ok() && !events_.empty() && events_.top().at <= end) {
      Event event = std::move(const_cast<Event&>(events_.top()));
      events_.pop();
      now_ = event.at;
      event.what();
    }
    now_ = std::max(now_, end);
  }

  // Runs until `met`, which is asked `every` so often. False if it is not within `patience`, or something is
  // violated.
  bool Await(const std::function<bool()>& met, Duration patience, Duration every) {
    for (const Instant end = now_ + patience; ok() && now_ < end; RunUntil(now_ + every)) {
      if (met()) return true;
    }
    return false;
  }

  // `text` returns a line; it is called only when somebody reads.
  void Trace(const std::string& who, auto text) {
    if (tracing_) Print(who, text());
  }
  void Violated(const std::string& sentence);
  bool ok() const { return violations_.empty(); }
  const std::vector<std::string>& violations() const { return violations_; }

  // Of everything that can be observed from outside the nodes.
  void Observe(uint64_t fact) {
    digest_ = (digest_ ^ fact) * 0x9fb21c651e98df25;
    digest_ ^= digest_ >> 32;
  }
  uint64_t digest() const { return digest_; }

  void Add(Count what, uint64_t n = 1) { counts_[static_cast<size_t>(what)] += n; }
  const Counts& counts() const { return counts_; }
  Verdicts& verdicts() { return verdicts_; }

 private:
  struct Event {
    Instant at;
    uint64_t sequence = 0;
    std::function<void()> what;
    bool operator>(const Event& other) const {
      return std::pair(at, sequence) > std::pair(other.at, other.sequence);
    }
  };
  void Print(const std::string& who, const std::string& text) const;

  Random random_;
  bool tracing_;
  int64_t slower_;
  SimulationKind kind_;
  bool watchers_;
  bool sets_ = false;
  bool regions_ = false;
  Instant now_;
  uint64_t sequence_ = 0;
  std::priority_queue<Event, std::vector<Event>, std::greater<>> events_;
  uint64_t digest_ = 0;
  Counts counts_ = {};
  Verdicts verdicts_;
  std::vector<std::string> violations_;
};

}  // namespace gyre::sim
