// Which node a call goes to after which events, and when an ejected one is tried again, on a fake clock.
#include "client/sdk/transport/failover/node_health.h"

#include <gtest/gtest.h>

#include "client/sdk/transport/cluster/routes.h"
#include "client/sdk/transport/failover/call_faults.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

struct Outliers : testing::Test {
  using enum NodeHealth::Evidence;

  bool IsEjected(PeerId node) { return health.IsEjected(node, Access::kWrite, now); }
  // Returns the seconds until the next trial of node 0, which it begins.
  int AwaitTrial() {
    int seconds = 0;
    for (; seconds < 100 && !health.OnAttempt(0, Access::kWrite, now); now += 1s) ++seconds;
    return seconds;
  }

  NodeHealth health;
  TimePoint now;
};

TEST_F(Outliers, ReadsAndWritesAreJudgedSeparately) {
  health.Eject(0, Access::kWrite, kServedElsewhere, now);
  EXPECT_TRUE(IsEjected(0));
  EXPECT_FALSE(health.IsEjected(0, Access::kRead, now));
}

TEST_F(Outliers, TrialsBecomeRarerUpToALimit) {
  health.Eject(0, Access::kWrite, kServedElsewhere, now);
  for (const int seconds : {1, 2, 4, 8, 8}) {
    EXPECT_EQ(AwaitTrial(), seconds);
    EXPECT_FALSE(health.OnAttempt(0, Access::kWrite, now));
    health.Eject(0, Access::kWrite, kServedElsewhere, now);
  }
}

TEST_F(Outliers, ANodeThatFailsAgainSoonKeepsItsInterval) {
  health.Eject(0, Access::kWrite, kServedElsewhere, now);
  health.Readmit(0, Access::kWrite, now);
  EXPECT_FALSE(IsEjected(0));
  health.Eject(0, Access::kWrite, kServedElsewhere, now);
  EXPECT_EQ(AwaitTrial(), 2);
  health.Readmit(0, Access::kWrite, now);
  now += NodeHealth::kMemory;
  health.Eject(0, Access::kWrite, kServedElsewhere, now);
  EXPECT_EQ(AwaitTrial(), 1);
}

TEST_F(Outliers, AnEjectionWithoutTrialsEnds) {
  health.Eject(0, Access::kWrite, kServedElsewhere, now);
  now += NodeHealth::kMemory;
  EXPECT_TRUE(IsEjected(0));
  now += NodeHealth::kPauseFirst;
  EXPECT_FALSE(IsEjected(0));
}

TEST_F(Outliers, WithoutProofAThirdOfTheMembersIsEjectedAtMost) {
  for (const auto& [members, expected] : {std::pair(1U, 0), {2U, 1}, {3U, 1}, {300U, 100}}) {
    NodeHealth each;
    each.OnTopology(members, {});
    int ejected = 0;
    for (PeerId node = 0; node < members; ++node) {
      each.Eject(node, Access::kWrite, kFailedAlone, now);
      ejected += each.IsEjected(node, Access::kWrite, now) ? 1 : 0;
    }
    EXPECT_EQ(ejected, expected) << members;
  }
}

TEST_F(Outliers, ANewFailureTakesThePlaceOfAnOldOne) {
  health.OnTopology(3, {});
  health.Eject(0, Access::kWrite, kFailedAlone, now);
  now += 999ms;
  health.Eject(1, Access::kWrite, kFailedAlone, now);
  EXPECT_EQ(std::pair(IsEjected(0), IsEjected(1)), std::pair(true, false));
  now += 1ms;
  health.Eject(1, Access::kWrite, kFailedAlone, now);
  EXPECT_EQ(std::pair(IsEjected(0), IsEjected(1)), std::pair(false, true));
}

TEST_F(Outliers, ACallThatIsServedBlamesTheOtherNodesWithoutAnExcuse) {
  CallFaults faults;
  faults.Add(0, /*is_excused=*/false);
  faults.Add(1, /*is_excused=*/true);
  faults.Add(2, /*is_excused=*/false);
  faults.Served(2, Access::kWrite, now, health);
  EXPECT_EQ(std::tuple(IsEjected(0), IsEjected(1), IsEjected(2)), std::tuple(true, false, false));
}

TEST_F(Outliers, ANodeThatGotNoFairChanceDoesNotShareTheBlame) {
  health.OnTopology(3, {});
  CallFaults faults;
  faults.Add(0, /*is_excused=*/false);
  faults.Add(1, /*is_excused=*/true);
  faults.Failed(Access::kWrite, now, health);
  EXPECT_EQ(std::pair(IsEjected(0), IsEjected(1)), std::pair(true, false));
}

