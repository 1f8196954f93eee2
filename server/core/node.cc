// A Node: which half of the protocol an input is for.
#include "server/core/node.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/base/overloaded.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/layout/layout_line.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

bool DropsKeyspace(const View& before, const View& after) {
  return std::ranges::any_of(before.layout.keyspaces,
                             [&](const KeyspaceSpec& each) { return after.Keyspace(each.id) == nullptr; });
}

// A renewal of the clock's lease that falls due during a sync waits for that sync and for its own. On a slow
// disk the lease would run out meanwhile, and writes could get no timestamps. So it is renewed between
// batches.
void RenewLeaseEarly(const Turn& turn, Replica& replica) {
  if (replica.clock().NeedsPersist(turn.time_ms + ActorClock::kLeaseMillis / 4))
    replica.PersistClock(turn, Timestamp::FromMillis(turn.time_ms));
}

}  // namespace

Node::Node(Config config, ActorClock clock)
    : config_(config),
      up_({config.self}),
      router_(config.first_op),
      replica_(config.limits, headroom_, std::move(clock), config.cuts,
               {config.filling, config.cuts, std::move(config.orphans)}),
      clock_(config.limits.drift_ms),
      acceptor_(replica_, config.voter, config.first_op + 1),
      coordinator_(config_.limits, replica_, acceptor_, clock_.filter(), clock_.agreed(), restarts_,
                   config.first_op),
      exchange_(replica_, router_),
      vetter_(replica_, router_),
      handoff_(replica_, headroom_, router_),
      collector_(Collector::UpTo::kGcWatermark, replica_, router_),
      early_collector_(Collector::UpTo::kExpired, replica_, router_),
      cleanup_(replica_, exchange_, router_),
      heartbeats_({replica_, clock_, exchange_, coordinator_, restarts_, handoff_, cleanup_}, config.cuts,
                  config.first_op),
      taking_(headroom_, config.moves.control.bytes_per_second),
      giving_(headroom_, config.moves.control.bytes_per_second),
      moved_(replica_, router_, taking_),
      refilled_(replica_, router_, taking_),
      rebalance_(replica_, exchange_, moved_, router_, config.moves),
      refill_(replica_, exchange_, refilled_, config.filling ? config.refill : std::nullopt),
      voter_recovery_({replica_, acceptor_, coordinator_.proposer(), exchange_, rebalance_}, router_,
                      config.damage_accepted),
      parting_(exchange_.refill()),
      feed_(replica_, clock_.agreed(), config.limits.watch_bytes, config.self, config.first_op, router_) {}

Turn Node::TurnAt(Now reading, Outbox& out) {
  const Now now = clock_.OnReading(reading);
  return {now,    config_.self, layouts_,
          up_,    out,          laggards_,
          links_, conditions_,  clock_.agreed().StartOfTtlMs(now)};
}

