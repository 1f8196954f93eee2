// What a backup misses without some members, and which members it reads at once.
#include "client/backup/take/coverage.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;

// The nodes 1 to `count` follow each other on the ring.
ClusterInfo RingOfNodes(uint64_t count) {
  ClusterInfo cluster = {.active_layouts = 1,
                         .keyspaces = {{.id = 1, .name = "sloppy", .strict = false},
                                       {.id = 2, .name = "locks", .conflict = "linearizable"},
                                       {.id = 3, .name = "all", .w = Replicas::All()}}};
  for (uint64_t i = 1; i <= count; ++i)
    cluster.nodes.push_back(
        {.id = ToHex(i), .weight = 1, .member = true, .tokens = {UINT64_MAX / count * i}});
  return cluster;
}

TEST(BackupCoverage, AWriteIsMissedIfTheUnreadNodesCanBeItsQuorum) {
  const Coverage coverage(RingOfNodes(40));
  EXPECT_THAT(coverage.MayMissWrites({ToHex(1)}), ElementsAre());
  EXPECT_THAT(coverage.MayMissWrites({ToHex(1), ToHex(3)}), ElementsAre("sloppy", "locks"));
  EXPECT_THAT(coverage.MayMissWrites({ToHex(1), ToHex(16)}), ElementsAre("sloppy"));
  EXPECT_THAT(coverage.MayMissWrites({ToHex(1), ToHex(17)}), ElementsAre());
}

TEST(BackupCoverage, LostCopiesAndRebalancesCountToo) {
  for (bool NodeStatus::* const lost : {&NodeStatus::filling, &NodeStatus::given_up}) {
    ClusterInfo cluster = RingOfNodes(40);
    cluster.nodes[1].*lost = true;
    EXPECT_THAT(Coverage(cluster).MayMissWrites({ToHex(1)}), ElementsAre("sloppy", "locks"));
    EXPECT_THAT(Coverage(cluster).MayMissWrites({ToHex(20)}), ElementsAre());
    cluster.active_layouts = 2;
    EXPECT_THAT(Coverage(cluster).MayMissWrites({ToHex(20)}), ElementsAre("sloppy", "locks"));
  }
}

TEST(BackupCoverage, ANodeThatHasLeftCountsUntilItHasHandedOver) {
  ClusterInfo cluster = RingOfNodes(3);
  cluster.leavers.emplace_back();
  EXPECT_THAT(Coverage(cluster).MayMissWrites({ToHex(1)}), ElementsAre("sloppy", "locks"));
  cluster.leavers[0].handed_over = true;
  EXPECT_THAT(Coverage(cluster).MayMissWrites({ToHex(1)}), ElementsAre());
}

TEST(BackupCoverage, ANodeWaitsWhileMostOfItsRowsAreReadElsewhere) {
  const Coverage coverage(RingOfNodes(12));
  const Coverage::Sample first = coverage.SampleOf(ToHex(1));
  EXPECT_FALSE(MayBeginReading(coverage.SampleOf(ToHex(2)), first, {}));
  EXPECT_TRUE(MayBeginReading(coverage.SampleOf(ToHex(2)), first, first));
  EXPECT_TRUE(MayBeginReading(coverage.SampleOf(ToHex(3)), first, {}));
}

}  // namespace
}  // namespace gyre::backup
