// A scripted cluster with an east and a west, and a link between them that has a delay and a rate.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "ring/balance/allocator.h"
#include "tests/cases/scripted_cluster.h"
#include "tests/sim/world/wire.h"

namespace gyre::cases {

// E4 and W4 always run, but are members only where a test says so.
enum RegionNode : uint8_t { kE1, kE2, kE3, kW1, kW2, kW3, kE4, kW4 };
inline bool IsInWest(size_t node) { return (node >= kW1 && node <= kW3) || node == kW4; }

inline KeyspaceSpec InRegions(std::string name, int east, int west, bool local) {
  KeyspaceSpec keyspace = {
      .id = 1, .name = std::move(name), .n = east, .regions = {{"east", east}}, .local_quorums = local};
  if (west > 0) keyspace.regions.push_back({"west", west});
  return keyspace;
}

inline KeyspaceSpec LocksIn(int east, int west) {
  KeyspaceSpec keyspace = InRegions("locks", east, west, /*local=*/false);
  keyspace.conflict = ConflictRule::kLinearizable;
  return keyspace;
}

struct TwoRegions {
  struct Options {
    KeyspaceSpec first = InRegions("default", 3, 3, /*local=*/true);
    std::vector<KeyspaceSpec> more = {};
    std::vector<size_t> members = {kE1, kE2, kE3, kW1, kW2, kW3};
    NodeLimits limits = {};
  };

  static std::vector<Member> MembersOf(const std::vector<size_t>& nodes) {
    std::vector<Member> members;
    members.reserve(nodes.size());
    for (const size_t node : nodes) {
      const NodeId id{node + 1};
      members.push_back({id, "", 1, HashedTokens(id, 16), IsInWest(node) ? "west" : "east"});
    }
    return members;
  }
  static Layout LayoutOf(const Options& options) {
    Layout layout = FirstLayout({{NodeId{1}, ""}});
    layout.members = MembersOf(options.members);
    layout.regions = {"east", "west"};
    layout.keyspaces = {options.first};
    return layout;
  }

  TwoRegions() : TwoRegions(Options()) {}
  explicit TwoRegions(const Options& options)
      : cluster(
            {.nodes = 8, .limits = options.limits, .keyspaces = options.more, .layout = LayoutOf(options)}) {
    cluster.SetDelay([this](size_t from, size_t to, const Message& message) {
      if (IsInWest(from) == IsInWest(to)) return Duration(300);
      Instant& free = free_at[IsInWest(from) ? 1 : 0];
      free = std::max(free, cluster.now()) + TimeAtRate(sim::RoughBytes(message), bytes_per_second);
      return free - cluster.now() + one_way;
    });
  }

  void CutLink() {
    cluster.Part({kW1, kW2, kW3, kW4});
    cluster.Run(Millis(100));
  }
  // The link seems up, but only the streams and the comparisons of a rebalance can carry a row across.
  void LoseCopies() {
    cluster.SetFilter([](size_t from, size_t to, const Message& message) {
      return IsInWest(from) == IsInWest(to) || !std::holds_alternative<peer::StoreRow>(message.body) ||
             KindOf(message.op) == OpKind::kExchange;
    });
  }
  // Of a call that must succeed.
  Duration TimeOf(size_t node, Call call) {
    const Instant begun = cluster.now();
    const absl::Status status = cluster.Ask(node, std::move(call), Seconds(10)).status;
    EXPECT_TRUE(status.ok()) << status;
    return cluster.now() - begun;
  }
  void PutInBackground(size_t node, PutCall put) {
    cluster.AskLater(
        node, std::move(put),
        [](const CallResult& result) { EXPECT_TRUE(result.status.ok()) << result.status; }, Seconds(5));
  }
  void Regroup(const KeyspaceSpec& first) {
    Layout next = cluster.view().layout;
    next.keyspaces[0] = first;
    cluster.BeginMove(next);
  }

  Duration one_way = Millis(30);
  uint64_t bytes_per_second = 1 << 30;  // in each direction
  std::array<Instant, 2> free_at = {};
  ScriptedCluster cluster;
};

}  // namespace gyre::cases
