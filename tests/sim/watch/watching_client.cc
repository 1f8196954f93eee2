// Carries a Watcher's calls to simulated nodes. The SDK and the core both have a GetResult and a ScanPage, so
// this file is compiled by itself.
#include "tests/sim/watch/watching_client.h"

namespace gyre::sim {
using NodeGetResult = GetResult;  // while that name has one meaning
}

#include "client/sdk/watch/watcher.h"

namespace gyre::sim {
namespace {

constexpr Duration kReadTimeout = Seconds(2);

// A node that is no member serves no keys. During the faults a client may reach one. Afterwards it must not,
// or its watch would rightly go on warning.
size_t AnyEndpoint(Cluster& cluster, const std::string& region) {
  if (!region.empty()) return cluster.healed() ? cluster.AnyLivingIn(region) : cluster.AnyNodeIn(region);
  const size_t any = cluster.AnyLiving();
  if (!cluster.healed()) return any;
  std::vector<SimNode*> members = cluster.Members();
  std::erase_if(members, [](const SimNode* node) { return !node->alive(); });
  if (members.empty() || std::ranges::count(members, &cluster.node(any)) > 0) return any;
  return members[any % members.size()]->id().value - 1;
}

ReplicaCount CountOf(const std::optional<Replicas>& r) {
  return {r == Replicas::Quorum() ? ReplicaCount::How::kQuorum : ReplicaCount::How::kOne};
}

std::vector<Value> ValuesOf(const std::vector<ReadValue>& read) {
  std::vector<Value> values;
  values.reserve(read.size());
  for (const ReadValue& each : read) values.push_back({each.value, ToString(each.dot), each.expires_ms});
  return values;
}

sdk_v1::GetResult ForSdk(const NodeGetResult& got) { return {ValuesOf(got.values), got.context}; }

sdk_v1::ScanPage ForSdk(const ScanResult& scan) {
  sdk_v1::ScanPage page = {.next_cursor = scan.next_cursor};
  for (const auto& row : scan.rows) page.rows.push_back({row.key, ValuesOf(row.values), row.context});
  return page;
}

ChangesReply ForSdk(const ChangesResult& from) {
  ChangesReply reply = {from.keys,
                        from.position,
                        from.gap,
                        from.overrun,
                        from.at_end,
                        from.newest_counter.bits(),
                        from.cut_of_all.bits()};
  if (const auto& all = from.sources)
    reply.sources = {all->version, all->placement, all->keyspace_id,     all->replicas,
                     all->nodes,   all->given_up,  all->first_cluster_id};
  return reply;
}

class Driver : public std::enable_shared_from_this<Driver> {
 public:
  Driver(World& world, Cluster& cluster, WatchingClient& client)
      : world_(world),
        cluster_(cluster),
        client_(client),
        watcher_({.keyspace = client.keys.keyspace,
                  .prefix = client.keys.prefix,
                  .whole_key = client.keys.whole_key,
                  .patience = std::chrono::hours(24)},
                 Now()) {}

  void Advance() {
    while (const std::optional<WatchEvent> event = watcher_.TakeEvent()) Take(*event);
    // A node with a tiny list may outrun three scans in a row. The program is told so, and begins again.
    if (absl::IsResourceExhausted(watcher_.status()) &&
        cluster_.node(0).limits().watch_bytes < NodeLimits().watch_bytes) {
      if (!std::exchange(replaced_, true)) BeginWatch(world_, cluster_, client_);
      return;
    }
    client_.status = watcher_.status();
    const Watcher::Calls calls = watcher_.Advance(Now());
    client_.warned = !watcher_.freshness().ok();
    for (const Watcher::CallId id : calls.cancelled) Cancel(id);
    for (const auto& [id, question] : calls.questions) Ask(id, question);
    for (const auto& [id, get] : calls.gets) {
      AskUnjudged(cluster_, AnyEndpoint(cluster_, client_.keys.region),
                  GetCall{get.keyspace, get.key, CountOf(get.r), get.strict}, kReadTimeout,
                  AnswerTo<NodeGetResult>(id));
    }
    if (calls.page) {
      const auto& [id, scan] = *calls.page;
      AskUnjudged(cluster_, AnyEndpoint(cluster_, client_.keys.region),
                  ScanCall{.keyspace = scan.keyspace,
                           .prefix = scan.prefix,
                           .cursor = scan.cursor,
                           .limit = 40,
                           .r = CountOf(scan.r)},
                  kReadTimeout, AnswerTo<ScanResult>(id));
    }
    if (calls.page || !calls.gets.empty()) client_.last_read_at = world_.now();
    if (calls.again == TimePoint::max() || !alarms_.insert(calls.again).second) return;
    world_.In(Duration((calls.again - Now()) / std::chrono::microseconds(1)),
              [self = shared_from_this(), time = calls.again] {
                self->alarms_.erase(time);
                self->Advance();
              });
  }

