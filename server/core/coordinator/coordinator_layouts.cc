// The coordinator when layouts change under what is under way.
#include <algorithm>
#include <bit>
#include <cassert>
#include <utility>

#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/sloppy_quorum.h"

namespace gyre {

// Writes that were sent reach out to whoever else holds the key now, and need a quorum by each layout. Those
// that were not begin anew. Reads go on: replicas that read by another layout refuse them.
// A page of puts ends with the confirmations that it has, and its client goes on with single puts.
void Coordinator::LayoutsChanged(const Turn& turn) {
  proposer_.StartOver(turn);
  std::vector<OpId> ids;
  for (const auto& [id, op] : ops_) {
    auto* const write = std::get_if<WriteOp>(op.get());
    if (write != nullptr && !write->In<WriteOp::Lingering>()) ids.push_back(id);
    if (std::holds_alternative<PutPageOp>(*op)) ids.push_back(id);
  }
  std::sort(ids.begin(), ids.end());  // the map's order is no one's business
  for (const OpId id : ids) {
    if (auto* const page = Find<PutPageOp>(id)) {
      EndPage(turn, id, *page);
      continue;
    }
    WriteOp& op = *Find<WriteOp>(id);
    if (op.sent() == nullptr) {
      BeginAnew(turn, id);
    } else {
      Extend(turn, id, op);
    }
  }
}

template <typename AnyOp>
void Coordinator::BeginAnewSoon(const Turn& turn, OpId id, AnyOp& op) {
  if (std::exchange(op.behind, true)) return;
  AlarmAt(turn.now.steady + kLayoutPause, id);
}
template void Coordinator::BeginAnewSoon(const Turn&, OpId, ReadOp&);
template void Coordinator::BeginAnewSoon(const Turn&, OpId, ScanOp&);

void Coordinator::BeginAnewSoon(const Turn& turn, OpId id, WriteOp& op) {
  op.stage = WriteOp::AwaitingLayout{};
  AlarmAt(turn.now.steady + kLayoutPause, id);
}

// REQUIRES: nothing of it was stored or sent.
void Coordinator::BeginAnew(const Turn& turn, OpId id) {
  const auto found = ops_.find(id);
  const Pool<Op>::Pointer op = std::move(found->second);
  ops_.erase(found);
  std::visit(
      Overloaded{[&](WriteOp& write) {
                   assert(write.sent() == nullptr);
                   std::visit(
                       [&](auto& call) { BeginWrite(turn, write.origin, std::move(call), write.deadline); },
                       write.call);
                 },
                 [&](ReadOp& read) { BeginRead(turn, read.origin, std::move(read.call), read.deadline); },
                 [&](ScanOp& scan) { BeginScan(turn, scan.origin, std::move(scan.call), scan.deadline); },
                 [](PutPageOp&) { assert(false); },    // it ends instead
                 [](ForwardOp&) { assert(false); },    // the node that has the call begins it anew
                 [](RegisterOp&) { assert(false); }},  // the proposer starts over
      *op);
}

void Coordinator::Extend(const Turn& turn, OpId id, WriteOp& op) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(op.keyspace->id);
  if (keyspace == nullptr) return;  // it was dropped
  auto& replicating = std::get<WriteOp::Replicating>(op.stage);
  Quorum& quorum = replicating.sent.quorum;
  const std::string_view region = op.origin.region(turn);
  if (!KnowsGroup(turn, *keyspace, region)) {  // The node that the client has asked has just left.
    if (op.view->layout.fence == turn.view()->layout.fence) return;  // Its quorum includes this layout's.
    Fail(turn, op.origin, OutcomeUnknown("the node that was asked has left the cluster"));
    return EndWrite(turn, id);
  }
  replicating.spared = 0;
  const ReplicaSet old_replicas = op.replicas;
  const Quorum old_quorum = quorum;
  const Quorum::Slots to_resend = std::exchange(replicating.to_resend, 0);
  op.view = turn.view();
  op.keyspace = keyspace;
  op.replicas = HoldersOf(turn, *keyspace, op.token, op.strict, region);
  // Too few that can be reached are no reason to give up: what was sent takes effect.
  PrepareQuorum(turn, op).IgnoreError();
  if (op.need.slots != op.replicas.first()) {  // there are fewer replicas now than must answer
    op.need = {op.replicas.first(), static_cast<uint8_t>(std::popcount(op.replicas.first()))};
    op.need_other = {};
  }
  quorum = Quorum(op.replicas.size(), op.need, op.need_other);
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    int was = old_replicas.SlotOf(op.replicas[slot]);
    if (was >= 0 && old_replicas.hint_for(was) != op.replicas.hint_for(slot)) was = -1;
    const bool sent = was >= 0 && (to_resend >> was & 1) == 0;
    if (sent && old_quorum.SaidYes(was)) {
      quorum.Yes(slot);
    } else if (sent && old_quorum.Answered(was)) {
      quorum.No(slot);
    } else if (!sent && turn.layouts.Joins(op.replicas[slot]) && !turn.Up(op.replicas[slot])) {
      // A newcomer gets its links only after the layout that adds it. SendToSpared waits for them, because
      // this write can no longer be refused without effect.
      if (replicating.spared == 0) AlarmAt(turn.now.steady + kLayoutPause, id);
      replicating.spared |= 1u << slot;
      replicating.to_resend |= 1u << slot;
    } else if (!sent && op.replicas[slot] != turn.self) {
      SendTo(turn, id, op, slot);
    }
  }
  SettleWrite(turn, id, op);
}

}  // namespace gyre
