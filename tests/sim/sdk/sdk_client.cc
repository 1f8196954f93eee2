// Carries the SDK's attempts to simulated nodes. It stands in for the gRPC transport, and leaves all timeouts
// and timestamps to the same FailoverPolicy and NodeClocks. The SDK and the core share some names, so this
// file is compiled by itself.
#include "tests/sim/sdk/sdk_client.h"

#include "server/core/coordinator/acks.h"
#include "storage/format/failure_reason.h"

namespace gyre::sim {
using NodeCall = Call;  // while these names have one meaning
using NodeGetResult = GetResult;
}  // namespace gyre::sim

#include <algorithm>
#include <cstring>
#include <deque>
#include <map>
#include <utility>

#include "client/sdk/transport/failover/failover_policy.h"
#include "client/sdk/transport/node_clocks.h"
#include "gyre/client.h"

namespace gyre::sim {
namespace {

using std::chrono::milliseconds;

constexpr Duration kOneWay(200);

TimePoint ToSdk(Instant time) { return TimePoint(time.time_since_epoch()); }
Instant FromSdk(TimePoint time) { return Instant(std::chrono::ceil<Duration>(time.time_since_epoch())); }

template <typename Write>
Write WithAttempt(Write call, const auto& request, const TimestampBounds& bounds) {
  call.keyspace = request.keyspace;
  call.key = request.key;
  call.context = request.context;
  std::memcpy(&call.write_id.high, request.write_id.data(), 8);
  std::memcpy(&call.write_id.low, request.write_id.data() + 8, 8);
  call.retry = request.retry;
  call.stamp_ms = bounds.stamp_ms != 0 ? bounds.stamp_ms : request.stamp_ms;
  call.timestamp_limit_ms = bounds.limit_ms;
  call.timestamp_floor_ms = bounds.floor_ms;
  return call;
}

NodeCall CallOf(const Request& request, const TimestampBounds& bounds) {
  if (const auto* const put = std::get_if<PutRequest>(&request))
    return WithAttempt(PutCall{.value = put->value, .begun_ms = put->begun_ms}, *put, bounds);
  if (const auto* const del = std::get_if<DeleteRequest>(&request))
    return WithAttempt(DeleteCall{}, *del, bounds);
  const auto& get = std::get<GetRequest>(request);
  return GetCall{.keyspace = get.keyspace, .key = get.key};
}

AttemptResult AttemptResultOf(const CallResult& result) {
  AttemptResult attempt = {.status = {result.status.code(), result.status.message()}};
  if (FailureReasonOf(result.status) == FailureReason::kTooLate)
    attempt.status = WithReason(attempt.status, Reason::kTooLate);
  if (const std::optional<Acks> acks = AcksOf(result.status)) {
    attempt.status = WithAcknowledgements(
        attempt.status, {static_cast<uint32_t>(acks->got), static_cast<uint32_t>(acks->needed)});
  }
  if (result.refusal) attempt.refusal = {result.refusal->version, result.refusal->stamp_ms};
  if (const auto* const got = std::get_if<NodeGetResult>(&result.result)) {
    auto& reply = attempt.reply.emplace<sdk_v1::GetResult>();
    reply.context = got->context;
    for (const ReadValue& value : got->values) reply.values.push_back({.bytes = value.value});
  } else if (const auto* const written = std::get_if<WriteResult>(&result.result)) {
    if (written->is_delete) {
      attempt.reply = DeleteResult{.context = written->context};
    } else {
      attempt.reply = PutResult{.context = written->context};
    }
  }
  return attempt;
}

class SimConnection final : public Connection, public std::enable_shared_from_this<SimConnection> {
 public:
  SimConnection(CalmCluster& cluster, const SdkClient::Settings& settings)
      : cluster_(cluster),
        world_(cluster.world()),
        keyspace_(*cluster.core(0).layouts().view->Keyspace(settings.keyspace)),
        preferred_(settings.preferred),
        clocks_([this, error = settings.clock_error] {
          return static_cast<uint64_t>(world_.wall_ms() + WholeMillis(error));
        }) {
    for (PeerId id = 0; id < cluster.size(); ++id) links_.emplace_back(id, statistics_);
  }

  void Hold(size_t node, Duration time) { links_[node].held_until = world_.now() + time; }
  int TakeAttempts() { return std::exchange(attempts_, 0); }

  std::optional<PeerId> Pick(const Request&, std::span<const PeerId> avoid) override {
    for (const bool takes_hung : {false, true}) {
      for (size_t i = 0; i < links_.size(); ++i) {
        const auto id = static_cast<PeerId>((preferred_ + i) % links_.size());
        if (!std::ranges::contains(avoid, id) && (takes_hung || !links_[id].was_hung)) return id;
      }
    }
    return std::nullopt;
  }

