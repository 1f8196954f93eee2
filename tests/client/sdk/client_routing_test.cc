// Which node a call goes to, by preference and health.
#include <array>
#include <gtest/gtest.h>

#include "client/sdk/transport/cluster/routing.h"

namespace gyre {
namespace {

using enum Rank;

// Three nodes, one token each, so that each key has one order of preference. Node i is peer 10 * i.
struct Three {
  std::optional<PeerId> Pick(const std::string& keyspace, const std::string& key,
                             const std::vector<PeerId>& avoid = {}, Score score = Alike) const {
    Routing::Input input{.nodes = {}, .replicas = {{"default", 3}, {"pair", 2}}};
    for (uint64_t i = 1; i <= 3; ++i) {
      input.nodes.push_back({.member = {.id = NodeId{i}, .zone = "", .weight = 1, .tokens = {Token{i << 62}}},
                             .peer = static_cast<PeerId>(10 * i)});
    }
    input.nodes[2].member.tokens = {Token{~uint64_t{0}}};
    const auto rank_of = [&](PeerId peer) { return ranks[peer / 10 - 1]; };
    return Routing::Build(std::move(input))->Pick(keyspace, key, rank_of, avoid, score);
  }

  std::array<Rank, 3> ranks = {};
};

// A key on each node's arc.
std::string KeyOn(uint64_t begin_exclusive, uint64_t end) {
  for (int i = 0;; ++i) {
    const std::string key = std::to_string(i);
    const uint64_t token = TokenOf(key).value;
    if (token > begin_exclusive && token <= end) return key;
  }
}
const std::string kFirst = KeyOn(0, uint64_t{1} << 62);
const std::string kSecond = KeyOn(uint64_t{1} << 62, uint64_t{2} << 62);

const TimePoint kNow{std::chrono::seconds(100)};

TEST(Routing, TheFirstReplicaWithTheBestRank) {
  EXPECT_EQ(Three{}.Pick("default", kFirst), 10u);
  EXPECT_EQ(Three{}.Pick("default", kSecond), 20u);
  EXPECT_EQ((Three{{kDown, kHealthy, kHealthy}}.Pick("default", kFirst)), 20u);
  EXPECT_EQ((Three{{kSuspect, kDown, kHealthy}}.Pick("default", kFirst)), 30u);
  EXPECT_EQ((Three{{kDown, kSuspect, kDown}}.Pick("default", kFirst)), 20u);
  EXPECT_EQ((Three{{kDown, kDown, kDown}}.Pick("default", kFirst)), 10u);
}

TEST(Routing, WhatWasTriedIsLeftOut) {
  EXPECT_EQ(Three{}.Pick("default", kFirst, {10}), 20u);
  EXPECT_EQ(Three{}.Pick("default", kFirst, {10, 20, 30}), std::nullopt);
}

TEST(Routing, OfReplicasThatAreWellTheOneWithTheHighestScore) {
  const auto score = [](PeerId peer) { return size_t{peer == 20 ? 7u : peer == 30 ? 9u : 0u}; };
  EXPECT_EQ(Three{}.Pick("default", kFirst, {}, score), 30u);
  EXPECT_EQ(Three{}.Pick("default", kFirst, {30}, score), 20u);
  EXPECT_EQ(Three{}.Pick("pair", kFirst, {}, score), 20u) << "node 3 is no replica";
  EXPECT_EQ((Three{{kHealthy, kSuspect, kDown}}.Pick("default", kFirst, {}, score)), 10u);
  EXPECT_EQ((Three{{kDown, kDown, kHealthy}}.Pick("pair", kFirst, {}, score)), 30u);
}

// Which of three nodes is wanted most by a get, when they have so many calls in flight.
PeerId Favourite(const std::array<size_t, 3>& outstanding, TimePoint now) {
  const size_t all = outstanding[0] + outstanding[1] + outstanding[2];
  const auto score = [&](PeerId peer) {
    return Favour(peer, {.outstanding = outstanding[peer / 10 - 1]}, all, now);
  };
  return *Three{}.Pick("default", kFirst, {}, score);
}

TEST(Favour, TheSameForAMomentUntilItHasMoreThanHalfOfAllCalls) {
  for (int moment = 0; moment < 100; ++moment) {
    const TimePoint now = kNow + std::chrono::milliseconds(10 * moment);
    const PeerId favourite = Favourite({}, now);
    std::array<size_t, 3> outstanding = {};
    outstanding[favourite / 10 - 1] = 16;
    EXPECT_EQ(Favourite(outstanding, now + std::chrono::milliseconds(9)), favourite) << "few stay together";
    outstanding[favourite / 10 - 1] = 17;
    const PeerId second = Favourite(outstanding, now);
    EXPECT_NE(second, favourite);
    outstanding[second / 10 - 1] = 17;
    EXPECT_EQ(Favourite(outstanding, now), favourite) << "half is not more than half";
  }
}

TEST(Favour, ANodeHangsThatIsSilentForMuchLongerThanUsual) {
  using std::chrono::milliseconds;
  const Load well = {.outstanding = 17, .silent = milliseconds(45), .usually = milliseconds(10)};
  Load hangs = well;
  hangs.silent += std::chrono::nanoseconds(1);
  Load few = hangs;
  few.outstanding = 16;
  EXPECT_FALSE(well.hangs());
  EXPECT_TRUE(hangs.hangs());
  EXPECT_FALSE(few.hangs());
  EXPECT_GT(Favour(1, well, 17, kNow), Favour(1, hangs, 17, kNow)) << "one that is full is better than that";
  EXPECT_EQ(FavourAtHome(9, hangs, 34), FavourAtHome(9, well, 34))
      << "it has half of all calls, and not more";
  EXPECT_LT(FavourAtHome(9, hangs, 33), FavourAtHome(1, well, 33));
}

TEST(Favour, AtHomeTheHighestRankHoweverManyCallsItHas) {
  const Load many = {.outstanding = 1000};
  EXPECT_GT(FavourAtHome(9, many, 1000), FavourAtHome(7, {}, 1000));
  EXPECT_GT(FavourAtHome(0, {}, 0), 0u) << "no rank is as low as that of a node that hangs";
}

TEST(Routing, ANodeWithoutAddressKeepsItsPlaceButIsNotPicked) {
  Routing::Input input{.nodes = {}, .replicas = {}};
  for (uint64_t i = 1; i <= 2; ++i) {
    input.nodes.push_back({.member = {.id = NodeId{i}, .zone = "", .weight = 1, .tokens = {Token{i << 62}}},
                           .peer = i == 1 ? kNoPeer : 7});
  }
  const auto alike = [](PeerId) { return kHealthy; };
  EXPECT_EQ(Routing::Build(std::move(input))->Pick("default", kFirst, alike, {}), 7u);
}

TEST(Routing, NoNodesNoRing) { EXPECT_FALSE(Routing::Build({}).ok()); }

TEST(PickAny, InOrderButTheWellFirst) {
  const std::vector<PeerId> peers = {0, 1, 2};
  const auto rank_of = [](PeerId peer) { return peer == 0 ? kUnreachable : kHealthy; };
  EXPECT_EQ(PickAny(peers, rank_of, {}), 1u);
  EXPECT_EQ(PickAny(peers, rank_of, std::vector<PeerId>{1}), 2u);
  EXPECT_EQ(PickAny(peers, rank_of, std::vector<PeerId>{1, 2}), 0u);
  EXPECT_EQ(PickAny(peers, rank_of, peers), std::nullopt);
}

}  // namespace
}  // namespace gyre
