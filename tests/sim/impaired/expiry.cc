// A full replica always lacks some live value, so the stable cut stalls for as long as its disk is full.
// Expired values must leave all disks anyway. No other value may, and nothing that they replaced may return.
#include <map>
#include <string>

#include "storage/format/row_key.h"
#include "tests/sim/aftermath/aftermath.h"
#include "tests/sim/impaired/impaired.h"

namespace gyre::sim {
namespace {

constexpr Duration kErasedWithin = Seconds(25);
constexpr Duration kClockError = Millis(200);

// One writer, which remembers the last value of each key. It writes each key at most twice.
class Sessions {
 public:
  explicit Sessions(CalmCluster& cluster) : cluster_(cluster) {}

  void WriteFor(Duration time) {
    for (const Instant end = world_.now() + time; world_.ok() && world_.now() < end;
         cluster_.Run(Millis(150)))
      Write();
  }

  void CheckErased() {
    for (const Session& session : sessions_) {
      if (!session.expires || *session.expires + kErasedWithin > world_.now()) continue;
      world_.Add(Count::kExpiredBesideFull);
      const uint32_t keyspace = cluster_.core(0).layouts().view->Keyspace(session.keyspace)->id;
      const std::string row_key = MakeRowKey(keyspace, TokenOf(session.key).value, session.key);
      for (size_t node = 0; node < cluster_.size(); ++node) {
        const RecordBytes row = cluster_.node(node).Durable(row_key);
        if (row != nullptr && row->find(session.value) != std::string::npos)
          return world_.Violated(cluster_.node(node).name() + " still holds the expired " + session.value);
      }
    }
  }

  void CheckReads() {
    for (const Session& session : sessions_) {
      const Instant asked = world_.now();
      const std::string found = LatestOf(GetFromAll(cluster_, session.keyspace, session.key));
      const bool may_be_live = !session.expires || asked < *session.expires + kClockError;
      const bool may_be_gone = session.expires && world_.now() + kClockError > *session.expires;
      if (found == session.value ? may_be_live : found == "nothing" && may_be_gone) continue;
      return world_.Violated("a get finds " + found + ", but the last put was " + session.value);
    }
  }

 private:
  struct Session {
    std::string keyspace;
    std::string key;
    std::string context = {};
    std::string value = {};
    std::optional<Instant> expires = {};
  };

  // A second put replaces a value that the full replica may have, and keeps.
  void Write() {
    Random& random = world_.random();
    const bool replaces = replaced_ < sessions_.size() && random.Chance(0.3);
    if (!replaces) {
      sessions_.push_back(
          {kImpairedKeyspaces[random.Below(kImpairedKeyspaces.size())], std::to_string(sessions_.size())});
    }
    Session& session = replaces ? sessions_[replaced_++] : sessions_.back();
    session.value = "<" + session.keyspace + " " + session.key + (replaces ? " second>" : " first>");
    PutCall put = {.keyspace = session.keyspace, .key = session.key, .value = session.value};
    if (replaces && session.keyspace == "default") put.context = session.context;
    session.expires.reset();
    if (random.Chance(0.8)) {
      put.ttl_ms = 1000 + static_cast<int64_t>(random.Below(60'000));
      session.expires = world_.now() + Millis(*put.ttl_ms);
    }
    size_t node = cluster_.AnyNode();
    if (!cluster_.node(node).alive()) node = (node + 1) % cluster_.size();
    const CallResult result = cluster_.Ask(node, put);
    if (!result.status.ok())
      return world_.Violated("the put of " + session.value + " fails: " + result.status.ToString());
    session.context = std::get<WriteResult>(result.result).context;
  }

  CalmCluster& cluster_;
  World& world_ = cluster_.world();
  std::vector<Session> sessions_;
  size_t replaced_ = 0;
};

void CheckFullNodeIsNamed(CalmCluster& cluster, size_t full) {
  const std::vector<GcBlocker>& blockers = cluster.core(cluster.AnyNode()).gc_blockers();
  if (blockers.size() != 1 || blockers[0].node != cluster.node(full).id() ||
      blockers[0].kind != GcBlocker::Kind::kDiskRefuses)
    cluster.world().Violated("the full node is not named as the one that holds the cut back");
}

void CheckCutCatchesUp(CalmCluster& cluster) {
  World& world = cluster.world();
  const Timestamp present = Timestamp::FromMillis(static_cast<uint64_t>(world.wall_ms()));
  if (!cluster.RunUntil([&] { return cluster.core(0).replica().cuts().gc_watermark > present; }, Seconds(90)))
    world.Violated("the stable cut does not catch up after the disk has room again");
  for (size_t node = 0; node < cluster.size(); ++node) {
    if (cluster.core(node).replica().rows_healed() > 0)
      world.Violated(cluster.node(node).name() + " takes an expired value for a row that it had lost");
  }
}

}  // namespace

void PlayExpiryBesideFullDisk(CalmCluster& cluster) {
  Random& random = cluster.world().random();
  const size_t full = cluster.AnyNode();
  Sessions sessions(cluster);
  sessions.WriteFor(random.Between(Seconds(5), Seconds(30)));
  if (random.Chance(0.5)) {  // With more than three nodes, this leaves hints with values.
    cluster.Kill(full);
    sessions.WriteFor(Seconds(5));
    cluster.Start(full);
  }
  cluster.node(full).FillDisk(static_cast<StoreHealth::Takes>(1 + random.Below(3)));
  cluster.Run(Seconds(2));
  sessions.WriteFor(random.Between(Seconds(40), Seconds(70)));
  sessions.CheckErased();
  CheckFullNodeIsNamed(cluster, full);
  sessions.CheckReads();

  if (random.Chance(0.5)) {  // It forgets up to when it has erased values.
    const size_t restarted = cluster.AnyNode();
    cluster.Kill(restarted);
    cluster.Start(restarted);
  }
  cluster.node(full).SetDiskFull(false);
  CheckCutCatchesUp(cluster);
  sessions.CheckReads();
}

}  // namespace gyre::sim
