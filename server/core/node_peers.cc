// A Node: which part a message of a peer is for, and whether both work by the same layouts.
#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "server/core/base/overloaded.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/node.h"
#include "storage/format/row_key.h"

namespace gyre {

// A peer sends a heartbeat before its requests, so a node that starts loses nothing by waiting for one.
bool Node::Hears(const Turn& turn, const FromPeer& input) {
  if (input.from == config_.self) return true;
  if (rolled_back() || layouts_.GaveUp(input.from)) return false;
  const auto* const heartbeat = std::get_if<peer::Heartbeat>(&input.message.body);
  // The promise of a take-over may come from an older copy of the disk, which any peer's cut must still show.
  if (heartbeat == nullptr)
    return !replica_.state().awaits_first_heartbeat() && !layouts_.Abandons(input.from);
  const bool is_first = replica_.state().awaits_first_heartbeat();
  const bool admitted = heartbeats_.Admits(turn, input.layout.epoch, *heartbeat);
  if (is_first && !replica_.state().awaits_first_heartbeat()) witnesses_.OnFirstHeartbeat(turn.now.steady);
  return admitted;
}

// Whether `input` reads for a client, or asks for a vote, while this store may still turn out to be an older
// copy.
bool Node::AwaitsWitness(const Turn& turn, const FromPeer& input) const {
  const auto& body = input.message.body;
  if (const auto* const asked = std::get_if<peer::Propose>(&body))
    return witnesses_.AwaitsReplicaOf(turn, asked->row_key);
  if (KindOf(input.message.op) != OpKind::kCall) return false;
  if (const auto* const fetch = std::get_if<peer::FetchRow>(&body))
    return !fetch->hint_for && witnesses_.AwaitsReplicaOf(turn, fetch->row_key);
  const auto* const page = std::get_if<peer::FetchPage>(&body);
  return page != nullptr && witnesses_.AwaitsReplicaOf(turn, page->after);
}

void Node::HearWitness(const Turn& turn, NodeId from, const peer::Reach& said) {
  if (voter_recovery_.ShowsOlderCopy(turn, from, said)) replica_.state().OnOlderCopy();
  witnesses_.OnReach(turn.now.steady, from);
}

// The rest of an early message is ignored, because its link may have broken since.
void Node::TickWitnesses(Now now, Outbox& out) {
  if (replica_.state().awaits_first_heartbeat()) return;
  for (const auto& [from, early] : witnesses_.TakeEarlyReaches()) {
    const Turn turn = TurnAt(now, out);
    if (Hears(turn, early)) HearWitness(turn, from, std::get<peer::Reach>(early.message.body));
  }
  for (FromPeer& request : witnesses_.TakeDeferred(now.steady)) {
    if (!rolled_back()) Step(now, std::move(request), out);
  }
}

void Node::StepFromPeer(const Turn& turn, FromPeer&& input) {
  if (replica_.state().awaits_first_heartbeat() && std::holds_alternative<peer::Reach>(input.message.body))
    return witnesses_.KeepEarlyReach(std::move(input));
  if (layouts_.view == nullptr) {
    turn.out.layout_wanted_from = input.from;
    return;
  }
  const uint64_t epoch = layouts_.view->layout.epoch;
  if (input.layout.epoch > epoch) turn.out.layout_wanted_from = input.from;
  const NodeId from = input.from;
  const OpId op = input.message.op;
  const bool is_for_call = KindOf(op) == OpKind::kCall;
  if (!Hears(turn, input) || WorksByOther(turn, input)) return;
  std::visit(
      Overloaded{
          [&](peer::Forward& forward) {
            if (input.arrived == Instant()) input.arrived = turn.now.steady;
            const Instant deadline = input.arrived + forward.timeout;
            if (auto* const poll = std::get_if<ChangesCall>(&forward.call))
              return StepQuestion(turn, {from, op}, std::move(*poll), deadline);
            const Origin origin = Origin::OfPeer(input, forward.call);
            if (draining_) return coordinator_.Refuse(turn, origin, ShutsDown());
            // Its caller has gone on, and a delete would now meet what was written since.
            if (turn.now.steady > deadline)
              return coordinator_.Refuse(
                  turn, origin,
                  absl::UnavailableError("the call could not start in time; nothing was changed"));
            // Its keyspace may be new, or have new settings. That layout is on its way to us.
            if (input.layout.epoch > epoch && ahead_.size() < kAheadMax)
              return ahead_.push_back(std::move(input));
            coordinator_.Begin(turn, origin, std::move(forward.call), deadline);
          },
          [&](peer::CancelPoll&) { feed_.Cancel(turn, {from, op}); },
          [&](peer::ForwardReply& reply) {
            if (!is_for_call) return router_.OwnerOf(op).OnForwardReply(turn, from, op, reply.result);
            coordinator_.ForwardReply(turn, from, op, std::move(reply.result));
          },
          [&](peer::StoreRow& store) {
            if (KindOf(op) == OpKind::kExchange) exchange_.RowArrived(turn, from, store.row_key);
            if (exchange_.TakeReturned(turn, from, store)) return;
            RowKeyParts parts;
            const bool unknown =
                ParseRowKey(store.row_key, parts) && layouts_.view->Keyspace(parts.keyspace) == nullptr;
            // The sender knows a layout with this keyspace: it is on its way to us.
            if (unknown && input.layout.epoch > epoch && ahead_.size() < kAheadMax) {
              ahead_.push_back(std::move(input));
            } else {
              replica_.StoreRow(turn, std::move(input));
            }
          },
          [&](peer::StorePage&) { intake_.Begin(turn, std::move(input)); },
          [&](peer::StoreReply& reply) { StepStoreReply(turn, from, input.layout.fence, op, reply); },
          [&](peer::FetchRow&) { replica_.FetchRow(turn, std::move(input)); },
          [&](peer::FetchReply& reply) {
            if (!is_for_call) return router_.OwnerOf(op).OnFetchReply(turn, from, op, reply);
            coordinator_.FetchReply(turn, from, op, std::move(reply));
          },
          [&](peer::FetchPage& page) {
            if (page.move) {
              waiting_pages_.Add(std::move(input));
              return GivePages(turn);
            }
            if (!acceptor_.right().CanServe(turn, page))
              return turn.Send(from, op, peer::FetchPageReply{.code = absl::StatusCode::kUnavailable});
            // The acceptor needs to know when the read began, and this node's own messages carry no
            // time.
            if (page.tells_contested && input.arrived == Instant()) input.arrived = turn.now.steady;
            replica_.FetchPage(turn, std::move(input));
          },
          [&](peer::FetchPageReply& reply) {
            if (!is_for_call) return router_.OwnerOf(op).OnPageReply(turn, from, op, reply);
            coordinator_.FetchPageReply(turn, from, op, std::move(reply));
          },
          [&](peer::Ping&) { turn.Send(from, op, peer::Pong{}); },
          [&](peer::Pong&) { coordinator_.PingAnswered(turn, from, op); },
          [&](peer::CompareSums& asked) {
            turn.out.sum_reads.push_back(
                {from, op, std::move(asked.slices), std::move(asked.sums), std::move(asked.edges)});
          },
          [&](peer::CompareSumsReply& reply) {
            if (Links::IsProbe(op)) return links_.ProbeAnswered(turn.now.steady, from, op);
            exchange_.SumsReply(turn, from, op, reply);
          },
          [&](peer::CompareRows& asked) {
            // What is wanted of it would be more to write. But a stalled disk may never catch up, and
            // a node that recovers from it sends no rows.
            if (replica_.disk_is_behind() && !turn.conditions.IsStalled(turn.self)) {
              return turn.Send(from, op,
                               peer::CompareRowsReply{.code = absl::StatusCode::kResourceExhausted});
            }
            const peer::FetchPage page = {.after = asked.after,
                                          .end = asked.end,
                                          .rows_max = ScanCall::kRowsMax,
                                          .bytes_max = peer::FetchPage::kBytesMax,
                                          .newer_than = asked.newer_than};
            replica_.ReadPage(turn,
                              {from, op, PageRequest::Use::kCompare, page, std::move(asked), input.arrived});
          },
          [&](peer::CompareRowsReply& reply) { exchange_.RowsReply(turn, from, op, reply); },
          [&](peer::Heartbeat& heartbeat) {
            restarts_.Heard(turn, from, op, heartbeat.notices, coordinator_.next_op(), up_);
            replica_.expected_hints().OnHeartbeat(turn, from, heartbeat.notices.owes_hints);
            heartbeats_.OnHeartbeat(turn, from, input.layout.fence, op, heartbeat);
            coordinator_.HeartbeatHeard(turn, from, HeartbeatSender::IntervalIn(layouts_.view->layout));
            voter_recovery_.OnHeartbeat(from, input.layout.epoch);
          },
          [&](peer::Propose& asked) {
            const bool is_reserved = from != turn.self &&
                                     !std::holds_alternative<peer::Read>(asked.request) &&
                                     coordinator_.proposer().OnRivalProposal(turn, asked.row_key);
            acceptor_.Answer(turn, std::move(input), is_reserved);
          },
          [&](peer::Vote& vote) {
            coordinator_.proposer().Answered(turn, from, input.layout.fence, op, std::move(vote));
          },
          [&](peer::Reach& said) {
            HearWitness(turn, from, said);
            voter_recovery_.OnReach(turn, from, input.layout.epoch, said);
          },
      },
      input.message.body);
}

void Node::StepPeerUp(const Turn& turn, NodeId node) {
  if (layouts_.GaveUp(node)) return;
  up_.insert(node);
  replica_.expected_hints().OnPeerUp(turn);
  for (BackgroundJob* const job : jobs_) job->OnPeerUp(turn, node);
}

void Node::StepPeerDown(const Turn& turn, NodeId node) {
  if (node == config_.self) return;
  const bool was_stopping = restarts_.PeerLost(node);
  if (up_.erase(node) == 0 && !was_stopping) return;
  links_.Broken(node);
  conditions_.Forget(node);
  replica_.expected_hints().OnPeerLost(turn, node);
  coordinator_.PeerLost(turn, node);
  for (BackgroundJob* const job : jobs_) job->OnPeerLost(turn, node);
  waiting_pages_.PeerLost(node);
  feed_.relay().PeerLost(turn, node);
}

// An older copy speaks to nobody.
void Node::StepAnnounceStop(const Turn& turn) {
  if (rolled_back() || layouts_.view == nullptr || restarts_.stopping()) return;
  restarts_.Stop(turn);
  for (const NodeId node : std::set(up_.begin(), up_.end())) {
    if (node != turn.self) heartbeats_.Notify(turn, node);
  }
}

void Node::TickRestarts(const Turn& turn) {
  for (const NodeId node : restarts_.TakeStayers(turn.now.steady)) StepPeerUp(turn, node);
  const auto any_before = [this](OpId op) { return coordinator_.AnyBefore(op); };
  for (const NodeId node : restarts_.Tick(turn.now.steady, any_before)) {
    if (!rolled_back()) heartbeats_.Notify(turn, node);
  }
}

// The layouts may have changed while a request waited.
void Node::GivePages(const Turn& turn) {
  while (!waiting_pages_.empty() && turn.now.steady >= giving_.next_at()) {
    FromPeer request = waiting_pages_.Take();
    request.arrived = turn.now.steady;
    if (WorksByOther(turn, request)) continue;
    giving_.Begin(turn.now.steady, std::get<peer::FetchPage>(request.message.body));
    replica_.FetchPage(turn, std::move(request));
  }
}

void Node::StepConfirmations(const Turn& turn, const Confirmations& stored) {
  constexpr size_t kExpected = 16;  // operations are large
  if (stored.layout.epoch > mark().epoch) turn.out.layout_wanted_from = stored.from;
  if (layouts_.view == nullptr || layouts_.GaveUp(stored.from) || layouts_.Abandons(stored.from)) return;
  const std::span<const OpId> ops = stored.ops;
  for (size_t i = 0; i < ops.size(); ++i) {
    if (i % kExpected == 0) coordinator_.Expect(ops.subspan(i, std::min(kExpected, ops.size() - i)));
    StepStoreReply(turn, stored.from, stored.layout.fence, ops[i], {});
  }
}

void Node::StepStoreReply(const Turn& turn, NodeId from, uint64_t fence, OpId op,
                          const peer::StoreReply& reply) {
  if (KindOf(op) != OpKind::kCall) return router_.OwnerOf(op).OnStoreReply(turn, from, op, reply);
  if (coordinator_.proposer().Owns(op))
    return coordinator_.proposer().Answered(turn, from, fence, op, peer::Vote::Of(reply.code));
  coordinator_.StoreReply(turn, from, fence, op, reply);
}

// Whether an operation on rows comes from a node that works by other layouts than this one, as far as who
// holds what goes. Who is behind is refused, and learns so; what comes of who is ahead waits until this node
// has its layout. A read that must await a witness waits here, too.
bool Node::WorksByOther(const Turn& turn, FromPeer& input) {
  const auto& body = input.message.body;
  const bool fetch = std::holds_alternative<peer::FetchRow>(body);
  const auto* const page = std::get_if<peer::FetchPage>(&body);
  const bool store = std::holds_alternative<peer::StoreRow>(body) ||
                     std::holds_alternative<peer::StorePage>(body) ||
                     std::holds_alternative<peer::Propose>(body);
  if (!fetch && page == nullptr && !store) return false;
  const LayoutMark ours = mark();
  const LayoutMark& theirs = input.layout;
  const auto refuse = [&](absl::StatusCode code) {
    if (store) {
      turn.Send(input.from, input.message.op, peer::StoreReply{code});
    } else if (fetch) {
      turn.Send(input.from, input.message.op, peer::FetchReply{.code = code});
    } else {
      turn.Send(input.from, input.message.op, peer::FetchPageReply{.code = code});
    }
    return true;
  };
  if (theirs.fence > ours.fence) {
    if (ahead_.size() >= kAheadMax) return refuse(absl::StatusCode::kUnavailable);
    ahead_.push_back(std::move(input));
    return true;
  }
  if (theirs.fence < ours.fence) return refuse(kWrongLayout);
  // Once this node reads by the newest layout, writes may reach no quorum of the one before.
  // The vetter asks only about what lies below the stable cut. The old replicas keep that while data moves.
  const bool vets = KindOf(input.message.op) == OpKind::kExchange && layouts_.moving();
  const bool reads = (fetch && !vets) || (page != nullptr && !page->move);
  if (reads && theirs.reads_other && !ours.reads_other) return refuse(kWrongLayout);
  if (witnesses_.may_await(turn.now.steady) && AwaitsWitness(turn, input))
    return witnesses_.Defer(input) || refuse(absl::StatusCode::kUnavailable);
  return false;
}

}  // namespace gyre
