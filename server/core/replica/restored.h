// How a value from a backup is written, so that it never wins against a live write.
//
// A restore finds `cart` absent, and puts the backup's `milk`. Meanwhile the application puts `tea`. If
// `milk` got the time of day, it could replace `tea`, or pass for the newer sibling. It cannot keep its old
// timestamp either: that lies below the stable cut, where a value that replicas lack counts as deleted.
//
// So `milk` gets the lowest timestamp that is allowed, just above the coordinator's write bound:
//
// - If `tea` is stamped above the bound, it wins in every merge, however late it arrives.
// - If not, it is on a replica already (gc/readiness.h). So the coordinator notes the bound, and then
//   reads all replicas that are up. If it finds a value, it keeps that.
//
// The stable cut waits for the operation, so it cannot pass the noted bound meanwhile. Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "ring/replication.h"
#include "server/core/layout/layout.h"
#include "server/core/layout/quorum.h"
#include "storage/causal/record.h"

namespace gyre {

// So many replicas of a group must answer that read. Then it meets every write that had the keyspace's W.
inline int ReadersBeforeRestore(const Replication& replication) {
  using enum Replication::Need;
  return static_cast<int>(std::max(replication.QuorumSize(kMajority), replication.MeetingEvery(kWrite)));
}

// With local quorums, `tea` may be in another region only. So each group must answer, as far as it is not
// given up. Returns the region of one that has not. `answers` has a slot for each of `replicas`.
inline std::optional<std::string_view> UnreadRegion(const View& view, const KeyspaceSpec& keyspace,
                                                    std::span<const NodeId> replicas, const Quorum& answers) {
  const Replication replication = view.ReplicationOf(keyspace);
  if (!replication.has_several_groups()) return std::nullopt;
  for (const Replication& group : replication.Groups()) {
    int read = 0;
    int left = 0;
    for (int slot = 0; slot < answers.replicas(); ++slot) {
      const NodeId node = replicas[static_cast<size_t>(slot)];
      if (view.ring.RegionOf(node) != group.home() || view.layout.GaveUp(node)) continue;
      ++left;
      if (answers.SaidYes(slot)) ++read;
    }
    if (read < std::min(left, ReadersBeforeRestore(group))) return group.home();
  }
  return std::nullopt;
}

// A node's own counters cannot go back, so each restored dot has an actor to itself. No node has the id 0, so
// a live write also wins a tie.
inline Actor RestoringActor(const WriteId& id, Timestamp counter) {
  const uint64_t folded = id.high ^ id.low ^ counter.bits() * 0x9e3779b97f4a7c15;
  return {0, std::max(static_cast<uint32_t>(folded ^ folded >> 32), uint32_t{1})};  // {0, 0} is for registers
}
inline bool IsRestoring(const Actor& actor) { return actor.node == 0 && actor.incarnation != 0; }

// Adds `version` to `record`, and chooses its dot. It adds nothing if the key has a value at `now_ms`,
// other than restored siblings, or if an attempt of this put has arrived before. REQUIRES: `bound` and the
// record's counters are below kTimestampMax.
inline void ApplyRestored(Record& record, Version version, Timestamp bound, uint64_t now_ms,
                          ConflictRule rule) {
  const bool last_write_wins = rule == ConflictRule::kLastWriteWins;
  if (version.retried) MarkRetried(record, version.write_id);
  if (std::ranges::count(record.versions, version.write_id, &Version::write_id) > 0) return;
  for (const Version* const there : VisibleVersions(record, now_ms)) {
    if (last_write_wins || !IsRestoring(there->dot.actor)) return;
    bound = std::max(bound, there->dot.counter);  // Siblings keep the order in which they arrive.
  }
  // It must beat the tombstone, or the record's floor. A live write below that has lost anyway.
  bound = std::max(bound, last_write_wins ? record.seen.Max() : FloorOf(record.seen).counter);
  version.dot = {RestoringActor(version.write_id, bound.Next()), bound.Next()};
  const CausalContext nothing_seen;
  Record restored;
  ApplyPut(restored, std::move(version), &nothing_seen, rule);
  record = record.empty() ? std::move(restored) : Merge(record, restored, rule);
}

}  // namespace gyre