void Node::Step(Now now, Input&& input, Outbox& out) {
  const Turn turn = TurnAt(now, out);
  const size_t replies = out.replies.size();
  std::visit(Overloaded{
                 [&](ClientCall& call) {
                   if (auto* const poll = std::get_if<ChangesCall>(&call.call))
                     return StepQuestion(turn, {.id = call.ticket.value}, std::move(*poll), call.deadline);
                   const Origin origin = Origin::OfClient(call);
                   if (absl::Status status = ServesClients(); !status.ok())
                     return coordinator_.Refuse(turn, origin, std::move(status));
                   coordinator_.Begin(turn, origin, std::move(call.call), call.deadline);
                 },
                 [&](PollCancelled& poll) { feed_.Cancel(turn, {.id = poll.ticket.value}); },
                 [&](FromPeer& message) { StepFromPeer(turn, std::move(message)); },
                 [&](Confirmations& stored) { StepConfirmations(turn, stored); },
                 [&](RowRead& read) { StepRowRead(now, turn, std::move(read)); },
                 [&](PageRead& read) { StepPageRead(turn, std::move(read)); },
                 [&](SumsRead& read) {
                   if (read.request.asked) return exchange_.AnswerSums(turn, read);
                   exchange_.SumsRead(turn, std::move(read));
                 },
                 [&](RepairNow& asked) { exchange_.RepairNow(turn, asked); },
                 [&](Committed& batch) { StepCommitted(turn, std::move(batch)); },
                 [&](PeerUp& peer) { StepPeerUp(turn, peer.node); },
                 [&](PeerDown& peer) { StepPeerDown(turn, peer.node); },
                 [&](NewLayouts& next) { Adopt(now, out, std::move(next.layouts)); },
                 [&](StoreHealth& health) {
                   replica_.disk().OnHealth(std::move(health));
                   heartbeats_.OnDiskChanged();
                   if (replica_.disk().health().ok()) coordinator_.ClockAdvanced(turn);
                 },
                 [&](FullPartitions& full) { coordinator_.SetFull(std::move(full)); },
                 [&](NewLimits& next) {
                   coordinator_.SetLimits(next.limits);
                   replica_.SetLimits(next.limits);
                   feed_.SetLimit(next.limits.watch_bytes);
                 },
                 [&](AnnounceStop&) { StepAnnounceStop(turn); },
                 [&](Drain&) {
                   draining_ = true;
                   coordinator_.Drain(turn);
                 },
                 [&](ResumeWrite& resume) { coordinator_.Resume(turn, resume.op); },
                 [&](AwaitHints& asked) { handoff_.Await(turn, asked); },
                 [&](ResumeHint& resume) { handoff_.Resume(turn, resume.op); },
                 [&](EraseRow& asked) { replica_.Erase(turn, std::move(asked)); },
                 [&](AcceptLoss&) { voter_recovery_.OnLossAccepted(turn); },
                 [&](ControlMoves& control) {
                   rebalance_.OnControl(turn, control);
                   for (TransferPace* const pace : {&taking_, &giving_})
                     pace->SetBound(rebalance_.control().bytes_per_second);
                 },
                 [&](BulkDone& done) { headroom_.Spent(done.bytes); },
             },
             input);
  PassOnNews(turn);
  if (heartbeats_.LearnWriteBound(turn)) coordinator_.ClockAdvanced(turn);
  coordinator_.ReplyToEnded(turn);
  if (out.replies.size() > replies) NoticeReplies(turn, replies);
}

void Node::StepQuestion(const Turn& turn, Poller poller, ChangesCall&& call, Instant deadline) {
  if (absl::Status status = ServesClients(); !status.ok())
    return ChangeFeed::Refuse(turn, poller, std::move(status));
  feed_.Ask(turn, poller, std::move(call), deadline);
}

// What one job has found out, and another waits for. This runs after every input and every job, and
// seldom finds anything, so a call would cost more than its checks.
[[gnu::always_inline]] inline void Node::PassOnNews(const Turn& turn) {
  if (replica_.refilling()) NoticeRefilled(turn);
  if (replica_.has_erased()) {
    for (const RowErased& answer : replica_.TakeErased()) router_.OwnerOf(answer.op).OnErased(turn, answer);
  }
  if (!moved_.has_news() && !refilled_.has_news() && !exchange_.has_outcomes()) return;
  for (const Streams::News& news : moved_.TakeNews()) rebalance_.OnStreamNews(turn, news);
  for (const Streams::News& news : refilled_.TakeNews()) refill_.StreamMoved(turn, news);
  for (const RepairOutcome& outcome : exchange_.TakeOutcomes())
    router_.OwnerOf(outcome.id).OnRepairEnded(turn, outcome);
}

void Node::NoticeReplies(const Turn& turn, size_t first) {
  for (const Outbox::Reply& reply : std::span(turn.out.replies).subspan(first)) {
    // A refusal is quick, and no sign that all is well.
    if (reply.operation && reply.arrived != Instant() && !absl::IsResourceExhausted(reply.result.status))
      headroom_.CallEnded(turn.now.steady - reply.arrived);
  }
}

void Node::StepCommitted(const Turn& turn, Committed&& batch) {
  std::vector<FromPeer> prepares = acceptor_.Committed(turn, batch);
  if (batch.cuts) heartbeats_.OnWatermarksCommitted(*batch.cuts, batch.status.ok());
  heartbeats_.OnBatchEnded();
  if (!batch.status.ok()) {
    collector_.StartOver();
    early_collector_.StartOver();
  }
  if (batch.moves) rebalance_.OnCommitted(turn, batch.status.ok());
  for (Streams* const streams : {&moved_, &refilled_}) streams->Committed(batch);
  feed_.Committed(turn, batch);
  const bool had_rows = !batch.rows.empty();
  replica_.Committed(turn, std::move(batch));
  if (had_rows && !draining_) RenewLeaseEarly(turn, replica_);
  if (replica_.TakeClockAdvanced()) coordinator_.ClockAdvanced(turn);
  for (FromPeer& prepare : prepares) StepFromPeer(turn, std::move(prepare));
}

