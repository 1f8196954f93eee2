// A calm cluster in which the first replica of one key is about to hang.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/layout/replica_set.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {

struct HangScene {
  static constexpr const char* kKeyspace = "shop";
  static constexpr const char* kKey = "cart";

  static Layout LayoutOf(size_t nodes, ConflictRule rule) {
    std::vector<FirstMember> members(nodes);
    for (size_t i = 0; i < nodes; ++i) members[i].id = NodeId{i + 1};
    return *WithKeyspace(FirstLayout(std::move(members)), {.name = kKeyspace, .n = 3, .conflict = rule});
  }

  // Even seeds have three nodes, and odd ones five. Each clock is ahead by less than `skew_ms`.
  HangScene(uint64_t seed, ConflictRule rule, uint64_t skew_ms = 1)
      : cluster(LayoutOf(seed % 2 == 0 ? 3 : 5, rule), seed) {
    for (size_t i = 0; i < cluster.size(); ++i) {
      cluster.node(i).SetExactClock();
      cluster.node(i).WakeLater(static_cast<int64_t>(random.Below(skew_ms)));
    }
    cluster.Run(Seconds(6));
    const View& view = *cluster.core(0).layouts().view;
    first = ReplicaSet::Of(view, *view.Keyspace(kKeyspace), TokenOf(kKey))[0].value - 1;
  }

  size_t AnyOther() { return (first + 1 + random.Below(cluster.size() - 1)) % cluster.size(); }
  uint64_t NowMs() const { return static_cast<uint64_t>(world.wall_ms()); }
  // Returns nullopt if the node has not answered within `patience`.
  std::optional<CallResult> Try(size_t node, Call call, Duration patience, Duration timeout) {
    const auto reply = std::make_shared<std::optional<CallResult>>();
    cluster.Send(node, std::move(call), [reply](const CallResult& result) { *reply = result; }, timeout);
    world.Await([&] { return reply->has_value(); }, patience, Millis(1));
    return *reply;
  }

  CalmCluster cluster;
  World& world = cluster.world();
  Random& random = world.random();
  size_t first = 0;
};

}  // namespace gyre::sim
