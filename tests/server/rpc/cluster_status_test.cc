// A cluster is converged when nothing is left to be done for any member.
#include "server/rpc/admin/cluster_status.h"

#include <functional>
#include <gtest/gtest.h>

namespace gyre {
namespace {

v1::Topology Whole() {
  v1::Topology topology;
  topology.set_layout_epoch(7);
  topology.set_active_layouts(1);
  for (int i = 0; i < 3; ++i) {
    v1::Node& node = *topology.add_nodes();
    node.set_member(true);
    node.set_state(v1::Node::UP);
    node.mutable_facts()->set_layout_epoch(7);
  }
  return topology;
}

struct Row {
  const char* what;
  std::function<void(v1::Topology& topology, v1::Node& node)> change;
};

// NOLINTNEXTLINE(bugprone-throwing-static-initialization): only a lack of memory can throw here.
const Row kOpen[] = {
    {"no cluster yet", [](v1::Topology& topology, v1::Node&) { topology.set_layout_epoch(0); }},
    {"data moves", [](v1::Topology& topology, v1::Node&) { topology.set_active_layouts(2); }},
    {"a member is away", [](v1::Topology&, v1::Node& node) { node.set_state(v1::Node::SUSPECT); }},
    {"it knows another layout",
     [](v1::Topology&, v1::Node& node) { node.mutable_facts()->set_layout_epoch(6); }},
    {"it fills", [](v1::Topology&, v1::Node& node) { node.mutable_facts()->set_filling(true); }},
    {"it holds rows that are no longer its own",
     [](v1::Topology&, v1::Node& node) { node.mutable_facts()->set_dropping(true); }},
    {"it holds hints", [](v1::Topology&, v1::Node& node) { node.mutable_facts()->set_hints_held(1); }},
    {"it differs from another",
     [](v1::Topology&, v1::Node& node) { node.mutable_facts()->set_unequal_ranges(1); }},
};

TEST(IsConverged, NothingIsLeftToBeDone) {
  EXPECT_TRUE(IsConverged(Whole()));
  for (const Row& row : kOpen) {
    v1::Topology topology = Whole();
    row.change(topology, *topology.mutable_nodes(1));
    EXPECT_FALSE(IsConverged(topology)) << row.what;
  }
}

TEST(IsConverged, WhoIsNoMemberIsNotWaitedFor) {
  v1::Topology topology = Whole();
  v1::Node& announced = *topology.add_nodes();
  announced.set_state(v1::Node::DOWN);
  announced.mutable_facts()->set_dropping(true);
  EXPECT_TRUE(IsConverged(topology));
}

}  // namespace
}  // namespace gyre