TEST_F(Outliers, ACallThatFailsBlamesANodeOnlyIfNoOtherFailedIt) {
  health.OnTopology(9, {});
  CallFaults faults;
  faults.Add(0, /*is_excused=*/false);
  CallFaults everywhere = faults;
  everywhere.Add(1, /*is_excused=*/false);
  everywhere.Failed(Access::kWrite, now, health);
  EXPECT_FALSE(IsEjected(0) || IsEjected(1));
  faults.Failed(Access::kWrite, now, health);
  EXPECT_TRUE(IsEjected(0));
}

TEST(NodeFaults, ErrorsAboutTheRequestAndOverloadAreNone) {
  const absl::Status no_quorum = WithAcknowledgements(absl::UnknownError(""), {1, 2});
  for (const absl::Status& status :
       {absl::AbortedError(""), absl::PermissionDeniedError(""), absl::InvalidArgumentError(""),
        absl::FailedPreconditionError(""), absl::ResourceExhaustedError(""),
        WithReason(absl::ResourceExhaustedError(""), Reason::kPartitionFull), absl::UnknownError(""),
        WithReason(no_quorum, Reason::kReplicaExhausted)}) {
    EXPECT_FALSE(IsNodeFault({.status = status})) << status;
  }
  for (const absl::Status& status : {absl::UnavailableError(""), no_quorum,
                                     WithReason(absl::ResourceExhaustedError(""), Reason::kDiskFull)}) {
    EXPECT_TRUE(IsNodeFault({.status = status})) << status;
  }
}

TEST(NodeFaults, SilenceIsOneButABrokenConnectionIsNot) {
  EXPECT_TRUE(IsNodeFault({.fate = Fate::kLost, .status = absl::DeadlineExceededError("")}));
  EXPECT_FALSE(IsNodeFault({.fate = Fate::kLost, .status = absl::UnavailableError("")}));
  EXPECT_FALSE(IsNodeFault({.fate = Fate::kNotSent, .status = absl::DeadlineExceededError("")}));
}

// The members A, B and C hold every key, and prefer each other in that order. The endpoint D is no member.
struct Choice : testing::Test {
  static constexpr PeerId kD = 0;
  static constexpr PeerId kA = 1;
  static constexpr PeerId kB = 2;
  static constexpr PeerId kC = 3;

  Choice() {
    v1::Keyspace& keyspace = *topology.add_keyspaces();
    keyspace.set_name("locks");
    keyspace.set_n(3);
    keyspace.set_conflict("linearizable");
    for (const uint64_t i : {kA, kB, kC}) {
      v1::Node& node = *topology.add_nodes();
      node.set_id(ToString(NodeId{i}));
      node.set_address(std::to_string(i));
      node.set_member(true);
      node.set_weight(1);
      node.add_tokens(i);
    }
    Follow();
    for (const PeerId id : {kA, kB, kC}) book[id].favour = uint64_t{4 - id} << 60;  // So does this client.
  }
  void Follow() { ASSERT_TRUE(routes.Follow(topology, "")); }
  // The nodes in the order in which a call would try them.
  std::string Order(CallTraits traits = {}, const std::string& keyspace = "locks") {
    const auto no_load = [](PeerId) { return Load(); };
    std::vector<PeerId> tried;
    std::string order;
    while (const auto peer = routes.ForCall(GetRequest{.keyspace = keyspace, .key = "cart"}, traits, tried,
                                            now, 0, no_load)) {
      tried.push_back(*peer);
      order += "DABC"[*peer];
    }
    return order;
  }
  using Changes = std::vector<std::pair<PeerId, std::string_view>>;

  TimePoint now = TimePoint() + 1h;
  v1::Topology topology;
  AddressBook book{"machine"};
  NodeHealth health;
  Routes routes{book, health, {"0"}, /*seed=*/1};
};

TEST_F(Choice, TheClustersOpinionOrdersTheNodesThatHaveNotFailedThisClient) {
  EXPECT_EQ(Order(), "ABCD");
  topology.mutable_nodes(0)->set_state(v1::Node::DOWN);
  topology.mutable_nodes(1)->set_state(v1::Node::SUSPECT);
  Follow();
  EXPECT_EQ(Order(), "CBAD");
  health.Eject(kC, Access::kRead, NodeHealth::Evidence::kServedElsewhere, now);
  EXPECT_EQ(Order(), "BACD");
  EXPECT_EQ(Order({.access = Access::kWrite}), "CBAD");
  EXPECT_EQ(health.TakeChanges(now), (Changes{{kA, "down"}, {kB, "down"}, {kC, "failing"}}));
}

