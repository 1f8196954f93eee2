// Who holds a key while some of its replicas cannot be reached.
#include "server/core/coordinator/sloppy_quorum.h"

#include <algorithm>
#include <gtest/gtest.h>

#include "tests/server/core/turns.h"

namespace gyre {
namespace {

constexpr Token kToken{1};

// A keyspace of two replicas among three nodes, the first of which is down.
struct HoldersTest : testing::Test, TurnOfA {
  HoldersTest() { layouts.view = ThreeNodes({{.name = "two", .n = 2, .r = {}, .w = {}}}); }
  const KeyspaceSpec& keyspace() const { return *view->Keyspace("two"); }
  NodeId Preferred(size_t place) const {
    return view->ring.members()[view->ring.Preferences(kToken)[place]].id;
  }
  std::vector<NodeId> Holders(const KeyspaceSpec& of, bool strict) {
    up.erase(Preferred(0));
    const ReplicaSet set = HoldersOf(turn, of, kToken, strict, /*region=*/"");
    return {set.ids().begin(), set.ids().end()};
  }
};

TEST_F(HoldersTest, TheNextNodeStandsIn) {
  EXPECT_EQ(Holders(keyspace(), /*strict=*/false), (std::vector<NodeId>{Preferred(2), Preferred(1)}));
}

TEST_F(HoldersTest, NobodyDoesForAStrictCall) {
  EXPECT_EQ(Holders(keyspace(), /*strict=*/true), (std::vector<NodeId>{Preferred(0), Preferred(1)}));
}

TEST_F(HoldersTest, NobodyDoesInAStrictKeyspace) {
  KeyspaceSpec strict = keyspace();
  strict.strict = true;
  EXPECT_EQ(Holders(strict, /*strict=*/false), (std::vector<NodeId>{Preferred(0), Preferred(1)}));
}

// After an abort, nobody would wait for the hints of the joining node.
TEST_F(HoldersTest, AJoiningNodeIsNoFallbackForAReplicaThatStays) {
  const NodeId down = Preferred(0);
  const NodeId old_member = Preferred(2);
  layouts.other = layouts.view;
  // The new node is the first after the two replicas in the preference list.
  constexpr NodeId kJoining{4};
  Layout next = view->layout;
  next.members = {{.id = down, .tokens = {Token{10}}},
                  {.id = Preferred(1), .tokens = {Token{20}}},
                  {.id = kJoining, .tokens = {Token{30}}},
                  {.id = old_member, .tokens = {Token{40}}}};
  std::ranges::sort(next.members, {}, &Member::id);
  layouts.view = MakeView(std::move(next)).value();
  up.insert(kJoining);
  ASSERT_EQ(Preferred(0), down);
  ASSERT_EQ(Preferred(2), kJoining);
  EXPECT_EQ(Holders(keyspace(), /*strict=*/false), (std::vector<NodeId>{old_member, Preferred(1)}));
}

}  // namespace
}  // namespace gyre
