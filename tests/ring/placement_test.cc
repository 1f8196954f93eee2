// Which keys change their owner when a node comes or leaves, under each way to choose tokens.
#include <algorithm>
#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "ring/balance/allocator.h"
#include "ring/balance/balanced.h"

namespace gyre {
namespace {

enum class Tokens : uint8_t { kOne, kHashed, kBalanced };

// As parts of all keys.
struct OwnerChanges {
  double all = 0;
  double between_stayers = 0;
  double of_the_node = 0;  // that the node which came or left owned before
};

// Ids as nodes choose them: at random.
Member MemberNumber(size_t i) { return {.id = NodeId{TokenOf("node-" + std::to_string(i)).value}}; }

std::vector<Member> WithTokens(Tokens tokens, const std::vector<Member>& before, std::vector<Member> after) {
  if (tokens == Tokens::kBalanced) return BalancedTokens(before, std::move(after), 1);
  for (Member& member : after) member.tokens = HashedTokens(member.id, tokens == Tokens::kOne ? 1 : 128);
  return after;
}

// Of `nodes` members, the one of number `which` leaves. If there is no such member, it comes.
OwnerChanges Change(Tokens tokens, size_t nodes, size_t which) {
  constexpr size_t kKeys = 20000;
  std::vector<Member> members;
  members.reserve(nodes);
  for (size_t i = 0; i < nodes; ++i) members.push_back(MemberNumber(i));
  members = WithTokens(tokens, {}, members);
  const NodeId node = MemberNumber(which).id;
  std::vector<Member> next = members;
  if (std::erase_if(next, [&](const Member& member) { return member.id == node; }) == 0)
    next.push_back(MemberNumber(which));
  const Ring before = *Ring::Build(members);
  const Ring after = *Ring::Build(WithTokens(tokens, members, next));
  OwnerChanges keys;
  for (size_t i = 0; i < kKeys; ++i) {
    const Token key = TokenOf("key-" + std::to_string(i));
    const NodeId from = before.members()[before.Preferences(key).front()].id;
    const NodeId to = after.members()[after.Preferences(key).front()].id;
    if (from == node) ++keys.of_the_node;
    if (from != to) ++keys.all;
    if (from != to && from != node && to != node) ++keys.between_stayers;
  }
  return {keys.all / kKeys, keys.between_stayers / kKeys, keys.of_the_node / kKeys};
}

TEST(Placements, TheRingMovesKeysOntoTheNewcomerOnly) {
  for (const Tokens tokens : {Tokens::kOne, Tokens::kHashed, Tokens::kBalanced}) {
    for (const size_t nodes : {1, 4, 7}) {
      const OwnerChanges changes = Change(tokens, nodes, nodes);
      EXPECT_EQ(changes.between_stayers, 0) << nodes;
      EXPECT_GT(changes.all, 0) << nodes;
    }
  }
  EXPECT_NEAR(Change(Tokens::kBalanced, 4, 4).all, .2, .02);
  // The balanced one may move some more where the newcomer alone would leave a node 3 % above the best.
  EXPECT_LE(Change(Tokens::kBalanced, 10, 10).between_stayers, .1 / 11);
}

TEST(Placements, TheRingMovesKeysOffTheLeaverOnly) {
  for (const size_t which : {0, 3, 9}) {
    for (const Tokens tokens : {Tokens::kOne, Tokens::kHashed}) {
      const OwnerChanges changes = Change(tokens, 10, which);
      EXPECT_EQ(changes.between_stayers, 0) << which;
      EXPECT_EQ(changes.all, changes.of_the_node) << which;
    }
    // The balanced one may move some more to stay even.
    EXPECT_LE(Change(Tokens::kBalanced, 10, which).between_stayers, .025);
  }
}

}  // namespace
}  // namespace gyre
