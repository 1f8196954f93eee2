// Puts and deletes: from the record to the answer, and to the hints for those who did not take it.
#include <bit>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/message/far_replicas.h"
#include "storage/format/record_codec.h"

namespace gyre {

// From here on the write may take effect whatever happens.
void Coordinator::Store(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, RecordBytes record,
                        std::string context_after) {
  if (op.own_key != op.row_key && OldestCounter(*record) <= replica_.cuts().confirmed) {
    return FailWrite(
        turn, id,
        absl::UnavailableError("no replica of the key can be reached, and the key holds a value too old for "
                               "a fallback node to keep; nothing was changed. Try again"));
  }
  const uint64_t cut = op.own_key == op.row_key ? replica_.holdings().read_cut(op.row_key) : 0;
  op.stage = WriteOp::Replicating{.sent = {record, Quorum(op.replicas.size(), op.need, op.need_other), cut},
                                  .context_after = std::move(context_after)};
  if (PutCall* const put = op.put()) put->value = {};  // it is in the record now
  replica_.Write(turn, id, op.own_key, row, std::move(record));
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    if (op.replicas[slot] != turn.self) SendTo(turn, id, op, slot);
  }
  SettleWrite(turn, id, op);
}

void Coordinator::SendTo(const Turn& turn, OpId id, WriteOp& op, int slot) {
  WriteOp::Sent& sent = *op.sent();
  if (!turn.Up(op.replicas[slot]) && !restarts_.WaitsFor(op.replicas[slot], id)) {
    sent.quorum.No(slot);
    return;
  }
  if (turn.IsFar(op.replicas[slot]) && Withholds(turn, id, op, slot)) return;
  turn.Send(op.replicas[slot], id,
            peer::StoreRow{.row_key = op.row_key,
                           .record = sent.record,
                           .cut = sent.cut,
                           .hint_for = op.replicas.hint_for(slot)});
}

// A copy that no quorum waits for stays off a link that is full. EndWrite stores a hint instead.
bool Coordinator::Withholds(const Turn& turn, OpId id, WriteOp& op, int slot) {
  constexpr Micros kNearPatience = Millis(200);
  auto& replicating = std::get<WriteOp::Replicating>(op.stage);
  Quorum& quorum = replicating.sent.quorum;
  const Quorum::Slots bit = 1u << slot;
  LinkPace& pace = turn.PaceOf(op.replicas[slot]);
  const bool late = pace.IsLate(turn.now.steady);
  if (!op.replicas.Counts(slot) && (late || !pace.Admits())) {
    quorum.No(slot);
  } else if (late && (replicating.spared & bit) == 0 && !NeedsFarReplicas(turn, op.replicas, quorum)) {
    if (replicating.spared == 0) AlarmAt(turn.now.steady + kNearPatience, id);
    replicating.spared |= bit;
  } else {
    pace.Spend(op.row_key.size() + replicating.sent.record->size());
    return false;
  }
  replicating.to_resend |= bit;  // It may count by the next layout.
  return true;
}

void Coordinator::SendToSpared(const Turn& turn, OpId id, WriteOp& op) {
  auto& replicating = std::get<WriteOp::Replicating>(op.stage);
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    const NodeId node = op.replicas[slot];
    if ((replicating.spared >> slot & 1) == 0 || (turn.layouts.Joins(node) && !turn.Up(node))) continue;
    SendTo(turn, id, op, slot);
    replicating.spared &= ~(1u << slot);
    replicating.to_resend &= ~(1u << slot);
  }
  if (replicating.spared != 0) AlarmAt(turn.now.steady + kLayoutPause, id);
  SettleWrite(turn, id, op);
}

