// Which endpoint an administrative call goes to, and how long it waits for it.
#include <gtest/gtest.h>

#include "gyre/admin.h"
#include "tests/client/sdk/fake_admin.h"
#include "tests/client/sdk/fake_kv.h"
#include "tests/client/sdk/loopback_relay.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

TEST(Reach, TheFirstAnswerMayTakeTheWholeTimeoutUpToAMinute) {
  FakeAdmin node;
  ASSERT_EQ(AdminClient({node.address()}, 30s, std::nullopt).NowMs().status(), absl::OkStatus());
  EXPECT_EQ(std::chrono::round<std::chrono::minutes>(2 * node.time_to_reach), 1min);
  ASSERT_EQ(AdminClient({node.address()}, 12h, std::nullopt).NowMs().status(), absl::OkStatus());
  EXPECT_EQ(std::chrono::round<std::chrono::minutes>(node.time_to_reach), 1min);
}

struct KeyspaceCalls : testing::Test {
  // The node sees `up` of three members, and has one keyspace.
  static void Show(FakeKv& node, int up, const std::string& keyspace, uint64_t cluster = 1) {
    v1::Topology topology;
    topology.set_cluster_id(cluster);
    topology.add_keyspaces()->set_name(keyspace);
    for (int i = 0; i < 3; ++i) {
      AddNode(topology, "000000000000000" + std::to_string(i + 1), node.address(), static_cast<uint64_t>(i));
      topology.mutable_nodes(i)->set_state(i < up ? v1::Node::UP : v1::Node::DOWN);
    }
    node.SetTopology(topology);
  }
  static std::string Listed(std::vector<std::string> endpoints) {
    return AdminClient(std::move(endpoints), 1h, std::nullopt).Keyspaces().value().at(0).name;
  }

  FakeKv first{Echo};
  FakeKv second{Echo};
};

TEST_F(KeyspaceCalls, PassOverANodeThatIsCutOff) {
  Show(first, 1, "stale");
  Show(second, 2, "current");
  EXPECT_EQ(Listed({first.address(), second.address()}), "current");
}

TEST_F(KeyspaceCalls, UseItIfNoEndpointIsBetter) {
  Show(first, 1, "stale");
  LoopbackRelay hung(first.address());
  hung.SetPaused(true);
  EXPECT_EQ(Listed({first.address(), hung.address()}), "stale");
}

TEST_F(KeyspaceCalls, DoNotMoveToAnotherCluster) {
  Show(first, 1, "ours");
  Show(second, 3, "theirs", /*cluster=*/2);
  EXPECT_EQ(Listed({first.address(), second.address()}), "ours");
}

}  // namespace
}  // namespace gyre
