// Which node a call goes to, by preference and health.
#include <array>
#include <gtest/gtest.h>

#include "client/transport/cluster/routing.h"

namespace gyre {
namespace {

using State = Routing::State;

// Three nodes, one token each, so that each key has one order of preference. Node i is peer 10 * i.
Routing Three(State first, State second, State third) {
  Routing::Input input{.epoch = 4, .nodes = {}, .replicas = {{"default", 3}, {"pair", 2}}};
  const State states[] = {first, second, third};
  for (uint64_t i = 1; i <= 3; ++i) {
    input.nodes.push_back({.member = {.id = NodeId{i}, .zone = "", .weight = 1, .tokens = {Token{i << 62}}},
                           .peer = static_cast<PeerId>(10 * i),
                           .state = states[i - 1]});
  }
  input.nodes[2].member.tokens = {Token{~uint64_t{0}}};
  return *Routing::Build(std::move(input));
}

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

TEST(Routing, TheFirstReplicaThatIsUp) {
  EXPECT_EQ(Three(State::kUp, State::kUp, State::kUp).Pick("default", kFirst, kNow, {}, {}), 10u);
  EXPECT_EQ(Three(State::kUp, State::kUp, State::kUp).Pick("default", kSecond, kNow, {}, {}), 20u);
  EXPECT_EQ(Three(State::kDown, State::kUp, State::kUp).Pick("default", kFirst, kNow, {}, {}), 20u);
  EXPECT_EQ(Three(State::kSuspect, State::kDown, State::kUp).Pick("default", kFirst, kNow, {}, {}), 30u);
}

TEST(Routing, WhenNoneIsUpTheLeastIll) {
  EXPECT_EQ(Three(State::kDown, State::kSuspect, State::kDown).Pick("default", kFirst, kNow, {}, {}), 20u);
  EXPECT_EQ(Three(State::kDown, State::kDown, State::kDown).Pick("default", kFirst, kNow, {}, {}), 10u);
}

TEST(Routing, OwnExperienceCountsMoreThanHearsay) {
  std::vector<TimePoint> avoid_until(31);
  avoid_until[10] = kNow + std::chrono::seconds(1);
  const Routing routing = Three(State::kUp, State::kDown, State::kDown);
  EXPECT_EQ(routing.Pick("default", kFirst, kNow, avoid_until, {}), 20u);
  EXPECT_EQ(routing.Pick("default", kFirst, kNow + std::chrono::seconds(1), avoid_until, {}), 10u);
}

TEST(Routing, WhatWasTriedIsLeftOut) {
  const Routing routing = Three(State::kUp, State::kUp, State::kUp);
  const std::vector<PeerId> first = {10};
  const std::vector<PeerId> all = {10, 20, 30};
  EXPECT_EQ(routing.Pick("default", kFirst, kNow, {}, first), 20u);
  EXPECT_EQ(routing.Pick("default", kFirst, kNow, {}, all), std::nullopt);
}

TEST(Routing, OfReplicasThatAreWellTheOneWithTheHighestScore) {
  const auto score = [](PeerId peer) { return size_t{peer == 20 ? 7u : peer == 30 ? 9u : 0u}; };
  const auto pick = [&](const Routing& routing, const std::string& keyspace, std::span<const PeerId> avoid) {
    return routing.Pick(keyspace, kFirst, kNow, {}, avoid, score);
  };
  const Routing all = Three(State::kUp, State::kUp, State::kUp);
  EXPECT_EQ(pick(all, "default", {}), 30u);
  EXPECT_EQ(pick(all, "default", std::vector<PeerId>{30}), 20u);
  EXPECT_EQ(pick(all, "pair", {}), 20u) << "node 3 is no replica";
  EXPECT_EQ(pick(Three(State::kUp, State::kSuspect, State::kDown), "default", {}), 10u);
  EXPECT_EQ(pick(Three(State::kDown, State::kDown, State::kUp), "pair", {}), 30u);
}

// Which of three nodes is wanted most by a get, when they have so many calls in flight.
PeerId Favourite(const std::array<size_t, 3>& outstanding, TimePoint now) {
  const size_t all = outstanding[0] + outstanding[1] + outstanding[2];
  const auto score = [&](PeerId peer) {
    return Favour(peer, {.outstanding = outstanding[peer / 10 - 1]}, all, now);
  };
  return *Three(State::kUp, State::kUp, State::kUp).Pick("default", kFirst, now, {}, {}, score);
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
  EXPECT_FALSE(hangs.stalls()) << "that takes 25 ms more";
  EXPECT_TRUE((Load{.outstanding = 17, .silent = milliseconds(71), .usually = milliseconds(10)}).stalls());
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

TEST(Routing, NodesOutsideOfTheReplicasComeLast) {
  const Routing routing = Three(State::kDown, State::kDown, State::kUp);
  EXPECT_EQ(routing.Pick("pair", kFirst, kNow, {}, {}), 30u);
  EXPECT_EQ(routing.epoch(), 4u);
}

TEST(Routing, ANodeWithoutAddressKeepsItsPlaceButIsNotPicked) {
  Routing::Input input{.epoch = 1, .nodes = {}, .replicas = {}};
  for (uint64_t i = 1; i <= 2; ++i) {
    input.nodes.push_back({.member = {.id = NodeId{i}, .zone = "", .weight = 1, .tokens = {Token{i << 62}}},
                           .peer = i == 1 ? kNoPeer : 7,
                           .state = State::kUp});
  }
  EXPECT_EQ(Routing::Build(std::move(input))->Pick("default", kFirst, kNow, {}, {}), 7u);
}

TEST(Routing, NoNodesNoRing) { EXPECT_FALSE(Routing::Build({}).ok()); }

TEST(PickAny, InOrderButTheWellFirst) {
  const std::vector<PeerId> peers = {0, 1, 2};
  const std::vector<TimePoint> avoid_until = {kNow + std::chrono::seconds(1), TimePoint(), TimePoint()};
  const std::vector<PeerId> tried = {1};
  const std::vector<PeerId> two = {1, 2};
  EXPECT_EQ(PickAny(peers, kNow, {}, {}), 0u);
  EXPECT_EQ(PickAny(peers, kNow, avoid_until, {}), 1u);
  EXPECT_EQ(PickAny(peers, kNow, avoid_until, tried), 2u);
  EXPECT_EQ(PickAny(peers, kNow, avoid_until, two), 0u);
  EXPECT_EQ(PickAny(peers, kNow, {}, peers), std::nullopt);
}

}  // namespace
}  // namespace gyre
