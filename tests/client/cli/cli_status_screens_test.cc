// cluster status: the whole screen in each common situation. status_test.py has real nodes and a real
// terminal.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cli/cluster/status_output.h"
#include "client/sdk/admin/wire_status.h"
#include "tests/client/console/made_up_cluster.h"

namespace gyre::cli {
namespace {

class StatusScreen : public testing::Test {
 protected:
  // It begins with a line end, as the raw strings below do.
  std::string Shown(bool terminal = true, bool wide = false) const {
    Session session;
    session.terminal = terminal;
    session.wide = wide;
    session.colour = false;
    testing::internal::CaptureStdout();
    PrintStatus(session, WireStatus{cluster.status}.Info(), cluster.Judge(), MadeUpCluster::kNowMs);
    return "\n" + testing::internal::GetCapturedStdout();
  }

  void ExpectNoProblem() const {
    EXPECT_EQ(Shown(), R"(
Healthy: 3 of 3 nodes are up. Tolerates one node failure.

NODE  ID        ADDRESS    STATE  SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up     33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  up     33.3%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  up     33.3%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
    const std::string piped = Shown(/*terminal=*/false);
    EXPECT_THAT(
        piped,
        testing::EndsWith(
            "-\nlast complete backup: none\nHealthy: 3 of 3 nodes are up. Tolerates one node failure.\n"));
    EXPECT_THAT(piped, testing::Not(testing::HasSubstr("up,")));
  }

  MadeUpCluster cluster{3};
};

TEST_F(StatusScreen, New) {
  cluster.status.clear_stable_cut();
  for (const int number : {1, 2, 3}) {
    cluster.node(number).set_state_ms(500);
    cluster.facts(number).set_dropping(true);
    cluster.HoldCutBack(number, "it has not been heard of yet");
  }
  ExpectNoProblem();
}

TEST_F(StatusScreen, Idle) {
  cluster.HoldCutBack(2, "it has operations under way");
  cluster.Lasts(1, "cut_blocked", 86'400'000);
  ExpectNoProblem();
}

TEST_F(StatusScreen, UnderLoad) {
  cluster.facts(1).set_unequal_ranges(7);
  cluster.Lasts(1, "unequal", 600'000);
  (*cluster.facts(1).mutable_hints_for())[MadeUpCluster::RawId(2)] = 40;
  cluster.Lasts(1, "hints_held", 1000);
  cluster.status.mutable_stable_cut()->set_lag_ms(40'000);
  ExpectNoProblem();
}

TEST_F(StatusScreen, OneNodeDown) {
  cluster.Kill(3);
  cluster.Advise("give-up", 3, "gyre cluster give-up");
  EXPECT_EQ(Shown(), R"(
Degraded: 2 of 3 nodes are up. Every key has a quorum, but some have no replica to spare.

Problem: db-3 is down (began 12s ago).
  db-1 cannot reach it. Writes acknowledged at their keyspace's current W are safe. 100.0% of the
  keys have 2 of 3 copies.
  Restart it, and it catches up automatically:
      ssh db-3 sudo systemctl restart gyred
  If it is permanently lost, declare it dead. The status then shows how to replace it:
      gyre cluster give-up db-3

NODE  ID        ADDRESS    STATE  SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up     33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  up     33.3%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  down   33.3%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
}

TEST_F(StatusScreen, TwoNodesDown) {
  cluster.Kill(2);
  cluster.Kill(3);
  cluster.status.set_layout_blocked("only 1 of 3 voters can be reached, and 2 are needed");
  cluster.Advise("take-over", 1, "gyre cluster take-over --keep");
  EXPECT_EQ(Shown(), R"(
Unavailable: 1 of 3 nodes is up. Reads and writes lack a quorum for 100.0% of the keys in keyspace
"default".

Problem: 2 nodes are down: db-2, db-3 (began 12s ago).
  db-1 cannot reach them. Recent writes to 100.0% of the keys in keyspace "default" may exist only
  on the down nodes, so keep their disks. 100.0% of the keys have 1 of 3 copies.
  Restart them, and they catch up automatically:
      ssh db-2 sudo systemctl restart gyred
      ssh db-3 sudo systemctl restart gyred
  If they are permanently lost, and not just unreachable, let the remaining nodes take over:
      gyre cluster take-over --keep db-1

Problem: Members and keyspaces cannot be changed.
  Only 1 of 3 voters can be reached, and 2 are needed.
  Bring all members up. Their votes are then restored automatically.

NODE  ID        ADDRESS    STATE  SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up     33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  down   33.3%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  down   33.3%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
}

TEST_F(StatusScreen, Hints) {
  (*cluster.facts(1).mutable_hints_for())[MadeUpCluster::RawId(3)] = 1100;
  cluster.Lasts(1, "hints_held", 60'000);
  EXPECT_EQ(Shown(), R"(
Recovering: 3 of 3 nodes are up. Every key has a quorum.

Under way: db-3 is catching up on missed writes.
  Other nodes have 1,100 hints left to deliver. Until then, reads with R = 1 can return older
  values. Other reads, and deletes, can miss a write that a fallback has acknowledged, mainly if the
  replicas that have it do not answer.
  Wait for that before you restart another node:
      gyre cluster status --wait

NODE  ID        ADDRESS    STATE  SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up     33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  up     33.3%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  up     33.3%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
}

TEST_F(StatusScreen, Refill) {
  cluster.facts(2).set_filling(true);
  cluster.facts(2).set_layout_vote_lost(true);
  cluster.facts(2).set_keys(90);
  cluster.Lasts(2, "filling", 200'000);
  EXPECT_EQ(Shown(), R"(
Recovering: 3 of 3 nodes are up. Every key has a quorum, but some have no replica to spare.

Under way: db-2 is refilling its store (began 3m20s ago).
  A store that was lost or rebuilt serves no reads in a range until it has fetched that range.
  Writes acknowledged at their keyspace's current W are safe. 100.0% of the keys have 2 of 3 copies.
  Keep all other nodes up until that ends. To see the time left:
      gyre cluster moves

NODE  ID        ADDRESS    STATE      SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up         33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  refilling  33.3%     90  48 KiB  0.9.0
db-3  a0000003  db-3:7400  up         33.3%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
}

TEST_F(StatusScreen, Rebalance) {
  cluster = MadeUpCluster(4);
  cluster.Rebalance();
  EXPECT_EQ(Shown(), R"(
Recovering: 4 of 4 nodes are up. Every key has a quorum.

Under way: A rebalance is 25.0% done, with about 5m left.
  Nodes are fetching the ranges that the new layout gives them. The old copies stay until the new
  ones are complete.
  No action is needed. To monitor it, or to pause it if it slows clients down:
      gyre cluster moves
      gyre cluster moves pause

NODE  ID        ADDRESS    STATE  SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up     25.0%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  up     25.0%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  up     25.0%  1,200  48 KiB  0.9.0
db-4  a0000004  db-4:7400  up     25.0%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
}

TEST_F(StatusScreen, FullDisk) {
  cluster.facts(2).set_refuses_writes("the disk is full");
  for (const char* condition : {"writes_refused", "disk_low", "commit_failures"})
    cluster.Lasts(2, condition, 45'000);
  EXPECT_EQ(Shown(), R"(
Degraded: 3 of 3 nodes are up. Every key has a quorum, but some have no replica to spare.

Problem: db-2 refuses writes (began 45s ago).
  db-2 reports: the disk is full. Stored data is safe. The other replicas accept the writes, and
  keep hints.
  Free some space, or repair the file system. Writes then resume automatically:
      ssh db-2 df -h
      ssh db-2 sudo journalctl -u gyred -n 50

NODE  ID        ADDRESS    STATE      SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up         33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  read-only  33.3%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  up         33.3%  1,200  48 KiB  0.9.0

Last complete backup: none
)");
}

TEST_F(StatusScreen, Damage) {
  cluster.status.set_last_backup_ms(MadeUpCluster::kNowMs - 7'200'000);
  cluster.facts(2).set_damaged(true);
  cluster.facts(2).set_damage_met(1);
  cluster.facts(2).set_damage("000012.sst has a bad checksum");
  cluster.facts(2).set_rebuild_obstacle("it was rebuilt less than an hour ago");
  EXPECT_EQ(Shown(), R"(
Degraded: 3 of 3 nodes are up. Every key has a quorum, but some have no replica to spare.

Problem: db-2 has a damaged store.
  db-2 reports: 000012.sst has a bad checksum. The store is not rebuilt yet, because it was rebuilt
  less than an hour ago. Reads of the damaged rows depend on the other replicas.
  Check the log to see whether you need to act. Replace the disk if damage recurs:
      ssh db-2 sudo journalctl -u gyred -n 50

NODE  ID        ADDRESS    STATE    SHARE   KEYS    DISK  VERSION
db-1  a0000001  db-1:7400  up       33.3%  1,200  48 KiB  0.9.0
db-2  a0000002  db-2:7400  damaged  33.3%  1,200  48 KiB  0.9.0
db-3  a0000003  db-3:7400  up       33.3%  1,200  48 KiB  0.9.0

Last complete backup: 2h ago
)");
}

TEST_F(StatusScreen, AWideScreenHasTheWordsOfANarrowOne) {
  cluster.facts(2).set_filling(true);
  cluster.facts(2).set_refuses_writes("the disk is full");
  cluster.facts(2).set_stop_claimed_by("ann");
  EXPECT_THAT(Shown(/*terminal=*/true, /*wide=*/true),
              testing::HasSubstr(" up, refilling, read-only, may stop, reserved by ann "));
  EXPECT_THAT(Shown(/*terminal=*/false),
              testing::HasSubstr(" up, filling, refuses writes, stop claimed by ann "));
}

TEST_F(StatusScreen, ThreeHundredNodesFitAScreenUnlessWide) {
  cluster = MadeUpCluster(300);
  for (int number = 200; number <= 300; number += 10) cluster.Kill(number);
  const std::string shown = Shown();
  EXPECT_THAT(shown,
              testing::HasSubstr("11 nodes are down: db-200, db-210, db-220, db-230, db-240 and 6 more"));
  EXPECT_THAT(shown, testing::HasSubstr("VERSION\ndb-200 "));
  EXPECT_THAT(shown, testing::HasSubstr("\n... and 276 more. --wide shows all.\n"));
  EXPECT_LT(std::ranges::count(shown, '\n'), 50);
  EXPECT_THAT(Shown(/*terminal=*/true, /*wide=*/true),
              testing::HasSubstr("\ndb-299  " + MadeUpCluster::Id(299)));
}

}  // namespace
}  // namespace gyre::cli