  void Send(PeerId id, std::shared_ptr<sdk_v1::Exchange> exchange, SendOptions options) override {
    const TimePoint now = Now();
    Link& link = links_[id];
    ++attempts_;
    // As with gRPC, the first topology arrives after the first call was made.
    if (clocks_.NodeTimeAt(now) == 0)
      clocks_.Learn(cluster_.node(id).Time().wall_ms, milliseconds(NodeLimits().drift_ms), now);
    if (link.calls.size() == 0) link.heard_at = now;
    AttemptHistory& history = static_cast<ExchangeWithHistory&>(*exchange).history();
    const Outstanding::Id call = link.calls.Add({.exchange = exchange,
                                                 .options = options,
                                                 .added_at = now,
                                                 .patience = options.deadline - now,
                                                 .last = now + options.time_allowed,
                                                 .bytes = 100,
                                                 .history = &history,
                                                 .is_write = IsWriteRequest(exchange->request())});
    link.policy.Queued(options.deadline);
    const TimestampBounds bounds =
        link.policy.Send(*link.calls.Find(call), /*stream=*/1, Conditions(history), now);
    // The attempt arrives even if the client is gone by then. Its timeout counts from its arrival.
    world_.At(ArrivalOn(link), [&cluster = cluster_, weak = weak_from_this(), id, call, options,
                                sent = CallOf(exchange->request(), bounds)] {
      const auto answered = [weak, id, call](const CallResult& result) {
        if (const auto self = weak.lock())
          self->At(self->ArrivalOn(self->links_[id]),
                   [=](SimConnection& to) { to.OnReply(id, call, result); });
      };
      cluster.Send(id, sent, answered, options.time_allowed);
    });
    PlanTick(id);
  }

  TimePoint Now() override { return ToSdk(world_.now()); }
  void RunAt(TimePoint time, std::function<void(Wake)> task) override {
    const uint64_t number = ++last_task_;
    tasks_[number] = std::move(task);
    At(FromSdk(time), [number](SimConnection& self) {
      if (const auto due = self.tasks_.extract(number)) due.mapped()(Wake::kTime);
    });
  }
  uint64_t Random() override { return world_.random().Next(); }
  // A call is left only if a violation has stopped the world.
  void Shutdown() override {
    for (Link& link : links_) {
      for (const Outstanding::Entry& call : link.calls.TakeIf([](const auto&) { return true; }))
        call.exchange->Done(
            {.fate = Fate::kLost, .status = absl::CancelledError("the client was destroyed")});
    }
    while (!tasks_.empty()) tasks_.extract(tasks_.begin()).mapped()(Wake::kStopped);
  }
  bool IsLinearizable(const std::string&) override { return keyspace_.linearizable(); }
  uint64_t Stamp() override { return clocks_.StampAt(Now()); }
  void CorrectStamp(uint64_t stamp_ms) override { clocks_.CorrectStamp(stamp_ms, Now()); }
  uint64_t NodeTimeAt(TimePoint time) override { return clocks_.NodeTimeAt(time); }

 private:
  struct Link {
    Link(PeerId id, ClientStatistics& statistics) : policy(id, calls, statistics) {}

    Outstanding calls{std::make_shared<std::atomic<size_t>>(0)};
    FailoverPolicy policy;
    TimePoint heard_at;
    TimePoint tick_at = TimePoint::max();
    Instant held_until;
    bool was_hung = false;
  };

  WriteConditions Conditions(const AttemptHistory& history) {
    using enum KeyspaceKind;
    const KeyspaceKind ordinary = keyspace_.conflict == ConflictRule::kSiblings ? kSiblings : kLastWriteWins;
    return {.keyspace = keyspace_.linearizable() ? kLinearizable : ordinary,
            .cluster_ms = clocks_.TimestampAt(Now(), history.needed_ms),
            .orders_writes = true,
            .n = keyspace_.n,
            .w = Replicas::Quorum(),
            .stamp_ms = clocks_.StampAt(Now())};
  }

  Instant ArrivalOn(const Link& link) const { return std::max(world_.now(), link.held_until) + kOneWay; }
  Instant PongFrom(PeerId id) const {
    return std::max(ArrivalOn(links_[id]), cluster_.node(id).paused_until()) + kOneWay;
  }
  void At(Instant time, std::function<void(SimConnection&)> step) {
    world_.At(time, [weak = weak_from_this(), step = std::move(step)] {
      if (const auto self = weak.lock()) step(*self);
    });
  }

