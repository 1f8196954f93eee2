// Where a topology sends calls while some replicas do not have their rows yet.
#include "client/sdk/transport/cluster/cluster_map.h"

#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace gyre {
namespace {

// Each key has two replicas. Node i is peer i, and every key prefers the nodes in the order of their numbers.
struct ClusterMapTest : testing::Test {
  v1::Topology topology;

  void SetUp() override {
    topology.add_keyspaces()->set_name("pair");
    topology.mutable_keyspaces(0)->set_n(2);
    for (uint64_t i = 1; i <= 3; ++i) {
      v1::Node& node = *topology.add_nodes();
      node.set_id(ToString(NodeId{i}));
      node.set_address(std::to_string(i));
      node.set_member(true);
      node.set_weight(1);
      node.add_tokens(i);
    }
  }
  ClusterMap Map() const {
    return MapOf(topology,
                 [](const std::string& address) { return static_cast<PeerId>(std::stoi(address)); });
  }
  // The peers in the order in which a call would try them.
  std::vector<PeerId> Tried() const { return TriedBy(Map().serving.value_or(Map().routing)); }
  static std::vector<PeerId> TriedBy(const Routing::Input& input) {
    const Routing routing = Routing::Build(input).value();
    std::vector<PeerId> tried;
    const auto alike = [](PeerId) { return Rank::kHealthy; };
    while (const auto peer = routing.Pick("pair", "cart", alike, tried)) tried.push_back(*peer);
    return tried;
  }
};

TEST_F(ClusterMapTest, WithoutARebalanceTheMembersMakeTheRing) {
  EXPECT_EQ(Tried(), (std::vector<PeerId>{1, 2, 3}));
  EXPECT_FALSE(Map().serving.has_value());
}

TEST_F(ClusterMapTest, ANodeThatJoinsIsAskedLast) {
  *topology.add_serving_ring() = topology.nodes(1);
  *topology.add_serving_ring() = topology.nodes(2);
  EXPECT_EQ(Tried(), (std::vector<PeerId>{2, 3, 1}));
  EXPECT_EQ(TriedBy(Map().routing), (std::vector<PeerId>{1, 2, 3})) << "for linearizable keyspaces";
}

TEST_F(ClusterMapTest, ANodeThatLeavesKeepsItsKeysWhileItAnswersTheirReads) {
  *topology.mutable_serving_ring() = topology.nodes();
  topology.mutable_nodes(0)->clear_tokens();
  EXPECT_EQ(Tried(), (std::vector<PeerId>{1, 2, 3}));
  topology.clear_serving_ring();
  EXPECT_EQ(Tried(), (std::vector<PeerId>{2, 3, 1}));
}

TEST_F(ClusterMapTest, ANodeThatRefillsIsNotHealthyButNotAbsentEither) {
  topology.mutable_nodes(0)->mutable_facts()->set_filling(true);
  topology.mutable_nodes(1)->set_state(v1::Node::SUSPECT);
  EXPECT_EQ(Map().opinions, (std::map<PeerId, Rank>{{1, Rank::kRefilling}, {2, Rank::kSuspect}}));
  EXPECT_EQ(Map().absent, std::vector<PeerId>{2});
}

}  // namespace
}  // namespace gyre
