// A scripted cluster whose members change, and the keys that it has to keep through that.
#pragma once

#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {

struct Moving {
  explicit Moving(int nodes, int members, int keys)
      : cluster({.nodes = nodes, .members = members}), keys(keys) {
    // So that a movement lasts long enough for something to happen meanwhile.
    for (size_t node = 0; node < cluster.size(); ++node)
      cluster.node(node).Push(ControlMoves{.bytes_per_second = 8 << 20});
    for (int i = 0; i < keys; ++i) Write(i);
  }
  void Write(int i) {
    // A node that is a member may coordinate; others hand on.
    cluster.Put(static_cast<size_t>(i) % 3, {.key = KeyOf(i), .value = "v" + std::to_string(i)});
  }
  // Every key, at its quorum, by way of each of these nodes.
  void ExpectAllReadable(const std::vector<size_t>& by) {
    for (int i = 0; i < keys; ++i) {
      for (const size_t node : by) {
        EXPECT_EQ(cluster.Values(node, KeyOf(i), {}), std::vector<std::string>{"v" + std::to_string(i)})
            << KeyOf(i) << " by way of node " << node;
      }
    }
  }
  // Each node holds just what the layout gives it.
  void ExpectInPlace() {
    for (size_t node = 0; node < cluster.size(); ++node) {
      if (!cluster.alive(node)) continue;
      size_t given = 0;
      for (int i = 0; i < keys; ++i) {
        const std::vector<size_t> replicas = cluster.ReplicasOf(KeyOf(i));
        if (std::ranges::find(replicas, node) != replicas.end()) ++given;
      }
      EXPECT_EQ(cluster.RowsOnDisk(node), given) << "node " << node;
    }
  }

  ScriptedCluster cluster;
  int keys;
};

}  // namespace gyre::cases
