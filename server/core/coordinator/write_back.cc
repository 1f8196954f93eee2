// Stores the result of a get on a majority of the replicas.
#include "server/core/coordinator/write_back.h"

#include <bit>
#include <optional>

#include "server/core/coordinator/sloppy_quorum.h"

namespace gyre {
namespace {

// Empty if too few of them are up.
Quorum::Group MajorityOf(const Turn& turn, const ReplicaSet& replicas, Quorum::Slots slots) {
  const int need = Majority(std::popcount(slots));
  if (CountUp(turn, replicas, slots) < need) return {};
  return {slots, static_cast<uint8_t>(need)};
}

}  // namespace

std::unique_ptr<WriteBack> WriteBack::IfNeeded(const Turn& turn, const KeyspaceSpec& keyspace, Token token,
                                               std::string_view region, const Gather& gather,
                                               const CutRecord& merged) {
  if (merged.record == nullptr) return nullptr;
  const VersionVector seen = SeenOf(*merged.record);
  if (seen.Max() <= gather.highest_cut()) return nullptr;  // Every replica has had these writes.

  const ReplicaSet replicas = HoldersOf(turn, keyspace, token, /*strict=*/true, region);
  Quorum::Group first = MajorityOf(turn, replicas, replicas.first());
  Quorum::Group second = MajorityOf(turn, replicas, replicas.second());
  if (first.need == 0) std::swap(first, second);
  if (first.need == 0) return nullptr;

  Quorum quorum(replicas.size(), first, second);
  Quorum::Slots stale = 0;
  for (int slot = 0; slot < replicas.size(); ++slot) {
    const std::optional<bool> has_it = gather.HasSeen(replicas[slot], seen);
    if (has_it == true) {
      quorum.Yes(slot);
    } else if (!replicas.Counts(slot) || !turn.Up(replicas[slot])) {
      quorum.No(slot);
    } else if (has_it == false) {
      stale |= 1u << slot;
    }
  }
  if (quorum.verdict() == Verdict::kMet) return nullptr;
  return std::make_unique<WriteBack>(gather, merged, replicas, quorum, stale);
}

// A replica of the previous layout probably has the record already, and then need not write it.
void WriteBack::Start(const Turn& turn, OpId op) {
  Quorum if_all_store = quorum_;
  for (const Quorum::Slots preferred : {stale_, replicas_.second(), replicas_.first()}) {
    for (int slot = 0; slot < replicas_.size() && if_all_store.verdict() == Verdict::kPending; ++slot) {
      if ((preferred >> slot & 1) == 0 || if_all_store.Answered(slot)) continue;
      SendTo(turn, op, slot);
      if_all_store.Yes(slot);
    }
  }
}

void WriteBack::Hedge(const Turn& turn, OpId op) {
  for (int slot = 0; slot < replicas_.size(); ++slot) {
    if (!quorum_.Answered(slot) && (sent_ >> slot & 1) == 0) SendTo(turn, op, slot);
  }
}

void WriteBack::OnReply(const Turn& turn, OpId op, NodeId from, bool stored) {
  const int slot = replicas_.SlotOf(from);
  if (slot < 0 || quorum_.Answered(slot)) return;
  if (stored) {
    quorum_.Yes(slot);
  } else if (quorum_.No(slot) == Verdict::kPending) {
    Hedge(turn, op);
  }
}

bool WriteBack::WasSent(NodeId node, const RecordBytes& record) const {
  const int slot = replicas_.SlotOf(node);
  return slot >= 0 && (sent_ >> slot & 1) != 0 && SameRecord(record, merged_.record);
}

void WriteBack::SendTo(const Turn& turn, OpId op, int slot) {
  sent_ |= 1u << slot;
  turn.Send(
      replicas_[slot], op,
      peer::StoreRow{.row_key = row_key_, .record = merged_.record, .cut = merged_.cut, .repair = true});
}

}  // namespace gyre