absl::Status Node::ServesClients() const {
  if (draining_) return ShutsDown();
  if (confirmed()) return absl::OkStatus();
  if (rolled_back())
    return absl::UnavailableError(
        "this node's store is an older copy, and is about to be refilled; ask another node");
  return absl::UnavailableError(layouts_.HasMember(config_.self)
                                    ? "no other member has confirmed yet that this node still belongs to the "
                                      "cluster: it has just started, or another process runs with the same "
                                      "node id; ask another node, or try again in a few seconds"
                                    : "this node was removed from the cluster; ask another node");
}

LaneSteps Node::steps() const {
  if (layouts_.view == nullptr) return {};
  const bool leaves = layouts_.view->ring.IndexOf(config_.self) < 0;
  return {.stamp = layouts_.stamp,
          .epoch = layouts_.view->layout.epoch,
          .ready = rebalance_.ready(),
          .synced = rebalance_.synced() && voter_recovery_.synced() && heartbeats_.excuse_is_durable() &&
                    parting_.checked(),
          .done = !layouts_.moving() && cleanup_.done() && !(leaves && OwesOthers()),
          .too_old = exchange_.counters().too_old + handoff_.too_old(),
          .filling = replica_.refilling(),
          .unchecked = replica_.state().rollback_stops_clients(),
          .older_copy = rolled_back(),
          .holds_data = replica_.state().holds_data(),
          .hands_over = mark().fence != 0 && !cleanup_.done() && !cleanup_.stuck(),
          .forgot = acceptor_.right().forgot()};
}

std::vector<NodeId> Node::awaited_rebuilds() const {
  if (rebalance_.synced() && voter_recovery_.synced() && !replica_.refilling() && !voter_recovery_.abstains())
    return {};
  std::set<NodeId> nodes = exchange_.awaited_rebuilds();
  if (moved_.met_own_damage()) nodes.insert(config_.self);
  return {nodes.begin(), nodes.end()};
}

// Hints, or calls from before the newest layout, which may leave some.
bool Node::OwesOthers() const {
  return !handoff_.counted() || !replica_.holds_no_hints() || coordinator_.AnyBefore(adopted_before_);
}

// Suppose that this node has coordinated `milk` as a fallback for A, so that only its hint for A holds the
// value. Once A is no replica of the key, this node's writes no longer look at that hint (LocalCopy). Under
// the same incarnation, their version vectors would supersede `milk` unseen. So while this returns true, a
// change of the replicas needs a new incarnation.
bool Node::MayHoldWritesInHints() const { return !handoff_.counted() || !replica_.holds_no_data_hints(); }

// The next start may find other replicas, and cannot tell that they have changed.
ActorState Node::CleanState() const {
  ActorClock clock = replica_.clock();
  if (MayHoldWritesInHints()) clock.Retire();
  return clock.CleanState();
}

void Node::NoticeCleanup(const Turn& turn) {
  replica_.state().OnCleanupStatus(
      turn, {.done = cleanup_.done(),
             .has_rows_or_hints = cleanup_.has_leftover() || !replica_.holds_no_hints(),
             .may_get_hints = !layouts_.HasMember(config_.self) && OwesOthers()});
}

void Node::NoticeRefilled(const Turn& turn) {
  ReplicaState& state = replica_.state();
  if (std::optional<KeySpans> spans = exchange_.refill().TakeFullRanges())
    state.OnRangesRefilled(*std::move(spans));
  if (!exchange_.refill().complete() || !state.OnAllRangesCompared(turn)) return;
  turn.out.filled = true;
  acceptor_.right().OnRefillComplete(turn);
  heartbeats_.OnRefillComplete(turn);
}

void Node::Expect(std::span<const Input> inputs) {
  if (layouts_.view == nullptr) return;
  expected_.clear();
  put_.clear();
  answered_.clear();
  put_.reserve(inputs.size());  // they stay where they are
  for (const Input& input : inputs) {
    if (const auto* const client = std::get_if<ClientCall>(&input)) {
      // Puts look at their row at once, gets ask this node for it.
      const auto* const put = std::get_if<PutCall>(&client->call);
      const KeyspaceSpec* const keyspace =
          put == nullptr ? nullptr : KeyspaceOfCall(*layouts_.view, put->keyspace);
      if (keyspace == nullptr || !CheckKey(put->key).ok()) continue;
      put_.push_back(MakeRowKey(keyspace->id, keyspace->partition.TokenOf(put->key).value, put->key));
      expected_.push_back(put_.back());
      continue;
    }
    const auto* const from_peer = std::get_if<FromPeer>(&input);
    if (from_peer == nullptr) continue;
    const auto& body = from_peer->message.body;
    if (const auto* reply = std::get_if<peer::FetchReply>(&body)) {
      answered_.push_back(from_peer->message.op);
      if (reply->record != nullptr) PrefetchRecord(*reply->record);
    }
    if (const auto* store = std::get_if<peer::StoreRow>(&body)) expected_.push_back(store->row_key);
    if (const auto* fetch = std::get_if<peer::FetchRow>(&body)) expected_.push_back(fetch->row_key);
    if (const auto* asked = std::get_if<peer::Propose>(&body)) expected_.push_back(asked->row_key);
  }
  replica_.rows().Expect(expected_);
  coordinator_.Expect(answered_);
}

