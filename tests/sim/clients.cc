// The clients of a simulated cluster.
#include "tests/sim/clients.h"

#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre::sim {
namespace {

constexpr Duration kThink = Millis(60);
constexpr int kOutstandingMax = 3;
constexpr int kAttemptsMax = 4;

// On these nobody writes without having read, so that nothing may ever be overwritten unseen.
bool Careful(const Key& key) { return key.name.back() % 2 == 0; }

void VisitWrite(Call& call, const auto& visit) {
  if (auto* const put = std::get_if<PutCall>(&call)) return visit(*put);
  visit(std::get<DeleteCall>(call));
}

}  // namespace

Clients::Clients(World& world, Cluster& cluster, size_t clients)
    : world_(world),
      cluster_(cluster),
      strict_(cluster.view().layout.keyspaces.front().strict || world.random().Chance(0.3)),
      keys_(1 + world.random().Below(6)) {
  for (size_t i = 0; i < clients; ++i) {
    clients_.push_back(std::make_unique<Client>());
    clients_.back()->number = i;
    if (world.regions()) clients_.back()->region = cluster.node(cluster.AnyNodeIn("")).region();
  }
}

void Clients::DiskLost() {
  history_.DiskLost();
  DoubtOwnWrites();
}

void Clients::MemberLeaves(NodeId node, bool leaves) {
  left_at_[node] = leaves ? std::nullopt : std::optional(world_.now());
  if (leaves) DoubtOwnWrites();
}

// History::Read::leavers, for a call that began at `since`.
std::vector<Instant> Clients::LeaversOf(const Key& key, Instant since) const {
  const KeyspaceSpec& keyspace = **FindKeyspace(cluster_.view(), key.keyspace);
  const std::string row_key = MakeRowKey(keyspace.id, keyspace.partition.TokenOf(key.name).value, key.name);
  std::vector<Instant> leavers;
  for (const auto& [node, left_at] : left_at_) {
    if (left_at && *left_at < since) continue;
    if (const std::optional<Instant> at = cluster_.ledger().LastHandled(node, row_key))
      leavers.push_back(*at);
  }
  return leavers;
}

// What a quorum knew of them may be known by less than one.
void Clients::DoubtOwnWrites() {
  for (const auto& client : clients_) {
    for (auto& [key, known] : client->contexts) {
      for (Claims::Claim& claim : known.claims) claim.sure = claim.sure && !claim.own;
    }
  }
}

void Clients::Begin(Instant end) {
  for (const auto& client : clients_) {
    world_.In(world_.random().Between(Duration(0), kThink),
              [this, each = client.get(), end] { Act(*each, end); });
  }
}

void Clients::Act(Client& client, Instant end) {
  Random& random = world_.random();
  if (world_.now() >= end) return;
  world_.In(random.Between(Duration(0), world_.Slowly(kThink + kThink)),
            [this, &client, end] { Act(client, end); });
  if (client.outstanding >= kOutstandingMax) return;
  const Key key = {keyspaces_[random.Below(keyspaces_.size())], AnyKey()};
  const uint64_t dice = random.Below(100);
  if (dice < 10) return BeginScan(client, key);
  if (IsMember(key)) return AddOrRemove(client, key);
  const auto known = client.contexts.find(key);
  if (dice < 40 || (Careful(key) && known == client.contexts.end()))
    return Get(&client, key, MaybeCount(key), nullptr);
  const bool with_context = known != client.contexts.end() && (Careful(key) || random.Chance(0.6));
  const Claims context = with_context ? known->second : Claims{};
  Write(client, key, dice >= 88, with_context ? &context : nullptr);
  if (random.Chance(0.1)) Write(client, key, false, with_context ? &context : nullptr);
}

std::string Clients::AnyKey() {
  // Members are left alone after a while, so that the calm shows what each fault has done to them.
  const uint64_t number = world_.random().Below(keys_) + (world_.sets() ? written_ / 30 : 0);
  return (number == 3 ? "b/" : "a/") + std::to_string(number);
}