 private:
  TimePoint Now() const {
    return TimePoint(std::chrono::microseconds(world_.now().time_since_epoch().count()));
  }

  // A program that is slow lets entries wait in the lists, where a restart can meet them.
  template <typename Result>
  std::function<void(CallResult)> AnswerTo(Watcher::CallId id) {
    return [self = shared_from_this(), id](CallResult result) {
      self->world_.In(
          self->world_.random().Skewed(Duration(0), self->slowness_), [self, id, result = std::move(result)] {
            self->polls_.erase(id);
            using Answer = absl::StatusOr<decltype(ForSdk(Result()))>;
            self->watcher_.Answered(
                self->Now(), id,
                result.status.ok() ? Answer(ForSdk(std::get<Result>(result.result))) : Answer(result.status));
            self->Advance();
          });
    };
  }

  void Ask(Watcher::CallId id, const ChangesRequest& question) {
    ChangesCall call = {.keyspace = question.keyspace,
                        .prefix = question.prefix,
                        .position = question.position,
                        .wait_ms = static_cast<uint32_t>(question.wait.count()),
                        .whole_key = question.whole_key,
                        .node = NodeId{question.node},
                        .sources_version = question.sources_version,
                        .sources_only = question.node == 0,
                        .relay = true,
                        .first_cluster_id = question.first_cluster_id};
    const bool through_any =
        question.node == 0 || behind_balancer_ || cluster_.RegionOf(call.node) != client_.keys.region;
    const size_t node = through_any ? AnyEndpoint(cluster_, client_.keys.region) : question.node - 1;
    polls_[id] = {node, AskUnjudged(cluster_, node, std::move(call), Millis(question.timeout.count()),
                                    AnswerTo<ChangesResult>(id))};
  }

  void Cancel(Watcher::CallId id) {
    const auto poll = polls_.find(id);
    if (poll == polls_.end()) return;
    const auto [node, ticket] = poll->second;
    if (cluster_.node(node).alive()) cluster_.node(node).Push(PollCancelled{ticket});
  }

  void Take(const WatchEvent& event) {
    using Kind = WatchEvent::Kind;
    world_.Trace("watcher", [&] {
      std::string text = event.kind == Kind::kReset    ? "reset"
                         : event.kind == Kind::kListed ? "listed"
                                                       : event.key + " =";
      for (const Value& value : event.state.values) text += " " + value.bytes.substr(0, 20);
      return "of " + client_.keys.keyspace + ":" + client_.keys.prefix + " " + text;
    });
    world_.Add(event.kind == Kind::kReset ? Count::kWatchResets : Count::kWatchEvents);
    if (event.kind == Kind::kReset) client_.copy.clear();
    if (event.kind != Kind::kKey) client_.listed = event.kind == Kind::kListed;
    client_.copy.erase(event.key);
    for (const Value& value : event.state.values) {
      if (value.expires_at_ms == 0) client_.copy[event.key].insert(value.bytes);
    }
  }

  World& world_;
  Cluster& cluster_;
  WatchingClient& client_;
  Watcher watcher_;
  const Duration slowness_ = world_.random().Chance(0.5) ? Seconds(2) : Duration();
  const bool behind_balancer_ = world_.random().Chance(0.5);  // Each poll reaches any node, which relays it.
  std::map<Watcher::CallId, std::pair<size_t, Ticket>> polls_;  // Under way, with the nodes that were asked.
  std::set<TimePoint> alarms_;
  bool replaced_ = false;
};

}  // namespace

void BeginWatch(World& world, Cluster& cluster, WatchingClient& client) {
  std::make_shared<Driver>(world, cluster, client)->Advance();
}

Ticket AskUnjudged(Cluster& cluster, size_t node, Call call, Duration timeout,
                   std::function<void(CallResult)> done) {
  return cluster.Ask({.node = node,
                      .call = std::move(call),
                      .timeout = timeout,
                      .answered = [](const CallResult&) {},
                      .done =
                          [done = std::move(done)](const CallResult* result) {
                            done(result != nullptr
                                     ? *result
                                     : CallResult{.status = absl::UnavailableError("no answer came")});
                          },
                      .judged = false});
}

void AskForPage(Cluster& cluster, const std::string& region, const ScanCall& call,
                std::function<void(CallResult)> done) {
  AskUnjudged(cluster, AnyEndpoint(cluster, region), call, kReadTimeout, std::move(done));
}

}  // namespace gyre::sim