TEST_F(Choice, ALinearizableCallGoesToThePreferredReplicaOnlyWhereThatCoordinatesIt) {
  book[kC].favour = UINT64_MAX;
  const auto first_choice = [&](size_t in_flight = 0) {
    return routes.ForCall(GetRequest{.keyspace = "locks", .key = "cart"}, {}, {}, now, in_flight,
                          [](PeerId) { return Load(); });
  };
  EXPECT_EQ(first_choice(256), kC);
  EXPECT_EQ(first_choice(257), kA);
  routes.NoteForwarded(PutRequest{.keyspace = "locks", .key = "cart"}, now);
  EXPECT_EQ(first_choice(), kA);
  now += ForwardedKeys::kMemory;
  EXPECT_EQ(first_choice(), kC);
  topology.mutable_nodes(1)->set_state(v1::Node::DOWN);
  Follow();
  EXPECT_EQ(first_choice(), kA);
}

TEST_F(Choice, ManyGetsGoToThePreferredMemberEvenIfItIsNoReplica) {
  v1::Keyspace& pair = *topology.add_keyspaces();
  pair.set_name("pair");
  pair.set_n(2);
  Follow();
  book[kC].favour = UINT64_MAX;
  const auto goes_to_c = [&](const Request& request, size_t in_flight) {
    return routes.ForCall(request, {}, {}, now, in_flight, [](PeerId) { return Load(); }) == kC;
  };
  const GetRequest get = {.keyspace = "pair", .key = "cart"};
  EXPECT_EQ(std::tuple(goes_to_c(get, 16), goes_to_c(get, 17), goes_to_c(get, 256), goes_to_c(get, 257)),
            std::tuple(false, true, true, false));
  EXPECT_FALSE(goes_to_c(PutRequest{.keyspace = "pair", .key = "cart"}, 64));
  const auto stuck_at_c = [](PeerId id) { return Load{.writes_wait = id == kC ? 31ms : 0ms}; };
  EXPECT_NE(routes.ForCall(get, {}, {}, now, 64, stuck_at_c), kC);
  health.OnHang(kC, 100ms, now);
  EXPECT_FALSE(goes_to_c(get, 64));
}

TEST_F(Choice, OnlyALinearizableCallGoesToANodeThatRefills) {
  topology.mutable_nodes(0)->mutable_facts()->set_filling(true);
  Follow();
  EXPECT_EQ(Order(), "ABCD");
  EXPECT_EQ(Order({}, "default").substr(2), "AD");
  EXPECT_EQ(health.TakeChanges(now), (Changes{{kA, "refilling"}}));
}

TEST_F(Choice, AnEjectedNodeComesBeforeAStalledOneAndThatBeforeAnUnreachableOne) {
  health.OnUnreachable(kD, 1, now);
  health.OnUnreachable(kA, 1, now);
  health.OnHang(kB, 100ms, now);
  health.Eject(kC, Access::kRead, NodeHealth::Evidence::kSlow, now);
  EXPECT_EQ(Order(), "CABD");
  health.OnSession(kB, true);
  EXPECT_EQ(Order(), "CBAD");
  EXPECT_EQ(health.TakeChanges(now),
            (Changes{{kD, "unreachable"}, {kA, "unreachable"}, {kB, "hung"}, {kC, "slow"}}));
  now += 1s;
  EXPECT_EQ(Order(), "ACBD");
  now += 1s;
  EXPECT_EQ(Order(), "ABCD");
  EXPECT_EQ(health.TakeChanges(now), (Changes{{kD, ""}, {kA, ""}, {kB, ""}}));
  EXPECT_EQ(health.TakeChanges(now), Changes{});
}

TEST_F(Choice, ANewSessionEndsOnlyThePauseForAFailedConnection) {
  health.OnUnreachable(kA, 9, now);
  health.Eject(kB, Access::kRead, NodeHealth::Evidence::kServedElsewhere, now);
  EXPECT_EQ(Order(), "CBDA");
  for (const PeerId node : {kA, kB}) health.OnSession(node, true);
  EXPECT_EQ(Order(), "ACBD");
}

TEST_F(Choice, OneCallThatMayBeATrialGoesToAnEjectedNodeWhenThatIsDue) {
  health.Eject(kA, Access::kRead, NodeHealth::Evidence::kServedElsewhere, now);
  EXPECT_EQ(Order({.may_be_trial = true}), "BCAD");
  now += NodeHealth::kPauseFirst;
  EXPECT_EQ(Order(), "BCAD");
  EXPECT_EQ(Order({.may_be_trial = true}), "ABCD");
  EXPECT_TRUE(health.OnAttempt(kA, Access::kRead, now));
  EXPECT_EQ(Order({.may_be_trial = true}), "BCAD");
}

TEST_F(Choice, ACallThatHasWaitedForOneConnectionPrefersAnyOpenSession) {
  for (const PeerId node : {kC, kD}) health.OnSession(node, true);
  health.OnHang(kC, 1s, now);
  EXPECT_EQ(Order(), "ABCD");
  EXPECT_EQ(Order({.needs_session = true}), "CDAB");
}

}  // namespace
}  // namespace gyre
