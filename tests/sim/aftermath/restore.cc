// A restore and an application write the same keys, while nodes pause, one is cut off, and copies of the
// application's writes are lost. Each acknowledged write of the application must be its key's latest value.
#include "storage/format/context_codec.h"
#include "tests/sim/aftermath/aftermath.h"

namespace gyre::sim {
namespace {

class RestoreRace {
 public:
  explicit RestoreRace(CalmCluster& cluster) : cluster_(cluster) {}

  void Play() {
    MakeKeys();
    for (size_t node = 0; node < cluster_.size(); ++node) {
      cluster_.inbound(node).delay = random_.Skewed(Millis(1), Millis(200));
      world_.In(AnyTime(), [this, node] {
        cluster_.node(node).PauseUntil(world_.now() + random_.Skewed(Millis(10), Seconds(3)));
      });
    }
    world_.In(random_.Between({}, Seconds(4)), [this] { BeginTrouble(); });
    for (RacedKey& key : keys_) PlanWrites(key);
    cluster_.Run(kRace + Seconds(5));
    cluster_.loses = nullptr;
    cluster_.Run(Seconds(60));  // The stable cut passes all of it.
    for (const RacedKey& key : keys_) Judge(key);
    for (size_t node = 0; node < cluster_.size(); ++node) {
      if (cluster_.core(node).replica().rows_healed() > 0)
        world_.Violated("a restored value lay below the stable cut");
    }
  }

 private:
  static constexpr Duration kRace = Seconds(20);

  struct RacedKey {
    std::string keyspace;
    std::string name;
    bool live_is_acknowledged = false;
    bool restore_is_acknowledged = false;
  };

  Duration AnyTime() { return random_.Between({}, kRace); }

  // Some of them have a fresh tombstone.
  void MakeKeys() {
    constexpr const char* kKeyspaces[] = {"default", "lww", "single"};
    for (int i = 0; i < 90; ++i) {
      keys_.push_back({kKeyspaces[i % 3], std::to_string(i)});
      if (random_.Chance(0.2))
        cluster_.Ask(0, DeleteCall{.keyspace = keys_.back().keyspace, .key = keys_.back().name});
    }
    cluster_.Run(Millis(200));
  }

  // Copies are lost only from the cut on. Otherwise the only copy of an old write could be out of reach.
  void BeginTrouble() {
    if (random_.Chance(0.7))
      cluster_.loses = [](size_t, size_t, const Message& message) { return Replicates(message, "live"); };
    if (random_.Chance(0.5)) return;
    const size_t node = cluster_.AnyNode();
    cluster_.CutOff(node);
    world_.In(random_.Between(Seconds(1), Seconds(8)), [this, node] { cluster_.Link(node); });
  }

  void PlanWrites(RacedKey& key) {
    const Duration restored_at = AnyTime();
    const WriteId id = {random_.Next(), random_.Next()};
    const bool as_page = random_.Chance(0.4);
    world_.In(restored_at, [this, &key, id, as_page] { Restore(key, id, as_page); });
    if (random_.Chance(0.2)) return;
    const Duration near = restored_at - random_.Skewed(Duration(1), Millis(300));
    world_.In(random_.Chance(0.5) ? near : AnyTime(), [this, &key] { WriteLive(key); });
  }

  void WriteLive(RacedKey& key) {
    PutCall put = {.keyspace = key.keyspace, .key = key.name, .value = "live"};
    if (random_.Chance(0.7)) put.w = {ReplicaCount::How::kOne};
    cluster_.Send(cluster_.AnyNode(), put,
                  [&key](const CallResult& result) { key.live_is_acknowledged = result.status.ok(); });
  }

  // As a restore does, it follows a page that has failed with a single put.
  void Restore(RacedKey& key, const WriteId& id, bool as_page) {
    Call call = PutCall{.keyspace = key.keyspace,
                        .key = key.name,
                        .value = "restored",
                        .context = std::string(kRestoreContext),
                        .write_id = id};
    if (as_page) call = PutPageCall{key.keyspace, {{.key = key.name, .value = "restored", .write_id = id}}};
    cluster_.Send(cluster_.AnyNode(), call, [this, &key, id, as_page](const CallResult& result) {
      key.restore_is_acknowledged = result.status.ok();
      if (as_page && !result.status.ok()) Restore(key, id, false);
    });
  }

  void Judge(const RacedKey& key) {
    if (!world_.ok()) return;
    const std::string latest = LatestOf(GetFromAll(cluster_, key.keyspace, key.name));
    if (key.live_is_acknowledged && key.restore_is_acknowledged) world_.Add(Count::kRestoreRaces);
    if (key.live_is_acknowledged ? latest == "live" : !key.restore_is_acknowledged || latest != "nothing")
      return;
    world_.Violated("the latest value of " + key.keyspace + "/" + key.name + " is " + latest + ", although " +
                    (key.live_is_acknowledged ? "a live write" : "its restore") + " was acknowledged");
  }

  CalmCluster& cluster_;
  World& world_ = cluster_.world();
  Random& random_ = world_.random();
  std::vector<RacedKey> keys_;
};

}  // namespace

void PlayRestore(CalmCluster& cluster) { RestoreRace(cluster).Play(); }

}  // namespace gyre::sim
