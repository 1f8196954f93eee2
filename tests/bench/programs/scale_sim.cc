// Usage: tests/bench/scale_sim [MEMBERS...]   (default: 30 100 300, which takes some minutes)
//
// Simulates clusters with 100 keyspaces, of which every tenth is linearizable. Times are simulated ones.
// Bytes are those of Protocol Buffers, without gRPC's and TCP's own, and without the signs of life on links.
#include <absl/strings/numbers.h>
#include <absl/synchronization/mutex.h>
#include <cstdio>
#include <cstdlib>

#include "server/core/layout/neighbours.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/peer/convert_peer.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {
namespace {

constexpr int kKeyspaces = 100;
constexpr int kIdleSeconds = 20;

void Require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "scale_sim: %s\n", what);
  std::exit(1);
}

double InSeconds(Duration time) { return static_cast<double>(time.count()) / 1e6; }

Layout LayoutOfSize(size_t size) {
  std::vector<FirstMember> members;
  for (uint64_t id = 1; id <= size; ++id) members.push_back({NodeId{id}, ""});
  Layout layout = FirstLayout(std::move(members));
  for (int i = 1; i < kKeyspaces; ++i) {
    const ConflictRule rule = i % 10 == 1 ? ConflictRule::kLinearizable : ConflictRule::kSiblings;
    layout =
        *WithKeyspace(layout, {.name = std::string("table-").append(std::to_string(i)), .conflict = rule});
  }
  return layout;
}

// As real nodes would send it after a month, with real addresses and clocks, and with a terabyte each.
size_t BytesOf(control::Message message) {
  const auto age = [](auto& each) {
    each.generation += 1'800'000'000'000;
    each.heartbeat += 13'000'000;
  };
  message.from_address = "10.100.100.100:7471";
  if (auto* const hello = std::get_if<control::Hello>(&message.body)) {
    std::ranges::for_each(hello->beats, age);
    for (NodeInfoValue& info : hello->known) {
      age(info);
      info.address = info.peer_address = message.from_address;
      info.facts.keys = info.facts.bytes = info.facts.occupied_bytes = info.facts.scrubbed_ms = uint64_t{1}
                                                                                                << 40;
    }
  }
  v1::ControlMessage wire;
  FromControl(message, wire);
  return wire.ByteSizeLong();
}

size_t BytesOf(std::vector<Message> batch) {
  constexpr size_t kHeadBytes = 24;
  v1::Frame frame;
  for (Message& message : batch) FromMessage(std::move(message), *frame.add_messages());
  return kHeadBytes + frame.ByteSizeLong();
}

void MeasureIdle(CalmCluster& cluster) {
  const auto cut = [&] { return cluster.core(0).replica().cuts().gc_watermark.bits(); };
  Require(cluster.RunUntil([&] { return cut() != 0; }, Seconds(120)), "the stable cut does not rise");
  size_t messages = 0;
  size_t link_bytes = 0;
  size_t hellos = 0;
  size_t gossip_bytes = 0;
  cluster.on_frame = [&](size_t, size_t, const std::vector<Message>& batch) {
    messages += batch.size();
    link_bytes += BytesOf(batch);
    return true;
  };
  cluster.on_control = [&](size_t, size_t, const control::Message& message) {
    ++hellos;
    gossip_bytes += BytesOf(message);
    return true;
  };
  std::vector<int64_t> ages_ms;
  for (int i = 0; i < kIdleSeconds; ++i) {
    cluster.Run(Seconds(1));
    ages_ms.push_back(cluster.world().wall_ms() - static_cast<int64_t>(Timestamp(cut()).millis()));
  }
  cluster.on_frame = nullptr;
  cluster.on_control = nullptr;
  std::ranges::sort(ages_ms);
  const size_t each = kIdleSeconds * cluster.size();
  std::printf("%7zu %10zu %8zu %9zu %9zu %9.0f", cluster.size(), (messages + hellos) / each,
              (link_bytes + gossip_bytes) / each, gossip_bytes / each,
              gossip_bytes / std::max<size_t>(hellos, 1), InSeconds(Millis(ages_ms[kIdleSeconds / 2])));
}

