// The coordinator: which operation an answer, a lost link or a timer belongs to.
#include "server/core/coordinator/coordinator.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <utility>

#include "server/core/coordinator/call_errors.h"

namespace gyre {
namespace {

Operation OperationOf(const Call& call) {
  return std::visit(
      Overloaded{[](const PutCall& put) { return put.delta ? Operation::kAdd : Operation::kPut; },
                 [](const PutPageCall&) { return Operation::kPut; },
                 [](const ChangesCall&) { return Operation::kScan; },
                 [](const GetCall&) { return Operation::kGet; },
                 [](const DeleteCall&) { return Operation::kDelete; },
                 [](const ScanCall& scan) { return scan.range ? Operation::kRange : Operation::kScan; }},
      call);
}

std::optional<ReplicaCount::How> QuorumOf(const Call& call) {
  const std::optional<ReplicaCount> count = std::visit(
      Overloaded{[](const PutCall& put) { return put.w; }, [](const GetCall& get) { return get.r; },
                 [](const DeleteCall& del) { return del.w; }, [](const ScanCall& scan) { return scan.r; },
                 [](const ChangesCall&) { return std::optional<ReplicaCount>(); },
                 [](const PutPageCall&) { return std::optional<ReplicaCount>(); }},
      call);
  return count ? std::optional(count->how) : std::nullopt;
}

}  // namespace

Origin Origin::OfClient(const ClientCall& call) {
  return {.ticket = call.ticket,
          .operation = OperationOf(call.call),
          .quorum = QuorumOf(call.call),
          .arrived = call.arrived};
}

Origin Origin::OfPeer(const FromPeer& input, const Call& call) {
  return {.forwarded_by = input.from,
          .forwarded_op = input.message.op,
          .operation = OperationOf(call),
          .quorum = QuorumOf(call),
          .arrived = input.arrived};
}

void Coordinator::Begin(const Turn& turn, Origin origin, Call&& call, Micros deadline) {
  if (turn.view() == nullptr) {
    return Fail(turn, origin,
                absl::UnavailableError(
                    "this node has not joined a cluster yet: it is still looking for the other nodes"));
  }
  if (calls_in_flight() >= limits_.calls_in_flight) {
    return Fail(
        turn, origin,
        absl::ResourceExhaustedError("this node is overloaded: it has " + std::to_string(calls_in_flight()) +
                                     " calls in flight (limits.requests_in_flight); send more slowly"));
  }
  std::visit(Overloaded{[&](PutCall& put) { BeginWrite(turn, origin, std::move(put), deadline); },
                        [&](DeleteCall& del) { BeginWrite(turn, origin, std::move(del), deadline); },
                        [&](PutPageCall& page) { BeginPage(turn, origin, std::move(page), deadline); },
                        [&](ChangesCall&) {
                          Fail(turn, origin, absl::InvalidArgumentError("Changes cannot be forwarded"));
                        },
                        [&](GetCall& get) { BeginRead(turn, origin, std::move(get), deadline); },
                        [&](ScanCall& scan) { BeginScan(turn, origin, std::move(scan), deadline); }},
             call);
}

void Coordinator::FetchReply(const Turn& turn, NodeId from, OpId id, peer::FetchReply reply) {
  // What may go is gone on some replicas and not yet on others: that is no difference.
  reply.record = Collected(std::move(reply.record), replica_.cuts().all);
  Visit(
      id,
      [&](WriteOp& write) {
        const auto* const reading = write.In<WriteOp::Reading>();
        if (reading == nullptr) return;
        if (reply.code == kWrongLayout) return BeginAnewSoon(turn, id, write);
        reading->gather->Answer(turn, id, from, reply);
        SettleGather(turn, id, write);
      },
      [&](ReadOp& read) {
        if (!read.replied && (reply.code == kWrongLayout || read.behind))
          return BeginAnewSoon(turn, id, read);
        read.refused_for_room |= reply.code == absl::StatusCode::kResourceExhausted;
        if (!read.replied) {
          read.latency->Add(turn.now.steady - read.started);
          if (!Hold(turn, id, read, reply.record ? reply.record->size() : 0)) return;
        }
        read.gather.Answer(turn, id, from, std::move(reply));
        SettleRead(turn, id, read);
      },
      [](ScanOp&) {}, [](ForwardOp&) {}, [](RegisterOp&) {}, [](PutPageOp&) {});
}

void Coordinator::Forward(const Turn& turn, Origin origin, NodeId to, Call call, Micros deadline) {
  const OpId id = origin.op = next_op_++;
  ForwardOp op = {origin, to, {}, {}};
  std::visit(Overloaded{[&](const ScanCall& scan) { op.keyspace = scan.keyspace; },
                        [](const ChangesCall&) { assert(false); },
                        [](const PutPageCall&) { assert(false); },  // a node that is no replica refuses it
                        [&](const auto& one) {
                          op.keyspace = one.keyspace;
                          op.key = one.key;
                        }},
             call);
  Add(id, std::move(op), deadline);
  // Its word of what it lacked is to come before this node waits no more.
  const Micros left = deadline - turn.now.steady;
  turn.Send(to, id, peer::Forward{std::move(call), Micros{left.value - left.value / 10}});
}

void Coordinator::Expect(std::span<const OpId> ops) const {
  for (const OpId id : ops) ops_.prefetch(id);
  for (const OpId id : ops) {
    if (const auto op = ops_.find(id); op != ops_.end()) Prefetch(op->second.get(), sizeof(Op));
  }
}

bool Coordinator::AnyBefore(OpId op) const {
  return std::ranges::any_of(ops_, [&](const auto& each) { return each.first < op; });
}

void Coordinator::ForwardReply(const Turn& turn, NodeId from, OpId id, CallResult result) {
  if (auto* forward = Find<ForwardOp>(id); forward != nullptr && forward->to == from) {
    const bool reads = forward->origin.operation == Operation::kGet;
    if (result.status.ok() && reads != std::holds_alternative<GetResult>(result.result))
      return OnTimer(turn, id);  // nonsense
    Reply(turn, forward->origin, std::move(result));
    ops_.erase(id);
  }
}

void Coordinator::PeerLost(const Turn& turn, NodeId node) {
  proposer_.PeerLost(turn, node);
  std::vector<OpId> ids;
  ids.reserve(ops_.size());
  for (const auto& [id, op] : ops_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());  // the map's order is no one's business
  for (const OpId id : ids) {
    Visit(
        id,
        [&](WriteOp& write) {
          if (const auto* reading = write.In<WriteOp::Reading>()) {
            reading->gather->Lost(turn, id, node);
            SettleGather(turn, id, write);
          } else if (write.sent() != nullptr) {
            StoreReply(turn, node, /*fence=*/0, id, {absl::StatusCode::kUnavailable});
          }
        },
        [&](ReadOp& read) {
          if (read.behind && !read.replied) return;
          read.gather.Lost(turn, id, node);
          SettleRead(turn, id, read);
        },
        [&](ScanOp& scan) {
          if (scan.behind) return;
          for (ScanOp::Range& range : scan.ranges) range.merge.Lost(turn, range.op, node);
          SettleScan(turn, id, scan);
        },
        [&](ForwardOp& forward) {
          if (forward.to == node) OnTimer(turn, id, forward);
        },
        [&](PutPageOp& page) {
          if (!page.sent) return OtherProbed(turn, node, id, page, {.code = absl::StatusCode::kUnavailable});
          PageStored(turn, node, id, page, {absl::StatusCode::kUnavailable});
        },
        [](RegisterOp&) {});  // the proposer was told
  }
}

void Coordinator::AlarmAt(Micros when, OpId id) {
  // Operations end long before their deadlines: their alarms must not outnumber those that still run.
  constexpr size_t kEndedMax = 1024;
  if (alarms_.size() > 4 * ops_.size() + kEndedMax) {
    std::erase_if(alarms_, [&](const Alarm& alarm) { return !ops_.contains(alarm.id); });
    std::make_heap(alarms_.begin(), alarms_.end(), std::greater<>());
  }
  alarms_.push_back({when, id});
  std::push_heap(alarms_.begin(), alarms_.end(), std::greater<>());
}

void Coordinator::Tick(const Turn& turn) {
  proposer_.Tick(turn);
  ReplyToEnded(turn);
  while (!alarms_.empty() && alarms_.front().when <= turn.now.steady) {
    const OpId id = alarms_.front().id;
    std::pop_heap(alarms_.begin(), alarms_.end(), std::greater<>());
    alarms_.pop_back();
    OnTimer(turn, id);
  }
}

std::optional<Micros> Coordinator::next_deadline() const {
  const std::optional<Micros> round = proposer_.next_deadline();
  if (alarms_.empty()) return round;
  return round ? std::min(*round, alarms_.front().when) : alarms_.front().when;
}

void Coordinator::OnTimer(const Turn& turn, OpId id) {
  Visit(id, [&](auto& op) { OnTimer(turn, id, op); });
}

void Coordinator::OnTimer(const Turn& turn, OpId id, WriteOp& op) {
  if (turn.now.steady < op.deadline) {
    if (op.In<WriteOp::AwaitingLayout>()) return BeginAnew(turn, id);
    if (op.In<WriteOp::Replicating>()) return SendToSpared(turn, id, op);
    const auto* const reading = op.In<WriteOp::Reading>();
    if (reading == nullptr) return;
    if (turn.now.steady >= reading->optional_until.value_or(op.deadline))
      return WriteWithoutRead(turn, id, op);
    reading->gather->AskNext(turn, id);
    return;
  }
  if (op.restores && op.In<WriteOp::Reading>()) {
    return FailWrite(
        turn, id,
        absl::UnavailableError("a restore reads every replica that is up, and one has not answered in time; "
                               "nothing was changed. Try again, or stop that node"));
  }
  if (op.sent() == nullptr) return FailWrite(turn, id, WriteNotBegun(op.need.need));
  if (op.In<WriteOp::Replicating>()) Fail(turn, op.origin, WriteTimedOut(op.sent()->quorum));
  EndWrite(turn, id);
}

void Coordinator::OnTimer(const Turn& turn, OpId id, ReadOp& op) {
  if (turn.now.steady < op.deadline) {
    if (op.behind && !op.replied) return BeginAnew(turn, id);
    if (!op.replied) op.gather.AskNext(turn, id);
    return AlarmAt(op.deadline, id);
  }
  if (op.replied) return EndRead(turn, id, op.gather.Merged(op.keyspace->conflict));
  const Fanout& fanout = op.gather.fanout();
  const bool behind = fanout.verdict() == Verdict::kMet;
  Fail(turn, op.origin, behind ? NotSeenYet() : ReadTimedOut(fanout.quorum()));
  ops_.erase(id);
}

void Coordinator::OnTimer(const Turn& turn, OpId id, ForwardOp& op) {
  const std::string why = "node " + ToString(op.to) + ", which coordinates this key, did not answer";
  const bool reads = op.origin.operation == Operation::kGet;
  Fail(turn, op.origin, reads ? absl::UnavailableError(why) : OutcomeUnknown(why));
  ops_.erase(id);
}

void Coordinator::OnTimer(const Turn& turn, OpId id, RegisterOp& op) {
  EndRegister(turn, {.id = id,
                     .status = absl::UnavailableError("no majority of the key's replicas agreed in time"),
                     .proposed = proposer_.Withdraw(id, op.row_key)});
}

void Coordinator::Linger(const Turn& turn, OpId id, size_t bytes) {
  ++lingering_;
  lingering_bytes_ += bytes;
  while (!lingerers_.empty() && !ops_.contains(lingerers_.front())) lingerers_.pop_front();
  lingerers_.push_back(id);
  while (lingering_ > kLingeringMax || lingering_bytes_ > kLingeringBytesMax) EndOldest(turn);
}

void Coordinator::EndOldest(const Turn& turn) {
  const OpId id = lingerers_.front();
  lingerers_.pop_front();
  const auto never_lingers = [] { assert(false); };
  Visit(
      id, [&](WriteOp&) { EndWrite(turn, id); },
      [&](ReadOp& read) { EndRead(turn, id, read.gather.Merged(read.keyspace->conflict)); },
      [&](ScanOp&) { never_lingers(); }, [&](ForwardOp&) { never_lingers(); },
      [&](RegisterOp&) { never_lingers(); }, [&](PutPageOp&) { never_lingers(); });
}

void Coordinator::Forget(size_t bytes) {
  --lingering_;
  lingering_bytes_ -= bytes;
}

void Coordinator::Reply(const Turn& turn, const Origin& origin, CallResult result) const {
  result.layout_epoch = turn.view() ? turn.view()->layout.epoch : 0;
  if (limits_.slow.value > 0 && origin.arrived.value > 0 &&
      turn.now.steady - origin.arrived >= limits_.slow) {
    NoteSlow(turn, origin, result.status.code());
    if (!origin.forwarded_by) result.slow = {turn.self, origin.op};
  }
  if (origin.forwarded_by) {
    turn.Send(origin.forwarded_by, origin.forwarded_op, peer::ForwardReply{std::move(result)});
  } else {
    turn.out.replies.push_back(
        {origin.ticket, std::move(result), origin.operation, origin.quorum, origin.arrived, origin.keyspace});
  }
}

void Coordinator::NoteSlow(const Turn& turn, const Origin& origin, absl::StatusCode code) const {
  SlowCall slow = {.operation = origin.operation, .took = turn.now.steady - origin.arrived, .code = code};
  if (origin.forwarded_by) slow.forwarded = {origin.forwarded_by, origin.forwarded_op};
  if (origin.op != 0) slow.request = {turn.self, origin.op};
  if (const auto found = ops_.find(origin.op); found != ops_.end()) {
    const Op& op = *found->second;
    const auto say = [&](const std::string& keyspace, const std::string& key) {
      slow.keyspace = keyspace;
      slow.key = key;
    };
    std::visit(Overloaded{[&](const WriteOp& write) {
                            std::visit([&](const auto& call) { say(call.keyspace, call.key); }, write.call);
                          },
                          [&](const ReadOp& read) { say(read.call.keyspace, read.call.key); },
                          [&](const ScanOp& scan) { say(scan.call.keyspace, scan.call.beginning()); },
                          [&](const PutPageOp& page) { say(page.call.keyspace, page.call.puts.front().key); },
                          [&](const RegisterOp& call) { say(call.keyspace, call.key); },
                          [&](const ForwardOp& forward) {
                            say(forward.keyspace, forward.key);
                            slow.forwarded_to = forward.to;
                          }},
               op);
  }
  turn.out.slow.push_back(std::move(slow));
}

void Coordinator::Fail(const Turn& turn, const Origin& origin, absl::Status status) {
  if (origin.forwarded_by && absl::IsInvalidArgument(status)) ++forwards_refused_;
  Reply(turn, origin, {.status = std::move(status)});
}

}  // namespace gyre
