// One simulation from its seed, and many of them.
#include "tests/sim/simulation.h"

#include <cassert>
#include <cstdint>
#include <cstdio>
#include <numeric>

#include "server/core/base/step_filter.h"
#include "server/core/coordinator/call_checks.h"
#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/sim/aftermath/aftermath.h"
#include "tests/sim/clients.h"
#include "tests/sim/cluster.h"
#include "tests/sim/impaired/impaired.h"
#include "tests/sim/operator.h"
#include "tests/sim/recoveries.h"
#include "tests/sim/regions/local_calls.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/sdk/any_client.h"
#include "tests/sim/watch/watchers.h"

namespace gyre::sim {
namespace {

constexpr Duration kFaults = Seconds(20);
constexpr Duration kFaultsLong = Seconds(60);  // so that stable cuts rise among them
// Every fourth simulation has the same calls and faults in half an hour. Between them comes what waits for
// minutes: stable cuts, what is forgotten, what expires; and outages last so long that it comes in the midst
// of them.
constexpr int64_t kSlower = 80;
constexpr int64_t kSlowerWithRegions = 6;     // These clusters have twice the members.
constexpr Duration kConverges = Seconds(30);  // in which anti-entropy makes all replicas equal
constexpr Duration kCalm = Seconds(6);  // longer than any timeout of a client, and than any message is late

void CheckConverged(World& world, Cluster& cluster, const History& history) {
  const auto written = history.Keys();
  std::vector<Key> keys(written.begin(), written.end());
  for (const char* name : RegisterClients::kKeys) keys.push_back({kRegisters, name});
  for (const Key& key : keys) {
    if (!world.ok()) return;
    const KeyspaceSpec& keyspace = **FindKeyspace(cluster.view(), key.keyspace);
    cluster.invariants().Converged(
        MakeRowKey(keyspace.id, keyspace.partition.TokenOf(key.name).value, key.name),
        cluster.ReplicasOf(keyspace.name, key.name));
  }
  for (SimNode* node : cluster.Living()) {
    if (!world.ok()) return;
    cluster.invariants().SumsAreRight(*node);
    if (node->lane().node().replica().refilling()) {
      world.Violated(node->name() + " is still filling although all nodes are up");
    }
    if (!node->lane().node().replica().hints().by_node().empty()) {
      world.Violated(node->name() + " still counts hints although all nodes are up");
    }
    std::string left;
    (void)node->engine().Scan(Table::kHints, {}, [&](std::string_view key, std::string_view) {
      left = key;
      return false;
    });
    if (!left.empty()) world.Violated(node->name() + " still holds a hint although all nodes are up");
  }
}

// A take-over undoes a keyspace that only the lost nodes knew, and says so. Clients use none that may vanish.
void UseWhenKnown(World& world, Cluster& cluster, Clients& clients, const char* keyspace, Instant end) {
  const auto knows = [&](SimNode* node) {
    const SimControl& control = cluster.Control(*node);
    return control.running() && control.layouts().view != nullptr &&
           control.layouts().view->Keyspace(keyspace) != nullptr;
  };
  const auto is_member = [&](SimNode* node) { return cluster.view().ring.IndexOf(node->id()) >= 0; };
  if (!cluster.loses() ||
      std::ranges::all_of(cluster.Living(), [&](SimNode* node) { return !is_member(node) || knows(node); }))
    return clients.AddKeyspace(keyspace);
  if (world.now() >= end) return;
  world.In(Millis(100), [&world, &cluster, &clients, keyspace, end] {
    UseWhenKnown(world, cluster, clients, keyspace, end);
  });
}

// What a stable cut lets go is gone from all replicas, and within a time that is bounded by how far the
// clocks had jumped.
void AwaitCollection(World& world, Cluster& cluster) {
  constexpr Duration kEach = Seconds(10);
  constexpr int kMost = 90;
  std::string left;
  for (int i = 0; i < kMost && world.ok(); ++i) {
    left.clear();
    for (SimNode* node : cluster.Members()) {
      (void)node->engine().Scan(Table::kCollect, {}, [&](std::string_view key, std::string_view) {
        std::string_view row_key;
        left = node->name() + " " +
               (ParseCollectKey(key, row_key) ? DescribeRowKey(std::string(row_key)) : std::string(key));
        return false;
      });
    }
    if (left.empty()) break;
    world.RunUntil(world.now() + kEach);
  }
  if (!left.empty()) world.Violated("what is deleted or expired is never collected: " + left);
  for (SimNode* node : cluster.Members()) {
    if (!world.ok()) return;
    const absl::Status saved = node->store().SaveSums();
    if (!saved.ok()) world.Violated(node->name() + " cannot save its sums: " + saved.ToString());
    while (node->store().RecountSome(1'000'000)) {
    }
    if (node->store().collectible() != 0) {
      world.Violated(node->name() + " counts rows to be collected, but there are none");
    }
  }
}

// Whatever change was under way comes to its end.
void AwaitSettled(World& world, Cluster& cluster, Operator& person) {
  constexpr Duration kEach = Seconds(1);
  constexpr int kMost = 120;
  for (int i = 0; i < kMost && world.ok(); ++i) {
    if (cluster.Unsettled().empty()) return;
    person.Look();
    world.RunUntil(world.now() + kEach);
  }
  if (world.ok() && cluster.ForgetLostLayout()) return AwaitSettled(world, cluster, person);
  if (world.ok()) world.Violated("the layouts do not settle: " + cluster.Unsettled());
}

// The faults leave the clocks as wrong as they are. With an even number of members, no majority may agree. A
// node that has started since then refuses to judge an expiry, and advises to set the clocks right.
void SetClocksRightIfSplit(World& world, Cluster& cluster) {
  std::vector<uint64_t> times;
  bool all_checked = true;
  bool ignores_step = false;
  for (SimNode* node : cluster.Members()) {
    times.push_back(node->Time().wall_ms);
    all_checked = all_checked && node->lane().node().clock().checked();
    ignores_step = ignores_step || node->lane().node().cluster_clock().filter().step_ms() != 0;
  }
  std::ranges::sort(times);
  const uint64_t drift_ms = cluster.Members().front()->lane().node().limits().drift_ms;
  if (all_checked) return;
  if (times[times.size() / 2] - times[(times.size() - 1) / 2] <= drift_ms) {
    // The machines' clocks agree, but the nodes may still be ignoring the last steps.
    if (ignores_step) world.RunUntil(world.now() + StepFilter::kLasting + kCalm);
    return;
  }
  world.Trace("operator", [] { return std::string("sets the clocks right"); });
  for (SimNode* node : cluster.Living()) node->SetExactClock();
  // To each node the correction is a step, which no majority confirms.
  world.RunUntil(world.now() + StepFilter::kLasting + kCalm);
}

void CountHints(World& world, Cluster& cluster) {
  for (SimNode* each : cluster.Living()) {
    for (const auto& [node, delivered] : each->lane().node().replica().hints().delivered())
      world.Add(Count::kHints, delivered);
  }
}

uint64_t RecordsSent(Cluster& cluster) {
  uint64_t sent = 0;
  for (SimNode* node : cluster.Living()) sent += node->lane().node().exchange().counters().records_sent;
  return sent;
}

void AwaitNewKeyspace(World& world, Cluster& cluster, const std::string& name) {
  const auto there = std::make_shared<bool>(false);
  cluster.AddKeyspace({.name = name, .n = 1, .r = {}, .w = {}}, [there] { *there = true; });
  for (int i = 0; i < 60 && world.ok() && !*there; ++i) world.RunUntil(world.now() + Seconds(1));
  if (world.ok() && !*there) world.Violated("no keyspace can be created any more");
}

void ReadAll(World& world, Cluster& cluster, Clients& clients) {
  const size_t keys = clients.history().Keys().size();
  size_t read = 0;
  cluster.ledger().Expect(Ledger::Reads::kBothRules);
  if (world.ok()) clients.ReadAll(read);
  world.RunUntil(world.now() + kCalm);
  cluster.ledger().Expect(Ledger::Reads::kNothing);
  if (read < keys && world.ok()) {
    world.Violated("after all faults were over only " + std::to_string(read) + " of " + std::to_string(keys) +
                   " keys could be read from all their replicas");
  }
  if (world.ok()) CheckConverged(world, cluster, clients.history());
}

// Chance alone may leave a kind of lasting loss out of a small batch. So the first seed of each hundred has
// every kind, one after the other. That is too seldom to satisfy Batch::Emptiness in a large batch.
bool HasEveryLoss(const Options& options) { return options.seed % 100 == 1; }

void StrikeWithEveryLoss(World& world, Cluster& cluster, Operator& person) {
  using Loss = Cluster::Loss;
  constexpr std::pair<Loss, size_t> kStrikes[] = {
      {Loss::kOlderCopy, 1}, {Loss::kStore, 1}, {Loss::kDeath, 1}, {Loss::kDeath, SIZE_MAX}};
  person.HauntAlways();
  for (const auto& [loss, members] : kStrikes) {
    if (!world.ok()) return;
    cluster.Strike(loss, members);
    world.RunUntil(world.now() + kCalm);
    AwaitSettled(world, cluster, person);
    world.RunUntil(world.now() + kConverges);
  }
}

void StrikeByChance(World& world, Cluster& cluster, Operator& person) {
  if (world.random().Chance(0.5)) {
    cluster.ChangeMembers();
    world.RunUntil(world.now() + world.random().Skewed(Millis(1), Millis(500)));
  }
  cluster.Strike();
  world.RunUntil(world.now() + kCalm);
  AwaitSettled(world, cluster, person);
}

// Among the faults a stable cut seldom gets far. So keys are deleted and collected in the calm, and then
// comes one more loss, with copies of disks from before.
void StrikeAfterCollection(World& world, Cluster& cluster, Clients& clients, Operator& person,
                           bool every_loss) {
  cluster.CopyDisks();
  clients.DeleteSome();
  AwaitCollection(world, cluster);
  if (!world.ok()) return;
  every_loss ? StrikeWithEveryLoss(world, cluster, person) : StrikeByChance(world, cluster, person);
  AwaitNewKeyspace(world, cluster, "last");
  world.RunUntil(world.now() + kConverges);
  if (world.ok()) cluster.CheckCopiesNoticed();
  AwaitCollection(world, cluster);
  ReadAll(world, cluster, clients);
}

// How long calls and faults went on.
Duration Play(World& world, const Options& options) {
  const bool every_loss = HasEveryLoss(options);
  const int nodes = every_loss && options.nodes == 0 ? 3 : options.nodes;
  Cluster cluster(world, nodes, options.without, options.losses || every_loss);
  Clients clients(world, cluster, 2 + world.random().Below(4));
  const Duration drawn = world.Slowly(world.random().Chance(0.2) ? kFaultsLong : kFaults);
  const Duration faults = std::min(drawn, options.until.value_or(drawn));
  const Instant faults_end(faults);
  clients.Begin(faults_end);
  RegisterClients registers(world, cluster);
  registers.Begin(faults_end);
  Watchers watchers(world, cluster);
  watchers.Write(faults_end, world.Slowly(Millis(400)));
  Operator person(world, cluster);
  if (cluster.loses() && world.random().Chance(0.7)) person.Watch(faults_end);
  cluster.OnDiskLost([&] { clients.DiskLost(); });
  cluster.OnAway([&](NodeId node, bool away) { clients.MemberLeaves(node, away); });
  cluster.OnLoss([&] { clients.survivors().Look(); });
  cluster.OnRegistersLost([&] {
    registers.LossAccepted();
    if (cluster.loses()) cluster.invariants().RegistersForgot();
  });
  cluster.BeginFaults(faults_end);
  world.At(Instant(world.random().Between(Seconds(5), Seconds(15))), [&] {
    cluster.AddKeyspace({.name = "late", .r = {}, .w = {}, .partition = DrawPartitionRule(world)},
                        [&] { UseWhenKnown(world, cluster, clients, "late", faults_end); });
  });
  world.RunUntil(faults_end);

  cluster.Heal();
  world.RunUntil(world.now() + kCalm);
  AwaitSettled(world, cluster, person);
  if (cluster.loses()) AwaitNewKeyspace(world, cluster, "after");
  for (const bool deletes : {false, true}) {
    if (!world.ok()) break;
    world.RunUntil(world.now() + kCalm);
    // A later vote may have completed a forced plan whose proposer had crashed.
    if (std::ranges::any_of(cluster.Members(), [&](SimNode* node) { return cluster.IsGone(node->id()); }))
      AwaitSettled(world, cluster, person);
    if (!world.ok()) break;
    SetClocksRightIfSplit(world, cluster);
    registers.AskAll(deletes);
  }
  world.RunUntil(world.now() + kConverges);
  registers.Judge();
  if (world.ok()) cluster.CheckCopiesNoticed();
  // Without a single read all replicas have become equal, and from then on nothing is sent any more.
  CheckConverged(world, cluster, clients.history());
  watchers.Judge();
  AwaitCollection(world, cluster);
  clients.AllExpired();
  CheckConverged(world, cluster, clients.history());
  const uint64_t sent = RecordsSent(cluster);
  world.RunUntil(world.now() + kConverges);
  if (world.ok() && RecordsSent(cluster) != sent) {
    world.Violated("anti-entropy sent records although all replicas were equal");
  }
  for (SimNode* node : cluster.Living()) {
    if (!world.ok() || node->lane().node().exchange().unequal() == 0) continue;
    world.Violated(node->name() + " holds its rows for unequal to those of another replica");
  }
  CountHints(world, cluster);
  ReadAll(world, cluster, clients);
  if (world.ok() && cluster.loses()) StrikeAfterCollection(world, cluster, clients, person, every_loss);
  if (world.ok()) clients.survivors().CheckTold(cluster.told());
  JudgeLocalCalls(world, cluster);
  watchers.JudgeWhileOneStaysDown();
  return faults;
}

bool MustComeUp(const Batch& batch, Count kind) {
  if (kind == Count::kMovements || kind == Count::kCollected) return true;
  if (batch.regions)
    return kind == Count::kAborts || (kind >= Count::kRegionCuts && kind <= Count::kLocalCalls);
  return batch.recoveries ? kind >= Count::kDeaths && kind < Count::kWatchEvents
                          : kind < Count::kSilentLosses;
}

}  // namespace

Report Simulate(const Options& options) {
  assert(options.kind != SimulationKind::kScripted);
  if (options.kind == SimulationKind::kAftermath) return PlayAftermath(options);
  if (options.kind == SimulationKind::kImpaired) return PlayImpaired(options);
  if (options.kind == SimulationKind::kAnyClient) return PlayAnyClient(options);
  const bool storm = options.kind == SimulationKind::kStorm;
  const int64_t slower = options.regions ? kSlowerWithRegions : kSlower;
  World world(options.seed, options.trace, storm && options.seed % 4 == 0 ? slower : 1, options.kind,
              options.watchers);
  if (storm && options.sets) world.PlaySets();
  if (options.regions) world.PlayRegions();
  const Duration faults = storm ? Play(world, options) : Duration();
  if (!storm) PlayRecoveries(world, options);
  return {world.violations(), world.counts(),  world.now().time_since_epoch(), faults,
          world.digest(),     world.verdicts()};
}

void Batch::Run(const Options& options, bool twice) {
  Report report = Simulate(options);
  if (twice && report.violations.empty() && Simulate(options).digest != report.digest) {
    report.violations.push_back("played twice, it was not the same");
  }
  ++seeds;
  aftermath = options.kind == SimulationKind::kAftermath;
  impaired = options.kind == SimulationKind::kImpaired;
  any_client = options.kind == SimulationKind::kAnyClient;
  recoveries = options.kind != SimulationKind::kStorm;
  regions = options.regions;
  verdicts.Add(report.verdicts);
  simulated = simulated + report.simulated;
  for (size_t i = 0; i < counts.size(); ++i) counts[i] += report.counts[i];
  if (report.violations.empty()) return;
  failed.push_back(options.seed);
  std::printf("seed %llu: %s\n", static_cast<unsigned long long>(options.seed),
              report.violations.front().c_str());
}

void Batch::Add(const Batch& other) {
  seeds += other.seeds;
  aftermath = aftermath || other.aftermath;
  impaired = impaired || other.impaired;
  any_client = any_client || other.any_client;
  recoveries = recoveries || other.recoveries;
  regions = regions || other.regions;
  verdicts.Add(other.verdicts);
  failed.insert(failed.end(), other.failed.begin(), other.failed.end());
  for (size_t i = 0; i < counts.size(); ++i) counts[i] += other.counts[i];
  simulated = simulated + other.simulated;
}

std::string Batch::Emptiness() const {
  if (any_client) {
    if (counts[static_cast<size_t>(Count::kLateAttempts)] < seeds)
      return "too little happened: few attempts were late";
    const bool called = counts[static_cast<size_t>(Count::kCallsDue)] >= seeds * 10;
    return called ? "" : "too little happened: few calls had to succeed";
  }
  if (impaired) {
    const bool expired = counts[static_cast<size_t>(Count::kExpiredBesideFull)] >= seeds;
    if (!expired) return "too little happened: few values expired beside a full disk";
    const bool called = counts[static_cast<size_t>(Count::kCallsDue)] >= seeds * 100;
    return called ? "" : "too little happened: few calls had to succeed";
  }
  if (aftermath) {
    const bool raced = counts[static_cast<size_t>(Count::kRestoreRaces)] >= seeds;
    if (!raced) return "too little happened: few keys were both restored and written";
    const bool met = counts[static_cast<size_t>(Count::kFallbackSiblings)] >= seeds;
    return met ? "" : "too little happened: few values of fallbacks got a sibling";
  }
  for (size_t i = 0; i < counts.size(); ++i) {
    if (!MustComeUp(*this, static_cast<Count>(i))) continue;
    // Every kind must have come up about once in two seeds; of lasting losses and regions, in twenty.
    if (counts[i] * (i < static_cast<size_t>(Count::kDeaths) && !regions ? 2 : 20) < seeds)
      return "too little happened: " + std::to_string(counts[i]) + " " + kCountNames[i];
  }
  const uint64_t ok = counts[static_cast<size_t>(Count::kOk)];
  if (ok < seeds * 100) return "too little happened: only " + std::to_string(ok) + " calls were good";
  return {};
}

uint64_t Batch::Faults() const {
  const auto at = [&](Count kind) { return counts.begin() + static_cast<ptrdiff_t>(kind); };
  return std::accumulate(at(Count::kLost), at(Count::kDiskFull) + 1,
                         *at(Count::kDeaths) + *at(Count::kCopies));
}

std::string Batch::Summary() const {
  std::string text = std::to_string(seeds) + " seeds, " + std::to_string(simulated.count() / 60'000'000) +
                     " simulated minutes, " + std::to_string(Faults()) + " faults, " +
                     std::to_string(failed.size()) + " with violations;";
  for (size_t i = 0; i < counts.size(); ++i)
    if (counts[i] > 0 || (!recoveries && static_cast<Count>(i) < Count::kWatchEvents))
      text += " " + std::to_string(counts[i]) + " " + kCountNames[i] + ",";
  text.back() = '.';
  if (aftermath || impaired || any_client) return text;
  text += "\n" + std::to_string(verdicts.keys) + " keys in the ledger.";
  text += "\nExcused, and on no living disk: " + verdicts.Excused(/*on_living_disk=*/false) + ".";
  text += "\nExcused, but still on a living disk: " + verdicts.Excused(/*on_living_disk=*/true) + ".";
  return text;
}

}  // namespace gyre::sim
