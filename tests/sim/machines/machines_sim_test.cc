// Whole machines fail and reboot. Each put with W = 2 is on the disks of two when it is acknowledged.
//
// It plays 40 seeds, or as many as the variable MACHINE_SEEDS says.
#include <cstdlib>
#include <gtest/gtest.h>

#include "storage/format/row_key.h"
#include "tests/sim/regions/region_layout.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {
namespace {

struct MachineTally {
  uint64_t acknowledged = 0;
  uint64_t with_fallback = 0;
  uint64_t in_rebalance = 0;
  uint64_t failed = 0;
};

// Each region has three or four machines, and each machine is a zone.
class FailingMachines {
 public:
  FailingMachines(uint64_t seed, MachineTally& tally)
      : random_(seed), tally_(tally), cluster_(DrawLayout(), seed) {}

  std::vector<std::string> Play() {
    for (size_t machine = 0; machine < machines(); ++machine) PowerOff(machine);
    for (size_t machine = 0; machine < machines(); ++machine) Boot(machine);
    cluster_.Run(Seconds(3));
    // Links may then carry writes before gossip has told of a reboot.
    cluster_.on_control = [this](size_t, size_t, const control::Message&) { return random_.Chance(0.7); };
    if (random_.Chance(0.3)) BeginRebalance();
    for (int round = 0; round < 8; ++round) {
      const size_t machine = random_.Below(machines());
      const size_t node = random_.Below(cluster_.size());
      if (off_.size() >= 2 || off_.contains(machine)) {
        Boot(*off_.begin());
      } else if (random_.Chance(0.7)) {
        PowerOff(machine);
      } else if (cluster_.node(node).alive()) {
        cluster_.Kill(node);
        StartSoon(node);
      }
      for (int i = 0; i < 40; ++i) {
        Put();
        cluster_.Run(random_.Between({}, Millis(30)));
      }
    }
    return cluster_.world().violations();
  }

 private:
  size_t machines() const { return cluster_.size() / per_machine_; }

  Layout DrawLayout() {
    const auto nodes = [&] { return static_cast<int>(per_machine_ * (3 + random_.Below(2))); };
    const KeyspaceSpec spread = {
        .name = "carts", .regions = {{"east", 3}, {"west", 3}}, .local_quorums = random_.Chance(0.7)};
    Layout layout = per_machine_ == 2 && random_.Chance(0.4)
                        ? RegionLayout({{"east", nodes()}, {"west", nodes()}}, {spread})
                        : RegionLayout({{"", nodes()}}, {{.name = "carts"}});
    for (size_t i = 0; i < layout.members.size(); ++i)
      layout.members[i].zone = std::to_string(i / per_machine_);
    keyspace_ = layout.keyspaces.back().id;
    return layout;
  }

  void BeginRebalance() {
    const std::shared_ptr<const View> view = cluster_.control(0).layouts().view;
    const MemberChanges changes = {.tokens = {{NodeId{1 + random_.Below(cluster_.size())}, 8}}};
    cluster_
        .Change(0,
                LayoutChange::Members{
                    .changes = changes, .base_digest = view->digest, .base_epoch = view->layout.epoch})
        .IgnoreError();
  }

  void PowerOff(size_t machine) {
    off_.insert(machine);
    for (size_t node = machine * per_machine_; node < (machine + 1) * per_machine_; ++node) {
      if (cluster_.node(node).alive()) cluster_.Kill(node);
    }
  }

  void Boot(size_t machine) {
    off_.erase(machine);
    const std::string name = named_ ? std::to_string(machine) : "boot:" + std::to_string(++boots_);
    for (size_t node = machine * per_machine_; node < (machine + 1) * per_machine_; ++node) {
      cluster_.control(node).SetMachine({name});
      cluster_.node(node).SetCommitMax(random_.Between(Millis(1), Millis(20)));
      StartSoon(node);
    }
  }

  void StartSoon(size_t node) {
    cluster_.world().In(random_.Between({}, Millis(400)), [this, node] {
      if (!off_.contains(node / per_machine_) && !cluster_.node(node).alive()) cluster_.Start(node);
    });
  }

  void Put() {
    const size_t node = random_.Below(cluster_.size());
    if (!cluster_.node(node).alive()) return;
    const std::string key = "cart-" + std::to_string(++puts_);
    const PutCall put = {
        .keyspace = "carts", .key = key, .value = "milk", .w = ReplicaCount{ReplicaCount::How::kCount, 2}};
    cluster_.Send(node, put, [this, key, node](const CallResult& result) {
      ++(result.status.ok() ? tally_.acknowledged : tally_.failed);
      if (!result.status.ok()) return;
      if (std::get<WriteResult>(result.result).fallbacks > 0) ++tally_.with_fallback;
      if (cluster_.control(node).layouts().moving()) ++tally_.in_rebalance;
      if (MachinesWith(key) < 2) cluster_.world().Violated(key + " is acknowledged, but on one machine");
    });
  }

  // As a row, or as a hint that has the value.
  size_t MachinesWith(const std::string& key) {
    std::vector<std::string> places = {MakeRowKey(keyspace_, TokenOf(key).value, key)};
    for (uint64_t id = 1; id <= cluster_.size(); ++id) places.push_back(MakeHintKey(id, places[0]));
    std::set<size_t> found;
    for (size_t node = 0; node < cluster_.size(); ++node) {
      for (const std::string& place : places) {
        const RecordBytes record = cluster_.node(node).Durable(place);
        if (record != nullptr && record->find("milk") != std::string::npos) found.insert(node / per_machine_);
      }
    }
    return found.size();
  }

  Random random_;
  MachineTally& tally_;
  const size_t per_machine_ = random_.Chance(0.75) ? 2 : 3;
  const bool named_ = random_.Chance(0.5);
  uint32_t keyspace_ = 0;
  CalmCluster cluster_;
  std::set<size_t> off_;
  uint64_t boots_ = 0;
  uint64_t puts_ = 0;
};

TEST(MachinesSim, AnAcknowledgedPutIsOnTwoMachines) {
  const char* const asked = std::getenv("MACHINE_SEEDS");
  const uint64_t seeds = asked == nullptr ? 40 : std::strtoull(asked, nullptr, 10);
  MachineTally tally;
  for (uint64_t seed = 1; seed <= seeds; ++seed)
    EXPECT_EQ(FailingMachines(seed, tally).Play(), std::vector<std::string>()) << "seed " << seed;
  std::cout << seeds << " seeds: " << tally.acknowledged << " puts acknowledged, " << tally.with_fallback
            << " with a fallback, " << tally.in_rebalance << " in a rebalance; " << tally.failed
            << " failed\n";
  EXPECT_GT(tally.acknowledged, 100 * seeds);
  EXPECT_GT(tally.with_fallback, 10 * seeds);
  EXPECT_GT(tally.in_rebalance, 10 * seeds);
}

}  // namespace
}  // namespace gyre::sim