  void OnReply(PeerId id, Outstanding::Id call, const CallResult& result) {
    Link& link = links_[id];
    link.heard_at = Now();
    const Outstanding::Entry entry = link.calls.Take(call);
    if (entry.exchange != nullptr) link.policy.Answered(entry, result.status.ok(), Now());
    link.policy.BatchAnswered(Now());
    PlanTick(id);
    if (entry.exchange != nullptr) entry.exchange->Done(AttemptResultOf(result));
  }

  void PlanTick(PeerId id) {
    const TimePoint time = links_[id].policy.next_tick();
    if (time >= links_[id].tick_at) return;
    links_[id].tick_at = time;
    At(FromSdk(time), [id, time](SimConnection& self) {
      if (self.links_[id].tick_at == time) self.Tick(id);
    });
  }

  void Tick(PeerId id) {
    Link& link = links_[id];
    link.tick_at = TimePoint::max();
    const FailoverPolicy::Decision decision = link.policy.Tick(Now(), link.heard_at);
    link.was_hung |= decision.action == HangDetector::Action::kFailOver;
    if (decision.action == HangDetector::Action::kPingNode) {
      At(PongFrom(id), [id](SimConnection& self) {
        self.links_[id].policy.PingAnswered(self.Now());
        self.PlanTick(id);
      });
    } else if (decision.action == HangDetector::Action::kPingOthers) {
      At(PongFrom(static_cast<PeerId>((id + 1) % links_.size())),
         [id, episode = decision.episode](SimConnection& self) {
           self.links_[id].policy.OtherNodeAnswered(self.Now(), episode);
           self.PlanTick(id);
         });
    }
    PlanTick(id);
    for (const auto* const lost : {&decision.timed_out, &decision.failed_over}) {
      for (const Outstanding::Entry& call : *lost)
        call.exchange->Done(
            {.fate = Fate::kLost, .status = absl::DeadlineExceededError("no answer in time")});
    }
  }

  CalmCluster& cluster_;
  World& world_;
  const KeyspaceSpec keyspace_;
  const size_t preferred_;
  NodeClocks clocks_;
  ClientStatistics statistics_;
  std::deque<Link> links_;
  std::map<uint64_t, std::function<void(Wake)>> tasks_;
  uint64_t last_task_ = 0;
  int attempts_ = 0;
};

}  // namespace

struct SdkClient::Parts {
  Parts(CalmCluster& cluster, Settings given)
      : world(cluster.world()),
        settings(std::move(given)),
        connection(std::make_shared<SimConnection>(cluster, settings)),
        client(connection, {.keyspace = settings.keyspace,
                            .timeout = std::chrono::ceil<milliseconds>(settings.timeout)}) {}

  // `start` begins a call, and gives it the callback.
  Outcome Await(const auto& start) {
    const auto outcome = std::make_shared<std::optional<Outcome>>();
    start([this, outcome, begun = world.now()](const auto& result) {
      Outcome& ended = outcome->emplace(result.status(), world.now() - begun, connection->TakeAttempts());
      if (!result.ok()) return;
      ended.context = result->context;
      if constexpr (requires { result->values; }) {
        for (const Value& value : result->values) ended.values.push_back(value.bytes);
      }
    });
    if (!world.Await([&] { return outcome->has_value(); }, settings.timeout + Seconds(1), Millis(1)) &&
        world.ok())
      world.Violated("a call of the SDK has not ended by its deadline");
    return outcome->value_or(Outcome{absl::CancelledError("the simulation has ended")});
  }

  World& world;
  const Settings settings;
  const std::shared_ptr<SimConnection> connection;
  Client client;
};

SdkClient::SdkClient(CalmCluster& cluster, Settings settings)
    : parts_(std::make_unique<Parts>(cluster, std::move(settings))) {}
SdkClient::~SdkClient() { parts_->connection->Shutdown(); }

SdkClient::Outcome SdkClient::Get() {
  return parts_->Await([&](const auto& done) { parts_->client.AsyncGet(parts_->settings.key, {}, done); });
}

SdkClient::Outcome SdkClient::Put(const std::string& value, const std::optional<std::string>& context) {
  return parts_->Await([&](const auto& done) {
    parts_->client.AsyncPut(parts_->settings.key, value, {.context = context}, done);
  });
}

SdkClient::Outcome SdkClient::Delete(const std::optional<std::string>& context) {
  return parts_->Await([&](const auto& done) {
    parts_->client.AsyncDelete(parts_->settings.key, {.context = context}, done);
  });
}

void SdkClient::HoldConnection(size_t node, Duration time) { parts_->connection->Hold(node, time); }

}  // namespace gyre::sim