void Node::Tick(Now now, Outbox& out) {
  if (witnesses_.has_deferred() || witnesses_.has_early_reaches()) TickWitnesses(now, out);
  const Turn turn = TurnAt(now, out);
  replica_.rows().Evict();
  replica_.expected_hints().OnTick(now.steady);
  if (!draining_) replica_.PersistClock(turn);
  const size_t replies = out.replies.size();
  coordinator_.Tick(turn);
  NoticeReplies(turn, replies);
  headroom_.Tick(now.steady, calls_in_flight() > 0);
  if (feed_.next_deadline() && (draining_ || !confirmed())) feed_.RefuseWaiting(turn, ServesClients());
  feed_.Tick(turn);
  TickRestarts(turn);
  if (draining_) return;
  if (rolled_back()) {  // it repairs nothing any more, but whoever waits for a repair still gets an answer
    exchange_.EndWaits(turn);
    return handoff_.AnswerWaiting(turn);
  }
  replica_.state().OnTick(turn.now.steady);
  handoff_.SetPaused(replica_.state().awaits_first_heartbeat() ||
                     (replica_.refilling() && !replica_.cuts().known));
  // A time that nobody has checked could put the reach, and with it all ballots, into the future.
  // And a raised reach would hide an older copy from a witness that connects only after another restart.
  if (layouts_.view != nullptr && clock_.agreed().checked() && !witnesses_.may_await(now.steady))
    acceptor_.right().RaiseReachAfterWrites(turn, HeartbeatSender::IntervalIn(layouts_.view->layout));
  for (BackgroundJob* const job : jobs_) {
    job->Tick(turn);
    PassOnNews(turn);
  }
  if (layouts_.view != nullptr) NoticeCleanup(turn);
  coordinator_.SetClockIsOff(clock_.is_off());
  GivePages(turn);
}

std::optional<Instant> Node::next_deadline() const {
  std::optional<Instant> next = Earlier(coordinator_.next_deadline(), restarts_.next_deadline());
  next = Earlier(next, feed_.next_deadline());
  if (witnesses_.has_deferred()) next = Earlier(next, witnesses_.until());
  if (draining_ || rolled_back()) return next;
  for (const BackgroundJob* const job : jobs_) next = Earlier(next, job->next_deadline());
  return waiting_pages_.empty() ? next : Earlier(next, giving_.next_at());
}

void Node::StepPageRead(const Turn& turn, PageRead read) {
  PageRequest& request = read.request;
  assert(request.for_a_client() || !request.page.is_filtered());  // Other pages may be stored or compared.
  if (request.use == PageRequest::Use::kFetch &&
      (request.layout.fence != mark().fence ||
       (request.for_a_client() && request.layout.reads_other != mark().reads_other))) {
    read.reply = {.code = kWrongLayout};
  } else if (!replica_.IsCurrent(request)) {
    // It is read again, and a peer's only if this node still has all of its rows.
    if (request.use != PageRequest::Use::kFetch) return replica_.ReadPage(turn, std::move(request));
    return replica_.FetchPage(
        turn, {request.asked_by, request.layout, {request.op, std::move(request.page)}, request.arrived});
  }
  read.reply.cut = request.cut;
  read.reply.expects_hints = request.expects_hints;
  switch (request.use) {
    case PageRequest::Use::kFetch:
      replica_.NoteTime(turn, {request.asked_by, request.op}, SlowRow::Work::kPage, request.page.after,
                        request.arrived, read.reply.code);
      if (request.page.move) giving_.End(turn.now.steady, CostLimitOf(request.page), read.reply.rows);
      if (request.page.tells_contested) read.reply.contested = acceptor_.Contested(request, read.reply.rows);
      return turn.Send(request.asked_by, request.op, std::move(read.reply));
    case PageRequest::Use::kCompare:
      return exchange_.AnswerRows(turn, std::move(read));
    case PageRequest::Use::kProbe: {
      const bool empty = replica_.probes().EndsEmpty(request.op, read.reply);
      if (KindOf(request.op) == OpKind::kCall) return coordinator_.Probed(turn, request.op, empty);
      return intake_.Probed(turn, request.op, empty);
    }
    case PageRequest::Use::kExchange:
    case PageRequest::Use::kHandoff:
    case PageRequest::Use::kCollect:
    case PageRequest::Use::kDrop:
    case PageRequest::Use::kStream:
      return router_.OwnerOf(request.op).OnPageRead(turn, request.op, read.reply);
  }
}

