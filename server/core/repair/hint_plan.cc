// What is sent for a hint, and to whom.
#include "server/core/repair/hint_plan.h"

#include <algorithm>
#include <span>
#include <utility>

#include "server/core/coordinator/sloppy_quorum.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// The hint may have counted towards W. So it may be erased only once the other replicas provide as many
// copies as that quorum promised; they may be in any region. Returns no receivers until they can.
std::vector<NodeId> ReceiversInsteadOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token,
                                       NodeId target, std::span<const NodeId> replicas) {
  const auto is_down = [&](NodeId node) { return !turn.Up(node) && !turn.layouts.GaveUp(node); };
  if (std::ranges::any_of(replicas, is_down)) return {};
  const Replication replication = turn.reads()->ReplicationOf(keyspace);
  std::vector<NodeId> up = replication.NodesOf(replication.HoldersOf(token));
  std::erase_if(up, [&](NodeId node) { return !turn.Up(node) || node == target; });
  const size_t promised =
      replication.GroupOf(turn.layouts.RegionOf(target)).QuorumSize(Replication::Need::kWrite);
  if (up.size() < promised) return {};
  std::vector<NodeId> others(replicas.begin(), replicas.end());
  std::erase_if(others, [&](NodeId node) { return turn.layouts.GaveUp(node) || node == target; });
  return others;
}

// Empty if the hint cannot be delivered at present.
std::vector<NodeId> ReceiversOfHint(const Turn& turn, const KeyspaceSpec& keyspace, Token token,
                                    NodeId target, bool has_data) {
  ReplicaSet replicas = ReplicaSet::Of(*turn.view(), keyspace, token);
  if (const View* const previous = turn.layouts.other.get()) {
    const KeyspaceSpec* const there = previous->Keyspace(keyspace.id);
    if (there != nullptr) replicas.Join(ReplicaSet::Of(*previous, *there, token));
  }
  const std::span<const NodeId> ids = replicas.ids();
  if (replicas.SlotOf(target) >= 0) {
    if (turn.layouts.GaveUp(target)) return ReceiversInsteadOf(turn, keyspace, token, target, ids);
    if (has_data && turn.conditions.RefusesPuts(target) && !turn.layouts.moving()) {
      std::vector<NodeId> others = ReceiversInsteadOf(turn, keyspace, token, target, ids);
      if (!others.empty()) return others;
    }
    return {target};
  }

  // The key has moved. The nearest current replica gets the hint, and anti-entropy spreads it from there.
  if (replicas.SlotOf(turn.self) >= 0) return {turn.self};
  auto up = std::ranges::find_if(ids, [&](NodeId node) { return turn.Up(node) && !turn.IsFar(node); });
  if (up == ids.end()) up = std::ranges::find_if(ids, [&](NodeId node) { return turn.Up(node); });
  if (up == ids.end()) return {};
  return {*up};
}

// Combines the hint's `data`, which may be nullptr, with this node's row.
absl::StatusOr<CutRecord> WithLocalRow(const Turn& turn, const Replica& replica, const KeyspaceSpec& keyspace,
                                       Token token, const LoadedHint& loaded, const RecordBytes& data) {
  // Only a complete replica receives all deletes of the key, so only its row is sent with a stable cut. Any
  // other row may be refused as too old, and the hint's values must not be refused with it.
  const bool is_replica = ReplicaSet::Of(*turn.reads(), AsRead(turn, keyspace), token).SlotOf(turn.self) >= 0;
  if (!is_replica || !replica.state().IsComplete(loaded.row_key)) return CutRecord{data ? data : loaded.row};
  // Nor may the cut vouch for an old value that only the hint has.
  const Timestamp cut = replica.cuts().cut;
  if (LacksOldValue(loaded.row, data, cut)) return CutRecord{data};
  return MergeAtCuts({loaded.row, cut}, {data, cut}, keyspace.conflict);
}

}  // namespace

HintPlan PlanHint(const Turn& turn, const Replica& replica, const LoadedHint& loaded) {
  using enum HintPlan::Action;
  RowKeyParts parts;
  ParseRowKey(loaded.row_key, parts);
  const Token token{parts.token};
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return {kEraseObsolete};

  // All replicas have had the writes below the garbage-collection watermark. A hint for such a write comes
  // from a disk that was restored from a snapshot, and its values may have been deleted since.
  const auto is_outdated = [&](const RecordBytes& record) {
    return turn.layouts.HasMember(turn.self) && NewestCounter(*record) <= replica.cuts().gc_watermark;
  };
  const RecordBytes data = IsEmptyRecord(loaded.hint) || is_outdated(loaded.hint) ? nullptr : loaded.hint;
  const bool has_row = loaded.row && !(replica.refilling() && is_outdated(loaded.row));

  std::vector<NodeId> receivers = ReceiversOfHint(turn, *keyspace, token, loaded.target, data != nullptr);
  const bool to_target = !receivers.empty() && receivers.front() == loaded.target;
  if (!to_target && data == nullptr) return {kEraseObsolete};
  const absl::StatusOr<CutRecord> combined =
      has_row ? WithLocalRow(turn, replica, *keyspace, token, loaded, data) : CutRecord{data};
  if (!combined.ok()) return {kSkipCorrupt};
  if (combined->record == nullptr) return {kEraseObsolete};
  if (receivers.empty()) return {kAwaitReceivers};
  // A replica that takes the target's place gets only the hint's record.
  return {kSend, std::move(receivers), to_target ? *combined : CutRecord{data}};
}

}  // namespace gyre