void MeasureJoin(CalmCluster& cluster) {
  const size_t newcomer = cluster.AddNode();
  cluster.Run(Seconds(2));
  const Instant begun = cluster.world().now();
  MemberChanges changes;
  changes.add.push_back({.node = cluster.node(newcomer).id()});
  const std::shared_ptr<const View> base = cluster.control(0).layouts().view;
  Require(cluster.Change(0, LayoutChange::Members{changes, base->digest, 0, base->layout.epoch}).ok(),
          "the plan is refused");
  const auto is_over = [&] {
    for (size_t i = 0; i < cluster.size(); ++i) {
      const Node& core = cluster.core(i);
      if (!core.steps().done || core.layouts().view->layout.voters.size() < cluster.size()) return false;
    }
    return true;
  };
  Require(cluster.RunUntil(is_over, Seconds(3600)), "the join does not end");
  std::printf(" %7.0f", InSeconds(cluster.world().now() - begun));
}

// Whether node 0 serves and votes in all its ranges that `absent` does not hold, and in no other.
bool ServesWithout(CalmCluster& cluster, NodeId absent) {
  const Node& core = cluster.core(0);
  if (core.layouts().view == nullptr) return false;
  const View& view = *core.layouts().view;
  for (const ReplicaRange& range : Replication(view.ring, 3).RangesOf(cluster.node(0).id())) {
    const bool should = std::ranges::count(range.members, view.ring.IndexOf(absent)) == 0;
    for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
      const std::string row_key = RowKeyFloor(keyspace.id, range.end.value);
      const bool serves = !core.replica().state().AwaitsRefill(row_key);
      if (serves != should ||
          (keyspace.linearizable() && core.acceptor().right().CanVoteOn(row_key) != should))
        return false;
    }
  }
  return true;
}

void MeasureNewDisk(CalmCluster& cluster, bool neighbour_is_away) {
  const std::set<NodeId> neighbours = NeighboursOf(*cluster.core(0).layouts().view, cluster.node(0).id());
  size_t absent = cluster.size() - 1;
  while (absent > 0 && neighbours.contains(cluster.node(absent).id()) != neighbour_is_away) --absent;
  if (absent == 0) {
    std::printf(" %14s", "-");
    return;
  }
  cluster.Kill(absent);
  cluster.ReplaceDisk(0);
  const Instant begun = cluster.world().now();
  Require(cluster.RunUntil([&] { return ServesWithout(cluster, cluster.node(absent).id()); }, Seconds(600)),
          "the new disk does not serve and vote where it should");
  std::printf(" %14.0f", InSeconds(cluster.world().now() - begun));
  cluster.Start(absent);
}

void Measure(size_t size) {
  CalmCluster cluster(LayoutOfSize(size));
  std::map<uint32_t, RowTotals> rows;
  for (uint32_t id = 1; id <= kKeyspaces; ++id) rows[id] = {10'000'000, 10'000'000'000};
  cluster.Run(Seconds(8));
  for (size_t i = 0; i < size; ++i) cluster.control(i).SetRowCounts(rows);
  MeasureIdle(cluster);
  for (size_t i = 0; i < size; ++i)
    cluster.control(i).SetRowCounts({});  // they only slow the simulation down
  MeasureJoin(cluster);
  MeasureNewDisk(cluster, /*neighbour_is_away=*/false);
  MeasureNewDisk(cluster, /*neighbour_is_away=*/true);
  std::printf("\n");
}

}  // namespace
}  // namespace gyre::sim

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  std::setvbuf(stdout, nullptr, _IONBF, 0);
  std::vector<size_t> sizes;
  for (int i = 1; i < argc; ++i) {
    size_t& size = sizes.emplace_back();
    gyre::sim::Require(absl::SimpleAtoi(argv[i], &size) && size >= 4 && size <= 1000,
                       "each argument is a number of members, from 4 to 1000");
  }
  if (sizes.empty()) sizes = {30, 100, 300};
  std::printf(
      "        an idle node sends each second bytes of  seconds:          a new disk serves and votes\n"
      "members   messages    bytes of gossip   a hello cut's age  a join  stranger away neighbour away\n");
  for (const size_t size : sizes) gyre::sim::Measure(size);
}