void Node::StepRowRead(Now now, const Turn& turn, RowRead read) {
  if (!read.record.ok()) {
    for (Input& parked : replica_.rows().LoadFailed(read.row_key)) {
      Unreadable(turn, std::move(parked), read.record.status());
    }
    return;
  }
  for (Input& parked : replica_.rows().Loaded(read.row_key, *std::move(read.record))) {
    Step(now, std::move(parked), turn.out);
  }
}

// What waited for a row that cannot be read is answered with an error, never with "no row".
void Node::Unreadable(const Turn& turn, Input parked, const absl::Status& status) {
  if (const auto* resume = std::get_if<ResumeWrite>(&parked)) {
    return coordinator_.RowUnreadable(turn, resume->op, status);
  }
  if (const auto* resume = std::get_if<ResumeHint>(&parked)) return handoff_.RowUnreadable(resume->op);
  if (const auto* asked = std::get_if<EraseRow>(&parked)) return replica_.CannotErase(*asked);
  const auto& input = std::get<FromPeer>(parked);
  if (std::holds_alternative<peer::FetchRow>(input.message.body)) {
    turn.Send(input.from, input.message.op, peer::FetchReply{.code = status.code()});
  } else {
    turn.Send(input.from, input.message.op, peer::StoreReply{status.code()});
  }
}

void Node::Adopt(Now now, Outbox& out, Layouts layouts) {
  assert(layouts.view != nullptr);
  if (layouts_.view != nullptr && layouts.view->layout.epoch < layouts_.view->layout.epoch) return;
  const bool first = layouts_.view == nullptr;
  // Where a member leaves and no data moves, as all others had it, the replicas are others, too.
  const bool others = first || layouts.view->layout.fence != layouts_.view->layout.fence ||
                      layouts.moving() != layouts_.moving() ||
                      layouts.view->layout.removed != layouts_.view->layout.removed ||
                      layouts.view->layout.given_up != layouts_.view->layout.given_up;
  if (!first && DropsKeyspace(*layouts_.view, *layouts.view)) replica_.rows().DropIdle();
  layouts_ = std::move(layouts);
  headroom_.SetRebalancing(layouts_.moving());
  const Turn turn = TurnAt(now, out);
  for (const NodeId node : layouts_.view->layout.given_up) StepPeerDown(turn, node);
  const auto is_other = [&](NodeId node) { return node != config_.self; };
  // While a cluster shrinks to this node, the members that leave can still show that it is an older copy.
  const Layout& layout = layouts_.view->layout;
  const Layout* const before = layouts_.moving() && !layout.abort ? &layouts_.other->layout : nullptr;
  const bool has_peers =
      layouts_.HasMember(config_.self) && std::ranges::any_of(ParticipantsOf(layout, before), is_other);
  if (first) replica_.state().OnFirstLayout(turn, config_.restarted);
  if (!has_peers) replica_.state().OnNoPeers();
  if (others) adopted_before_ = coordinator_.next_op();
  if (first) replica_.Begin(turn);
  if (first) exchange_.Wake(turn);
  if (others) {
    replica_.state().OnReplicasChanged();
    for (BackgroundJob* const job : jobs_) job->OnReplicasChanged(turn);
  }
  const VotingRight& right = acceptor_.right();
  if (first && has_peers && right.HeardOf(config_.self) > right.durable().reach)
    replica_.state().OnOlderCopy();
  for (BackgroundJob* const job : jobs_) job->OnLayoutsChanged(turn);
  feed_.LayoutsChanged(turn);
  if (others && !first && MayHoldWritesInHints()) replica_.clock().Retire();
  if (others && !first) coordinator_.LayoutsChanged(turn);
  for (FromPeer& input : std::exchange(ahead_, {})) Step(now, std::move(input), out);
}

}  // namespace gyre