// Where there are partitions, mostly a range of the key's.
void Clients::BeginScan(Client& client, const Key& key) {
  Random& random = world_.random();
  const auto scan = std::make_shared<Scan>();
  scan->call = {.keyspace = key.keyspace, .limit = static_cast<uint32_t>(random.Below(4))};
  const PartitionRule& rule = (*FindKeyspace(cluster_.view(), key.keyspace))->partition;
  if (rule && random.Chance(0.8)) {
    scan->call.prefix = rule.PartitionOf(key.name);
    scan->call.range = {random.Chance(0.3) ? key.name : "", random.Chance(0.3) ? AnyKey() : "",
                        random.Chance(0.5)};
  }
  scan->start = world_.now();
  scan->region = client.region;
  ++client.outstanding;
  ScanOn(client, scan);
}

std::optional<ReplicaCount> Clients::MaybeCount(const Key& key) {
  Random& random = world_.random();
  if (!random.Chance(0.15)) return std::nullopt;
  const auto how = static_cast<ReplicaCount::How>(random.Below(4));
  if (world_.regions()) return ReplicaCount{how, 1};  // A higher number would not fit every group.
  return ReplicaCount{how,
                      1 + static_cast<int64_t>(random.Below(static_cast<uint64_t>(Replicas(key.keyspace))))};
}

int Clients::Replicas(const std::string& keyspace) const {
  const KeyspaceSpec& spec = **FindKeyspace(cluster_.view(), keyspace);
  return std::min(spec.n, static_cast<int>(cluster_.first_members()));
}

GroupCall Clients::CallAt(const std::string& keyspace, const std::string& region,
                          const std::optional<ReplicaCount>& asked, bool write, Instant start) const {
  const KeyspaceSpec& spec = **FindKeyspace(cluster_.view(), keyspace);
  return {spec.id, region, asked.value_or(write ? spec.w : spec.r), start};
}

int Clients::Needed(const std::string& keyspace, const GroupCall& call) const {
  return world_.regions() ? cluster_.groups().Answers(call) : CountOf(call.count, Replicas(keyspace));
}

int Clients::NeededFor(EventId write, bool usual) const {
  const std::string& keyspace = history_.event(write).key.keyspace;
  const GroupCall& call = writes_.at(write);
  return Needed(keyspace, usual ? CallAt(keyspace, call.region, std::nullopt, true, call.start) : call);
}

bool Clients::Meets(const GroupCall& read, EventId write) const {
  return strict_ &&
         cluster_.groups().Meet(writes_.at(write), read, cluster_.UnnoticedCopiesSince(read.start));
}

// An older copy that nobody has noticed answers without writes that it confirmed.
int Clients::Promised(int r, bool after_all, Instant start) const {
  if (after_all) return r;
  return strict_ ? std::max(r - cluster_.UnnoticedCopiesSince(start), 0) : 0;
}

bool Clients::AsksStrict(const std::string& keyspace) const {
  return strict_ && !(*FindKeyspace(cluster_.view(), keyspace))->strict;
}

