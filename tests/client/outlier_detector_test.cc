// Which nodes a client ejects, and when it tries them again, on a fake clock.
#include <gtest/gtest.h>

#include "client/transport/failover/call_faults.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

struct Outliers : testing::Test {
  using enum OutlierDetector::Evidence;

  bool IsEjected(PeerId node) { return detector.IsEjected(node, Access::kWrite, now); }
  // Returns the seconds until the next trial of node 0, which it begins.
  int AwaitTrial() {
    int seconds = 0;
    for (; seconds < 100 && !detector.BeginTrial(0, Access::kWrite, now); now += 1s) ++seconds;
    return seconds;
  }

  OutlierDetector detector;
  TimePoint now;
};

TEST_F(Outliers, ReadsAndWritesAreJudgedSeparately) {
  detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  EXPECT_TRUE(IsEjected(0));
  EXPECT_FALSE(detector.IsEjected(0, Access::kRead, now));
}

TEST_F(Outliers, TrialsBecomeRarerUpToALimit) {
  detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  for (const int seconds : {1, 2, 4, 8, 8}) {
    EXPECT_EQ(AwaitTrial(), seconds);
    EXPECT_TRUE(detector.TakeTrial(0, Access::kWrite));
    EXPECT_FALSE(detector.TakeTrial(0, Access::kWrite));
    detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  }
}

TEST_F(Outliers, ANodeThatFailsAgainSoonKeepsItsInterval) {
  detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  detector.Readmit(0, Access::kWrite, now);
  EXPECT_FALSE(detector.any_ejected());
  detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  EXPECT_EQ(AwaitTrial(), 2);
  detector.Readmit(0, Access::kWrite, now);
  now += OutlierDetector::kMemory;
  detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  EXPECT_EQ(AwaitTrial(), 1);
}

TEST_F(Outliers, AnEjectionWithoutTrialsEnds) {
  detector.Eject(0, Access::kWrite, kServedElsewhere, now);
  now += OutlierDetector::kMemory;
  EXPECT_TRUE(IsEjected(0));
  now += OutlierDetector::kIntervalFirst;
  EXPECT_FALSE(IsEjected(0));
  EXPECT_FALSE(detector.any_ejected());
}

TEST_F(Outliers, WithoutProofAThirdOfTheMembersIsEjectedAtMost) {
  for (const auto& [members, expected] : {std::pair(1U, 0), {2U, 1}, {3U, 1}, {300U, 100}}) {
    OutlierDetector each;
    each.SetMembers(members);
    int ejected = 0;
    for (PeerId node = 0; node < members; ++node) {
      each.Eject(node, Access::kWrite, kFailedAlone, now);
      ejected += each.IsEjected(node, Access::kWrite, now) ? 1 : 0;
    }
    EXPECT_EQ(ejected, expected) << members;
  }
}

TEST_F(Outliers, ANewFailureTakesThePlaceOfAnOldOne) {
  detector.SetMembers(3);
  detector.Eject(0, Access::kWrite, kFailedAlone, now);
  now += 999ms;
  detector.Eject(1, Access::kWrite, kFailedAlone, now);
  EXPECT_EQ(std::pair(IsEjected(0), IsEjected(1)), std::pair(true, false));
  now += 1ms;
  detector.Eject(1, Access::kWrite, kFailedAlone, now);
  EXPECT_EQ(std::pair(IsEjected(0), IsEjected(1)), std::pair(false, true));
}

TEST_F(Outliers, ACallThatIsServedBlamesTheOtherNodesWithoutAnExcuse) {
  CallFaults faults;
  faults.Add(0, /*is_excused=*/false);
  faults.Add(1, /*is_excused=*/true);
  faults.Add(2, /*is_excused=*/false);
  faults.Served(2, Access::kWrite, now, detector);
  EXPECT_EQ(std::tuple(IsEjected(0), IsEjected(1), IsEjected(2)), std::tuple(true, false, false));
}

TEST_F(Outliers, ANodeThatGotNoFairChanceDoesNotShareTheBlame) {
  detector.SetMembers(3);
  CallFaults faults;
  faults.Add(0, /*is_excused=*/false);
  faults.Add(1, /*is_excused=*/true);
  faults.Failed(Access::kWrite, now, detector);
  EXPECT_EQ(std::pair(IsEjected(0), IsEjected(1)), std::pair(true, false));
}

TEST_F(Outliers, ACallThatFailsBlamesANodeOnlyIfNoOtherFailedIt) {
  detector.SetMembers(9);
  CallFaults faults;
  faults.Add(0, /*is_excused=*/false);
  CallFaults everywhere = faults;
  everywhere.Add(1, /*is_excused=*/false);
  everywhere.Failed(Access::kWrite, now, detector);
  EXPECT_FALSE(detector.any_ejected());
  faults.Failed(Access::kWrite, now, detector);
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

TEST(Trials, AreGetsAndPutsThatMayBeRepeated) {
  const WriteConditions siblings = {.keyspace = KeyspaceKind::kSiblings, .cluster_ms = 1};
  EXPECT_TRUE(SuitsTrial(GetRequest{}, {}));
  EXPECT_TRUE(SuitsTrial(PutRequest{}, siblings));
  EXPECT_FALSE(SuitsTrial(PutRequest{}, {.keyspace = KeyspaceKind::kLastWriteWins}));
  EXPECT_FALSE(SuitsTrial(ScanRequest{}, {}));
  EXPECT_FALSE(SuitsTrial(DeleteRequest{.context = "seen"}, siblings));
}

}  // namespace
}  // namespace gyre
