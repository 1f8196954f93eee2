// Starts operations, and passes each event to the operation that it belongs to.
#include "server/core/coordinator/coordinator.h"

#include <algorithm>
#include <cassert>

#include "server/core/base/overloaded.h"
#include "server/core/coordinator/forward_op.h"
#include "server/core/coordinator/put_page_op.h"
#include "server/core/coordinator/read_op.h"
#include "server/core/coordinator/register_op.h"
#include "server/core/coordinator/scan_op.h"
#include "server/core/coordinator/settle_op.h"
#include "server/core/coordinator/write_op.h"

namespace gyre {
namespace {

constexpr size_t kLargestOpBytes =
    std::max({sizeof(WriteOp), sizeof(ReadOp), sizeof(ScanOp), sizeof(SettleOp), sizeof(PutPageOp),
              sizeof(RegisterOp), sizeof(ForwardOp)});

}  // namespace

Coordinator::Coordinator(const NodeLimits& limits, Replica& replica, const RegisterAcceptor& acceptor,
                         const StepFilter& step_filter, const AgreedClock& clock, const Restarts& restarts,
                         OpId first_op)
    : env_{replica, step_filter, clock, restarts, ops_, replies_, proposer_, limits},
      ops_(first_op, kLargestOpBytes),
      replies_(env_.limits),
      proposer_(replica, acceptor, clock, ops_.id_sequence()) {}

void Coordinator::Begin(const Turn& turn, const Origin& origin, Call&& call, Instant deadline) {
  if (turn.view() == nullptr) {
    return Refuse(turn, origin,
                  absl::UnavailableError(
                      "this node has not joined a cluster yet: it is still looking for the other nodes"));
  }
  if (calls_in_flight() >= env_.limits.calls_in_flight) {
    return Refuse(
        turn, origin,
        absl::ResourceExhaustedError("this node is overloaded: it has " + std::to_string(calls_in_flight()) +
                                     " calls in flight (limits.requests_in_flight); send more slowly"));
  }
  std::visit(
      Overloaded{[&](PutCall& put) { WriteOp::Begin(turn, env_, origin, std::move(put), deadline); },
                 [&](DeleteCall& del) { WriteOp::Begin(turn, env_, origin, std::move(del), deadline); },
                 [&](GetCall& get) { ReadOp::Begin(turn, env_, origin, std::move(get), deadline); },
                 [&](ScanCall& scan) { ScanOp::Begin(turn, env_, origin, std::move(scan), deadline); },
                 [&](PutPageCall& page) { PutPageOp::Begin(turn, env_, origin, std::move(page), deadline); },
                 [&](ChangesCall&) {
                   Refuse(turn, origin, absl::InvalidArgumentError("Changes cannot be forwarded"));
                 }},
      call);
  ops_.DestroyRemoved();
}

// Calls `handler` on the operation, unless that has ended or is of another class.
template <typename Op, typename... Parameters, typename... Arguments>
void Coordinator::Dispatch(OpId id, void (Op::*handler)(Parameters...), Arguments&&... arguments) {
  if (auto* const op = dynamic_cast<Op*>(ops_.Find(id)))
    (op->*handler)(std::forward<Arguments>(arguments)...);
  ops_.DestroyRemoved();
}

void Coordinator::StoreReply(const Turn& turn, NodeId from, uint64_t fence, OpId id,
                             const peer::StoreReply& reply) {
  Dispatch(id, &CallOp::OnStoreReply, turn, from, fence, reply);
}

void Coordinator::FetchReply(const Turn& turn, NodeId from, OpId id, peer::FetchReply reply) {
  // Replicas garbage-collect tombstones at different times, which must not look like a difference to repair.
  const Cuts& cuts = env_.replica.cuts();
  reply.record = Collected(std::move(reply.record), cuts.gc_watermark, cuts.expired);
  Dispatch(id, &CallOp::OnFetchReply, turn, from, std::move(reply));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): it misses the move through Dispatch.
void Coordinator::FetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply reply) {
  // A scan requests its token ranges under consecutive ids, and is in the table under the first of them.
  OpId id = asked;
  while (asked - id < ScanPage::kRangesAtOnceMax && ops_.Find(id) == nullptr) --id;
  Dispatch(id, &CallOp::OnFetchPageReply, turn, from, asked, std::move(reply));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): it misses the move through Dispatch.
void Coordinator::ForwardReply(const Turn& turn, NodeId from, OpId id, CallResult result) {
  env_.silent_peers.NoteReply(turn, from);
  Dispatch(id, &ForwardOp::OnForwardReply, turn, from, std::move(result));
}

void Coordinator::Resume(const Turn& turn, OpId id) {
  Dispatch(id, &RegisterOp::OnRowRead);
  Dispatch(id, &WriteOp::Run, turn);
}

void Coordinator::RowUnreadable(const Turn& turn, OpId id, const absl::Status& status) {
  Dispatch(id, &WriteOp::OnRowUnreadable, turn, status);
}

void Coordinator::Probed(const Turn& turn, OpId id, bool empty) {
  Dispatch(id, &PutPageOp::OnLocalProbe, turn, empty);
}

void Coordinator::ClockAdvanced(const Turn& turn) {
  for (const OpId id : std::exchange(env_.awaiting_clock, {})) Resume(turn, id);
}

void Coordinator::PeerLost(const Turn& turn, NodeId node) {
  env_.silent_peers.Forget(node);
  proposer_.PeerLost(turn, node);
  for (const OpId id : ops_.SortedIds()) Dispatch(id, &CallOp::OnPeerLost, turn, node);
}

void Coordinator::LayoutsChanged(const Turn& turn) {
  proposer_.StartOver(turn);
  for (const OpId id : ops_.SortedIds()) Dispatch(id, &CallOp::OnLayoutsChanged, turn);
}

void Coordinator::Drain(const Turn& turn) {
  env_.draining = true;
  ops_.StopAllLingering(turn);
  ops_.DestroyRemoved();
}

void Coordinator::Tick(const Turn& turn) {
  proposer_.Tick(turn);
  ReplyToEnded(turn);
  while (const std::optional<OpId> id = ops_.TakeDueAlarm(turn.now.steady)) {
    Dispatch(*id, &CallOp::OnAlarm, turn);
    ReplyToEnded(turn);  // A call that fails over submits a command, which can end at once.
  }
  for (ReplaceGate* const gate : {&env_.replace_gate, &env_.register_gate}) {
    gate->DropEnded([&](OpId id) { return ops_.Find(id) == nullptr; });
    while (const std::optional<OpId> id = gate->TakeNext()) {
      Dispatch(*id, &RegisterOp::PassGate, turn);
      Dispatch(*id, &WriteOp::PassGate, turn);
    }
  }
  ReplyToEnded(turn);
}

void Coordinator::ReplyToEnded(const Turn& turn) {
  while (proposer_.has_ended() || replies_.has_settled()) {
    for (const RegisterProposer::Ended& ended : proposer_.TakeEnded()) {
      assert(ops_.Find(ended.id) != nullptr);  // An operation that times out withdraws its command.
      Dispatch(ended.id, &RegisterOp::OnCommandEnded, turn, ended);
    }
    for (ReplySender::Settled& row : replies_.TakeSettled())
      Dispatch(row.op, &SettleOp::OnRowSettled, turn, row.place, std::move(row.result));
  }
}

void Coordinator::Expect(std::span<const OpId> ids) const {
  for (const OpId id : ids) ops_.PrefetchEntry(id);
  for (const OpId id : ids) Prefetch(ops_.Find(id), kLargestOpBytes);
}

}  // namespace gyre