void Clients::Write(Client& client, const Key& key, bool is_delete, const Claims* context) {
  Random& random = world_.random();
  const WriteId write_id = {random.Next(), random.Next()};
  const std::string value = std::to_string(client.number).append(":").append(std::to_string(++written_));
  const EventId event =
      history_.Begin(key, is_delete, is_delete ? "" : value, write_id, context, world_.now()).id;
  std::optional<std::string> bytes;
  if (context != nullptr) bytes = context->bytes;
  const std::optional<ReplicaCount> w = MaybeCount(key);
  ++client.outstanding;
  const size_t node = cluster_.AnyNodeIn(client.region);
  // Calls with a stamp do as the SDK does.
  const uint64_t stamp_ms = write_id.low % 4 != 0 ? static_cast<uint64_t>(world_.wall_ms()) : 0;
  const bool strict = AsksStrict(key.keyspace);
  if (is_delete)
    return Attempt(client, event,
                   DeleteCall{.keyspace = key.keyspace,
                              .key = key.name,
                              .w = w,
                              .strict = strict,
                              .context = bytes,
                              .write_id = write_id,
                              .stamp_ms = stamp_ms},
                   node);
  std::optional<int64_t> ttl_ms;
  if (random.Chance(0.1) && !IsMember(key)) {
    ttl_ms = 1000 + static_cast<int64_t>(random.Below(5000));
    history_.Expires(event);
  }
  Attempt(client, event,
          PutCall{.keyspace = key.keyspace,
                  .key = key.name,
                  .value = value,
                  .w = w,
                  .strict = strict,
                  .context = bytes,
                  .ttl_ms = ttl_ms,
                  .write_id = write_id,
                  .stamp_ms = stamp_ms},
          node);
}

Outcome Clients::Judge(const CallResult* result) {
  if (result != nullptr && result->status.ok()) {
    world_.Add(Count::kOk);
    return Outcome::kOk;
  }
  if (result == nullptr || result->status.code() == absl::StatusCode::kUnknown) {
    world_.Add(Count::kUnknown);
    return Outcome::kUnknown;
  }
  world_.Add(Count::kRefused);
  // A node that has not heard of a new keyspace yet says so, and one whose clock is far behind does not
  // believe a context that no quorum knows.
  const auto says = [&](const char* words) {
    return result->status.message().find(words) != absl::string_view::npos;
  };
  if (result->status.code() == absl::StatusCode::kInvalidArgument && !says("\"late\" does not exist") &&
      !says("context is from the future")) {
    world_.Violated("a good call was refused: " + result->status.ToString());
  }
  return Outcome::kRefused;
}

// A hint for a node that is given up goes to the other replicas, if these make the keyspace's quorum.
int Clients::Lasting(EventId write, const WriteResult& written) const {
  const int w = NeededFor(write);
  const bool may_be_given_up = cluster_.loses() || !cluster_.view().layout.given_up.empty();
  if (written.fallbacks == 0 || !may_be_given_up) return w;
  return std::max(std::min(w, NeededFor(write, /*usual=*/true)), w - written.fallbacks);
}

void Clients::Attempt(Client& client, EventId id, Call call, size_t node) {
  history_.Attempt(id);
  const Duration timeout = world_.random().Between(Millis(200), Seconds(2));
  std::optional<ReplicaCount> asked;
  VisitWrite(call, [&](auto& write) {
    asked = write.w;
    if (write.stamp_ms == 0) return;
    const uint64_t from_ms = std::max(static_cast<uint64_t>(world_.wall_ms()), write.timestamp_limit_ms);
    write.timestamp_limit_ms = from_ms + static_cast<uint64_t>(timeout.count() / 3000);
  });
  const Key key = history_.event(id).key;
  writes_[id] = CallAt(key.keyspace, client.region, asked, true, history_.event(id).start);
  const auto answered = [this, id, key](const CallResult& result) {
    if (!result.status.ok()) return;
    const auto& written = std::get<WriteResult>(result.result);
    if (written.fallbacks > 0) world_.Add(Count::kFallbacks);
    const KeyspaceSpec& keyspace = **FindKeyspace(cluster_.view(), key.keyspace);
    survivors_.Acknowledged(id, keyspace, written, strict_ && NeededFor(id) >= NeededFor(id, /*usual=*/true));
    const int copies = Lasting(id, written);
    cluster_.invariants().Acknowledged(
        history_.event(id), written, keyspace.id,
        MakeRowKey(keyspace.id, keyspace.partition.TokenOf(key.name).value, key.name), copies,
        cluster_.HoldersOf((*FindKeyspace(cluster_.view(), key.keyspace))->name, key.name), cluster_.Nodes());
  };
  const auto done = [this, &client, id, call, key, node](const CallResult* result) {
    const Outcome outcome = Judge(result);
    history_.AttemptEnded(id, outcome,
                          outcome == Outcome::kOk ? Lasting(id, std::get<WriteResult>(result->result)) : 0,
                          world_.now());
    const Event& event = history_.event(id);
    if (outcome == Outcome::kOk) {
      --client.outstanding;
      NoteOrder(id, std::get<WriteResult>(result->result));
      Claims& known = client.contexts[key];
      known.bytes = std::get<WriteResult>(result->result).context;
      known.claims = event.claims;
      // A context names only the last own write; those before it are covered by whoever has that one.
      const int n = Replicas(key.keyspace);
      const bool majority_knows =
          world_.regions()
              ? Meets(CallAt(key.keyspace, client.region, ReplicaCount{}, false, world_.now()), id)
              : NeededFor(id) + Majority(n) > n;
      const bool sure = strict_ && LeaversOf(key, world_.now()).empty() &&
                        cluster_.UnnoticedCopiesSince(event.start) == 0 && majority_knows;
      for (Claims::Claim& claim : known.claims) claim.sure = claim.sure && (sure || !claim.own);
      known.claims.push_back({.event = id, .at = world_.now(), .own = true, .sure = sure, .met = true});
      return;
    }
    if (RepeatsRemove(event, outcome)) return Attempt(client, id, call, cluster_.AnyNodeIn(client.region));
    Retry(client, id, call, node, result);
  };
  cluster_.Ask({.node = node, .call = call, .timeout = timeout, .answered = answered, .done = done});
}

