// Who watches what, and when a copy may differ from a scan.
#include "tests/sim/watch/watchers.h"

#include <algorithm>

#include "storage/format/row_key.h"

namespace gyre::sim {
namespace {

VersionVector WritesOf(const RecordBytes& row) {
  return row ? DecodeRecord(*row).value_or(Record{}).seen : VersionVector();
}

std::string NameOfWatcher(const WatchingClient& client) {
  return "the watcher of " + client.keys.keyspace + ":" + client.keys.prefix +
         (client.keys.region.empty() ? "" : " in " + client.keys.region);
}

std::string ValuesInCopy(const KeyCopy& copy, const std::string& key) {
  std::string text = "[";
  if (const auto values = copy.find(key); values != copy.end()) {
    for (const std::string& value : values->second) text += " " + value;
  }
  return text + " ]";
}

}  // namespace

Watchers::Watchers(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {
  if (!world_.watchers()) return;
  cluster_.OnRowDurable([this](const SimNode& node, const RowCommit& change) {
    stored_[change.row_key][{node.id(), node.stores_lost()}].Join(WritesOf(change.after));
  });
  for (const KeyspaceSpec& keyspace : cluster_.view().layout.keyspaces) {
    // A get of a linearizable key may store its row again, and so wake the other nine.
    const int watchers = keyspace.linearizable() && world_.random().Chance(0.2) ? 10 : 1;
    for (int i = 0; i < watchers; ++i) clients_.push_back({{keyspace.name}});
    if (keyspace.name != kWatched) continue;
    clients_.push_back({{kWatched, "1/"}});  // a partition, if it has any
    clients_.push_back({{kWatched, "1/1", /*whole_key=*/true}});
  }
  for (WatchingClient& client : clients_) {
    if (world_.regions()) client.keys.region = cluster_.node(cluster_.AnyLivingIn("")).region();
    BeginWatch(world_, cluster_, client);
  }
}

void Watchers::Write(Instant end, Duration pause_max) {
  if (!world_.watchers() || world_.now() >= end) return;
  Random& random = world_.random();
  ++writes_;
  const uint64_t number = random.Chance(0.7) ? writes_ : random.Below(writes_);
  const std::string key = std::to_string(number % 3) + "/" + std::to_string(number);
  Call call = PutCall{.keyspace = kWatched, .key = key, .value = "w" + std::to_string(writes_)};
  if (number < writes_ && random.Chance(0.5)) call = DeleteCall{.keyspace = kWatched, .key = key};
  AskUnjudged(cluster_, cluster_.AnyLiving(), std::move(call), Seconds(1), [](const CallResult&) {});
  world_.In(random.Between(Duration(0), pause_max), [this, end, pause_max] { Write(end, pause_max); });
}

void Watchers::JudgeWhileOneStaysDown() {
  if (!world_.watchers() || !world_.ok()) return;
  Judge();
  const std::vector<SimNode*> members = cluster_.Members();
  if (members.size() < 3) return;
  Random& random = world_.random();
  const size_t first = random.Below(members.size());
  SimNode& restarts = *members[first];
  SimNode& stays_down = *members[(first + 1 + random.Below(members.size() - 1)) % members.size()];
  Write(world_.now() + Seconds(3), Millis(150));
  world_.In(random.Between(Duration(0), Seconds(3)), [this, &stays_down] { cluster_.Halt(stays_down); });
  if (random.Chance(0.5)) {
    world_.RunUntil(world_.now() + random.Between(Duration(0), Seconds(3)));
    cluster_.Halt(restarts);
    world_.RunUntil(world_.now() + random.Between(Millis(50), Seconds(1)));
    cluster_.Resume(restarts);
  }
  world_.RunUntil(world_.now() + Seconds(30));
  Judge(/*replicas_min=*/3);
}

void Watchers::Judge(int replicas_min) {
  constexpr Duration kQuiet = Seconds(6);
  for (const WatchingClient& client : clients_) {
    const KeyspaceSpec* const found = cluster_.view().Keyspace(client.keys.keyspace);
    if (!world_.ok() || found == nullptr || GroupOfCaller(*found, client.keys.region).copies < replicas_min)
      continue;
    const auto serves_it = [&](const SimNode* node) {
      return node->alive() && node->region() == client.keys.region;
    };
    if (world_.regions() && std::ranges::none_of(cluster_.Members(), serves_it)) continue;
    const KeyspaceSpec keyspace = *found;  // the view may end while the world runs
    const auto rests = [&] {
      return !client.status.ok() || (client.listed && world_.now() - client.last_read_at > kQuiet);
    };
    if (!world_.Await(rests, Seconds(90), Seconds(1)))
      return world_.Violated(NameOfWatcher(client) + " goes on reading although the writes have ended");
    if (!client.status.ok())
      return world_.Violated(NameOfWatcher(client) + " has failed: " + client.status.ToString());
    if (!world_.Await([&] { return !client.warned; }, Seconds(30), Seconds(1)))
      return world_.Violated(NameOfWatcher(client) + " still warns that it may be late");
    Compare(client, keyspace);
  }
}

void Watchers::Compare(const WatchingClient& client, const KeyspaceSpec& keyspace) {
  const std::optional<KeyCopy> scanned = Scan(client.keys);
  if (!scanned) return world_.Violated("the keys of " + NameOfWatcher(client) + " cannot be scanned");
  // The scan's own gets may have decided a write that was interrupted.
  if (keyspace.linearizable()) world_.Await([&] { return client.copy == *scanned; }, Seconds(10), Seconds(1));
  KeyCopy of_either = *scanned;
  of_either.insert(client.copy.begin(), client.copy.end());
  for (const auto& [key, values] : of_either) {
    world_.Add(Count::kWatchedKeys);
    if (ValuesInCopy(client.copy, key) == ValuesInCopy(*scanned, key)) continue;
    if (!LostAWrite(keyspace, key)) {
      return world_.Violated(NameOfWatcher(client) + " holds " + key + " = " +
                             ValuesInCopy(client.copy, key) + ", but a scan shows " +
                             ValuesInCopy(*scanned, key));
    }
    world_.Add(Count::kWatchedKeysLost);
  }
}

std::optional<KeyCopy> Watchers::Scan(const WatchedKeys& keys) {
  KeyCopy copy;
  ScanCall call = {
      .keyspace = keys.keyspace, .prefix = keys.prefix, .r = ReplicaCount{ReplicaCount::How::kQuorum}};
  for (int pages = 0; pages < 200; ++pages) {
    const auto page = std::make_shared<std::optional<CallResult>>();
    AskForPage(cluster_, keys.region, call, [page](CallResult result) { *page = std::move(result); });
    if (!world_.Await([&] { return page->has_value(); }, Seconds(60), Millis(20))) break;
    const CallResult result = page->value_or(CallResult{});
    if (!result.status.ok()) continue;
    const auto& scan = std::get<ScanResult>(result.result);
    for (const ScanRow& row : scan.rows) {
      for (const ReadValue& value : row.values) {
        if (value.expires_ms == 0 && (!keys.whole_key || row.key == keys.prefix))
          copy[row.key].insert(value.value);
      }
    }
    if (scan.next_cursor.empty()) return copy;
    call.cursor = scan.next_cursor;
  }
  return std::nullopt;
}

// Some store held a write of this key that has never reached the stores which its replicas have now.
bool Watchers::LostAWrite(const KeyspaceSpec& keyspace, const std::string& key) {
  const std::string row_key = MakeRowKey(keyspace.id, keyspace.partition.TokenOf(key).value, key);
  auto& by_store = stored_[row_key];
  VersionVector kept;
  for (SimNode* node : cluster_.ReplicasOf(keyspace.name, key)) {
    if (!node->alive()) continue;
    kept.Join(by_store[{node->id(), node->stores_lost()}]);
    kept.Join(WritesOf(node->Durable(row_key)));
  }
  VersionVector all = kept;
  for (const auto& [store, writes] : by_store) all.Join(writes);
  return all != kept;
}

}  // namespace gyre::sim