void Coordinator::StoreReply(const Turn& turn, NodeId from, uint64_t fence, OpId id,
                             const peer::StoreReply& reply) {
  Op* const any = FindAny(id);
  if (auto* const page = std::get_if<PutPageOp>(any)) return PageStored(turn, from, id, *page, reply);
  const absl::StatusCode code = reply.code;
  WriteOp* op = std::get_if<WriteOp>(any);
  if (op == nullptr || op->sent() == nullptr) return;
  const int slot = op->replicas.SlotOf(from);
  if (slot < 0) return;
  Quorum& quorum = op->sent()->quorum;
  auto* const replicating = op->In<WriteOp::Replicating>();
  if (code == absl::StatusCode::kOk) {
    quorum.Yes(slot);
  } else if (code == kWrongLayout && replicating != nullptr) {
    if (fence > turn.layouts.mark().fence) {
      replicating->to_resend = static_cast<Quorum::Slots>(replicating->to_resend | 1u << slot);
      return;  // the layout that it speaks of is on its way
    }
    // That layout arrived before this refusal. So Extend has run already, and did not send to this replica.
    SendTo(turn, id, *op, slot);
  } else {
    quorum.No(slot);
  }
  if (replicating != nullptr) return SettleWrite(turn, id, *op);
  if (quorum.all_answered()) EndWrite(turn, id);
}

void Coordinator::SettleWrite(const Turn& turn, OpId id, WriteOp& op) {
  auto& replicating = std::get<WriteOp::Replicating>(op.stage);
  Quorum& quorum = replicating.sent.quorum;
  if (quorum.verdict() == Verdict::kPending) return;
  if (quorum.verdict() == Verdict::kMet) {
    int fallbacks = 0;
    for (int slot = 0; slot < op.replicas.size(); ++slot) {
      if (op.replicas.hint_for(slot) && quorum.SaidYes(slot)) ++fallbacks;
    }
    Reply(turn, op.origin,
          {.result = WriteResult{.context = std::move(replicating.context_after),
                                 .acks = quorum.acks(),
                                 .fallbacks = fallbacks,
                                 .is_delete = op.put() == nullptr,
                                 .was_absent = op.was_absent,
                                 .expires_ms = op.expires_ms}});
  } else {
    Fail(turn, op.origin, WriteLost(quorum));
  }
  for (Quorum::Slots left = replicating.spared; left != 0; left &= left - 1)
    quorum.No(std::countr_zero(left));
  if (quorum.all_answered() || draining_) return EndWrite(turn, id);
  op.stage = WriteOp::Lingering{std::move(replicating.sent)};
  Linger(turn, id, op.sent()->record->size());
}

// Each replica that did not confirm is owed a hint, whatever the reason: the row that a primary has, or from
// a fallback the record. REQUIRES: it was sent.
void Coordinator::EndWrite(const Turn& turn, OpId id) {
  WriteOp& op = *Find<WriteOp>(id);
  const WriteOp::Sent& sent = *op.sent();
  const bool primary = op.own_key == op.row_key;
  for (int slot = 0; slot < sent.quorum.replicas(); ++slot) {
    const NodeId owed = op.replicas.primary(slot);
    if (sent.quorum.SaidYes(slot) || owed == turn.self) continue;
    replica_.Owe(turn, owed, op.row_key, primary ? EmptyRecord() : sent.record);
  }
  if (op.In<WriteOp::Lingering>()) Forget(sent.record->size());
  ops_.erase(id);
}

void Coordinator::Drain(const Turn& turn) {
  draining_ = true;
  while (lingering_ > 0) EndOldest(turn);
}

void Coordinator::RowUnreadable(const Turn& turn, OpId id, const absl::Status& status) {
  FailWrite(turn, id,
            absl::UnavailableError("the coordinator cannot read its copy of the key: " +
                                   std::string(status.message()) + "; nothing was changed"));
}

void Coordinator::FailWrite(const Turn& turn, OpId id, absl::Status status) {
  if (const WriteOp* op = Find<WriteOp>(id)) {
    Fail(turn, op->origin, std::move(status));
    ops_.erase(id);
  }
}

void Coordinator::ClockAdvanced(const Turn& turn) {
  for (const OpId id : std::exchange(waiting_for_clock_, {})) Resume(turn, id);
}

}  // namespace gyre