// `result` is that of the last attempt, at `node`.
void Clients::Retry(Client& client, EventId id, Call call, size_t node, const CallResult* result) {
  Random& random = world_.random();
  const Event& event = history_.event(id);
  const bool is_unknown = result == nullptr || absl::IsUnknown(result->status);
  bool has_stamp = false;
  VisitWrite(call, [&](auto& write) {
    has_stamp = write.stamp_ms != 0;
    write.retry = !has_stamp || event.unknown;
    if (is_unknown) write.timestamp_floor_ms = write.timestamp_limit_ms;
    if (result != nullptr && result->refusal) write.timestamp_limit_ms = result->refusal->stamp_ms;
  });
  if (auto* const put = std::get_if<PutCall>(&call)) put->begun_ms = put->stamp_ms;
  const bool is_safe = !event.is_delete || has_stamp;
  if (!is_safe || event.attempts >= kAttemptsMax || random.Chance(0.3)) {
    --client.outstanding;
    return;
  }
  world_.Add(Count::kRetries);
  if (!has_stamp) history_.NoteUnbounded(id);
  const size_t to = random.Chance(0.5) ? node : cluster_.AnyNodeIn(client.region);
  world_.In(random.Skewed(Millis(1), Millis(300)),
            [this, &client, id, call, to] { Attempt(client, id, call, to); });
}

// Timestamps decide beside a refilling replica, which cannot object, and where a fallback has counted.
void Clients::NoteOrder(EventId write, const WriteResult& written) {
  const Event& event = history_.event(write);
  if (written.fallbacks == 0 && event.attempts == 1) on_primaries_.insert(write);
  const GroupCall call =
      CallAt(event.key.keyspace, writes_.at(write).region, ReplicaCount{}, false, event.start);
  const int majority = Needed(event.key.keyspace, call);
  if (NeededFor(write) < majority || cluster_.invariants().last_refill_at() >= event.start) return;
  if (!strict_ && (world_.regions() || !on_primaries_.contains(write))) return;
  History::Read round = {.key = event.key,
                         .start = event.start,
                         .end = world_.now(),
                         .r = std::max(majority - cluster_.UnnoticedCopiesSince(event.start), 0),
                         .n = Replicas(event.key.keyspace)};
  Describe(round, call);
  if (!strict_) {
    round.copies_in_group = [&](const Event& earlier) {
      return on_primaries_.contains(earlier.id) && round.r + earlier.w > round.n ? earlier.w : 0;
    };
  }
  history_.Ordered(write, round);
  world_.Add(Count::kOrderedWrites);
}

void Clients::CheckNoOlder(const History::Read& read, const GetResult& get) {
  if (!strict_ || world_.regions() || read.spoiled || read.r < Majority(read.n)) return;
  const KeyspaceSpec& keyspace = **FindKeyspace(cluster_.view(), read.key.keyspace);
  const std::string& key = read.key.name;
  const CausalContext context = DecodeContext(get.context, keyspace.id, key).value_or(CausalContext{});
  const std::string row_key = MakeRowKey(keyspace.id, keyspace.partition.TokenOf(key).value, key);
  const auto rotten =
      std::ranges::count_if(cluster_.Nodes(), [&](SimNode* node) { return node->IsRotten(row_key); });
  const std::string sentence = history_.CheckNoOlder(read, context.seen, cluster_.invariants().highest_cut(),
                                                     static_cast<int>(rotten));
  if (!sentence.empty()) world_.Violated(sentence);
}

void Clients::Describe(History::Read& read, const GroupCall& call) {
  const KeyspaceSpec& keyspace = **FindKeyspace(cluster_.view(), read.key.keyspace);
  const std::string row_key =
      MakeRowKey(keyspace.id, keyspace.partition.TokenOf(read.key.name).value, read.key.name);
  read.spoiled = cluster_.invariants().IsSpoiled(row_key);
  for (const std::string& value : read.values) {
    if (cluster_.ledger().HasLostEveryDelete(row_key, value)) read.may_return.push_back(value);
    if (cluster_.invariants().DotsOf(value).size() > 1) read.stamped_again.push_back(value);
  }
  read.leavers = LeaversOf(read.key, read.start);
  if (world_.regions()) {
    read.n = GroupOfCaller(keyspace, call.region).copies;
    read.copies_in_group = [&](const Event& write) {
      return read.converged || Meets(call, write.id) ? NeededFor(write.id) : 0;
    };
  }
}

void Clients::Explain(History::Read& read, const GroupCall& call) {
  Describe(read, call);
  if (std::string sentence = history_.Check(read); !sentence.empty()) world_.Violated(sentence);
}

void Clients::Get(Client* client, const Key& key, std::optional<ReplicaCount> r, size_t* good,
                  const std::function<void()>& then) {
  if (client != nullptr) ++client->outstanding;
  const Instant start = world_.now();
  const Duration timeout = world_.random().Between(Millis(200), Seconds(2));
  const std::string region = client != nullptr ? client->region : "";
  const size_t node = good == nullptr ? cluster_.AnyNodeIn(region) : cluster_.AnyLivingIn(region);
  const auto done = [this, client, key, r, good, start, then, node](const CallResult* result) {
    if (client != nullptr) --client->outstanding;
    if (Judge(result) != Outcome::kOk) return;
    world_.Add(Count::kReads);
    const GetResult& get = std::get<GetResult>(result->result);
    const GroupCall call = CallAt(key.keyspace, cluster_.node(node).region(), r, false, start);
    History::Read read = {.key = key,
                          .start = start,
                          .end = world_.now(),
                          .r = Promised(Needed(key.keyspace, call), good != nullptr, start),
                          .n = Replicas(key.keyspace),
                          .rule = (*FindKeyspace(cluster_.view(), key.keyspace))->conflict};
    for (const ReadValue& value : get.values) read.values.push_back(value.value);
    read.all_expired = all_expired_;
    read.converged = good != nullptr;
    Explain(read, call);
    CheckNoOlder(read, get);
    if (good != nullptr) ++*good;
    if (client == nullptr || !world_.ok()) return;
    Claims& known = client->contexts[key];
    known.bytes = get.context;
    known.claims.clear();
    for (const std::string& value : read.values) {
      const EventId event = history_.OfValue(value)->id;
      known.claims.push_back({.event = event, .at = start, .r = read.r});
      if (world_.regions()) known.claims.back().met = read.converged || Meets(call, event);
    }
    if (then) then();
  };
  cluster_.Ask({.node = node,
                .call = GetCall{.keyspace = key.keyspace,
                                .key = key.name,
                                .r = r,
                                .strict = AsksStrict(key.keyspace) || good != nullptr},
                .timeout = good != nullptr ? Seconds(5) : timeout,
                .answered = [](const CallResult&) {},
                .done = done});
}

// One page after the other until the scan is complete.
void Clients::ScanOn(Client& client, const std::shared_ptr<Scan>& scan) {
  const auto done = [this, &client, scan](const CallResult* result) {
    if (Judge(result) != Outcome::kOk) {
      --client.outstanding;
      return;
    }
    const ScanResult& page = std::get<ScanResult>(result->result);
    for (const ScanRow& row : page.rows) {
      const auto [at, is_new] = scan->rows.try_emplace(row.key);
      if (!is_new) world_.Violated("a scan showed the key " + row.key + " twice");
      if (!scan->Covers(row.key))
        world_.Violated("a range showed " + row.key + ", which is out of its bounds");
      if (scan->call.range &&
          at != (scan->call.range->reverse ? scan->rows.begin() : std::prev(scan->rows.end()))) {
        world_.Violated("a range showed " + row.key + " out of order");
      }
      for (const ReadValue& value : row.values) at->second.push_back(value.value);
    }
    scan->call.cursor = page.next_cursor;
    if (!scan->call.cursor.empty()) return ScanOn(client, scan);
    --client.outstanding;
    world_.Add(scan->call.range ? Count::kRanges : Count::kScans);
    CheckScan(*scan);
  };
  cluster_.Ask({.node = cluster_.AnyNodeIn(client.region),
                .call = scan->call,
                .timeout = Seconds(1),
                .answered = [](const CallResult&) {},
                .done = done});
}

void Clients::CheckScan(const Scan& scan) {
  for (const Key& key : history_.Keys()) {
    if (key.keyspace != scan.call.keyspace || !scan.Covers(key.name)) continue;
    const auto row = scan.rows.find(key.name);
    const GroupCall call = CallAt(key.keyspace, scan.region, std::nullopt, false, scan.start);
    History::Read read = {.key = key,
                          .values = row == scan.rows.end() ? std::vector<std::string>() : row->second,
                          .start = scan.start,
                          .end = world_.now(),
                          .r = Promised(Needed(key.keyspace, call), false, scan.start),
                          .n = Replicas(scan.call.keyspace),
                          .rule = (*FindKeyspace(cluster_.view(), scan.call.keyspace))->conflict};
    Explain(read, call);
  }
}

void Clients::DeleteSome() {
  Client& client = *clients_.front();
  const ReplicaCount all = {ReplicaCount::How::kAll, 0};
  client.contexts.clear();
  if (world_.regions())
    client.region = cluster_.node(cluster_.AnyLivingIn("")).region();  // Its own may be lost.
  size_t read = 0;
  for (const Key& key : history_.Keys()) {
    if (world_.random().Chance(0.5)) Get(&client, key, all, &read);
  }
  world_.RunUntil(world_.now() + Seconds(6));
  for (const auto& [key, claims] : std::map(client.contexts)) {
    if (claims.claims.empty()) continue;
    const EventId event = history_.Begin(key, /*is_delete=*/true, "", {}, &claims, world_.now()).id;
    ++client.outstanding;
    Attempt(client, event,
            DeleteCall{
                .keyspace = key.keyspace, .key = key.name, .w = all, .strict = true, .context = claims.bytes},
            cluster_.AnyLivingIn(client.region));
  }
  world_.RunUntil(world_.now() + Seconds(6));
}

void Clients::ReadAll(size_t& read) {
  read = 0;
  for (const Key& key : history_.Keys()) Get(nullptr, key, ReplicaCount{ReplicaCount::How::kAll, 0}, &read);
}

}  // namespace gyre::sim
