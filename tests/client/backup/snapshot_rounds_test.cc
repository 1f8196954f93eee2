// Which snapshots a backup takes while members are down, slow, busy or restarted.
#include "client/backup/take/snapshot_rounds.h"

#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// The members 1 to 5 have the keyspace `carts`, with N = 3 and W = 2. Any two may be all that have a write.
struct RoundsWorld {
  RoundsWorld() {
    for (uint64_t i = 1; i <= 5; ++i) {
      cluster.nodes.push_back({.id = ToHex(i), .weight = 1, .member = true, .tokens = {UINT64_MAX / 5 * i}});
      cluster.nodes.back().state = "up";
    }
  }
  static std::set<std::string> Ids(std::string_view digits) {
    std::set<std::string> ids;
    for (const char digit : digits) ids.insert(ToHex(digit - '0'));
    return ids;
  }
  void Stop(std::string_view digits, const absl::Status& why = absl::UnavailableError("down")) {
    for (const std::string& id : Ids(digits)) failing[id] = why;
  }

  // Both return the nodes of each set of snapshots, in brackets if with a hold, and then any error code.
  std::string Take() { return Play(rounds.Take(now)); }
  std::string Renew(std::string_view digits) { return Play(rounds.Renew(now, Ids(digits))); }

  std::string Play(SnapshotRounds::Step step) {
    const absl::Time start = now;
    std::string trace;
    std::string open;
    while (now < start + absl::Hours(1)) {
      if (const auto* const ask = std::get_if<SnapshotRounds::AskStatus>(&step)) {
        now += ask->after;
        if (now >= back_at) failing.clear();
        open.clear();
        step = rounds.OnStatus(now, cluster);
      } else if (const auto* const connect = std::get_if<SnapshotRounds::Connect>(&step)) {
        std::map<std::string, absl::Status> failures = failing;
        std::erase_if(failures, [&](const auto& each) { return !connect->nodes.contains(each.first); });
        for (const std::string& id : connect->nodes) open.append(1 - failures.count(id), id.back());
        step = rounds.OnConnected(now, failures);
      } else if (const auto* const begin = std::get_if<SnapshotRounds::Begin>(&step)) {
        trace += begin->hold ? "[" + open + "]" : open;
        absl::StatusOr<bool> held = begin->hold && slow_holds-- <= 0;
        if (std::exchange(breaks_at_begin, false)) held = absl::UnavailableError("down");
        step = rounds.OnBegun(now, held, absl::ToUnixMillis(now));
      } else {
        const absl::Status& status = std::get<SnapshotRounds::Done>(step).status;
        took = now - start;
        message = MessageOf(status);
        return trace + (status.ok() ? "" : absl::StatusCodeToString(status.code()));
      }
    }
    return "endless";
  }

  ClusterInfo cluster = {.cluster_id = 7, .active_layouts = 1, .keyspaces = {{.id = 1, .name = "carts"}}};
  TakeOptions options = {.hold = false};
  SnapshotRounds rounds{options, 7};
  std::map<std::string, absl::Status> failing;
  absl::Time back_at = absl::InfiniteFuture();
  int slow_holds = 0;
  bool breaks_at_begin = false;
  absl::Time now;
  absl::Duration took;
  std::string message;
};

class BackupRounds : public testing::Test, public RoundsWorld {};

TEST_F(BackupRounds, AMemberThatReturnsInTimeIsReadEvenWithSkipDown) {
  options.skip_down = true;
  Stop("2");
  back_at = now + absl::Seconds(3);
  EXPECT_EQ(Take(), "12345");
  EXPECT_EQ(rounds.moment().last_ms, 3000U);
}

TEST_F(BackupRounds, AMemberThatStaysDownFailsTheBackup) {
  Stop("2");
  EXPECT_EQ(Take(), "UNAVAILABLE");
  EXPECT_EQ(took, absl::Seconds(5));
  EXPECT_THAT(message, HasSubstr("--without " + ToHex(2) + " or with --skip-down"));
}

TEST_F(BackupRounds, ASkippedMemberAndALossyOneAddUp) {
  options.skip_down = true;
  Stop("2");
  EXPECT_EQ(Take(), "1345");
  EXPECT_THAT(rounds.MayMissWrites({}), ElementsAre());
  EXPECT_THAT(rounds.MayMissWrites(Ids("3")), ElementsAre("carts"));
  EXPECT_FALSE(rounds.LeaveOut(Ids("3")));
}

TEST_F(BackupRounds, AWriteQuorumIsNeverSkipped) {
  options.skip_down = true;
  Stop("24");
  EXPECT_EQ(Take(), "UNAVAILABLE");
  EXPECT_THAT(message, HasSubstr("may miss acknowledged writes in carts"));
}

TEST_F(BackupRounds, OnlyAWholeRegionIsSkippedAlthoughThatMissesWrites) {
  const auto take = [](std::string_view stopped, bool skip_down) {
    RoundsWorld world;
    for (size_t i = 0; i < 5; ++i) world.cluster.nodes[i].region = i < 2 ? "east" : "west";
    world.cluster.keyspaces[0].copies = {{"east", 2}, {"west", 3}};
    world.cluster.keyspaces[0].local_quorums = true;
    world.options.skip_down = skip_down;
    world.Stop(stopped);
    const std::string trace = world.Take();
    return trace + " " + world.rounds.moment().absent_region + world.message;
  };
  EXPECT_EQ(take("345", true), "12 west");
  EXPECT_EQ(take("2345", true), "1 west");
  EXPECT_EQ(take("25", true), "134 ");
  EXPECT_THAT(take("45", true), testing::StartsWith("UNAVAILABLE node"));
  EXPECT_THAT(take("345", false), HasSubstr("no member of region west answers; --skip-down"));
}

TEST_F(BackupRounds, ARegionWithoutCopiesIsNeitherMissedNorWorthABackup) {
  const auto take = [](std::string_view stopped) {
    RoundsWorld world;
    for (size_t i = 1; i < 5; ++i) world.cluster.nodes[i].region = i < 3 ? "east" : "west";
    world.cluster.nodes[0].region = "north";
    world.cluster.keyspaces[0].copies = {{"east", 1}, {"west", 2}};
    world.cluster.keyspaces[0].local_quorums = true;
    world.options.skip_down = true;
    world.Stop(stopped);
    const std::string trace = world.Take();
    return trace + world.rounds.moment().absent_region;
  };
  EXPECT_EQ(take("145"), "23west");
  EXPECT_EQ(take("12"), "UNAVAILABLE");
  EXPECT_EQ(take("2345"), "UNAVAILABLE");
}

TEST_F(BackupRounds, NamedAndDeadMembersAreLeftOutWhateverThatMisses) {
  options.without = Ids("1");
  cluster.nodes[4].given_up = true;
  EXPECT_EQ(Take(), "234");
  EXPECT_THAT(rounds.MayMissWrites({}), ElementsAre("carts"));
}

TEST_F(BackupRounds, AClosedMemberFailsTheBackup) {
  cluster.nodes[0].closed = true;
  EXPECT_EQ(Take(), "FAILED_PRECONDITION");
}

TEST_F(BackupRounds, ARefusalIsNeitherRetriedNorSkipped) {
  options.skip_down = true;
  Stop("2", absl::PermissionDeniedError("no admin"));
  EXPECT_EQ(Take(), "PERMISSION_DENIED");
  EXPECT_EQ(took, absl::ZeroDuration());
}

TEST_F(BackupRounds, TheWaitForABusyMemberEnds) {
  EXPECT_EQ(Take(), "12345");
  Stop("2", absl::ResourceExhaustedError("busy"));
  EXPECT_EQ(Renew("2"), "RESOURCE_EXHAUSTED");
  EXPECT_EQ(took, absl::Minutes(1) + SnapshotRounds::kBetweenAttempts);
}

TEST_F(BackupRounds, AHoldIsTriedThreeTimes) {
  for (const int slow : {2, 3}) {
    RoundsWorld world;
    world.options.hold = true;
    world.slow_holds = slow;
    EXPECT_EQ(world.Take(), "[12345][12345][12345]");
    EXPECT_EQ(world.rounds.moment().held, slow == 2);
  }
}

TEST_F(BackupRounds, AStreamThatBreaksAtItsSnapshotRestartsTheAttempt) {
  options.hold = breaks_at_begin = true;
  EXPECT_EQ(Take(), "[12345][12345]");
}

TEST_F(BackupRounds, AllAreRenewedTwiceToKeepTheHold) {
  options.hold = true;
  EXPECT_EQ(Take(), "[12345]");
  EXPECT_EQ(Renew("2"), "[12345]");
  slow_holds = 1;
  EXPECT_EQ(Renew("2"), "[12345][12345]");
  EXPECT_EQ(Renew("2"), "2");
}

TEST_F(BackupRounds, ALaterSnapshotEndsThePointInTime) {
  options.hold = true;
  EXPECT_EQ(Take(), "[12345]");
  now += absl::Hours(1);
  EXPECT_EQ(Renew("2"), "2");
  EXPECT_FALSE(rounds.moment().held);
  EXPECT_EQ(rounds.moment().last_ms, 3'600'000U);
  EXPECT_EQ(rounds.moment().begun, absl::Time());
}

TEST_F(BackupRounds, AQuorumIsRenewedAloneOnlyIfNoRowCanHaveMoved) {
  EXPECT_EQ(Take(), "12345");
  EXPECT_EQ(Renew("45"), "45");
  ++cluster.layout_epoch;
  EXPECT_EQ(Renew("45"), "12345");
  cluster.nodes[0].filling = true;
  EXPECT_EQ(Renew("45"), "12345");
  RoundsWorld before[3];
  const ClusterInfo calm = before[0].cluster;
  before[0].cluster.nodes[3].hints_held = 1;
  before[1].cluster.nodes[0].state = "down";
  before[2].cluster.active_layouts = 2;
  for (RoundsWorld& world : before) {
    EXPECT_EQ(world.Take(), "12345");
    world.cluster = calm;
    EXPECT_EQ(world.Renew("45"), "12345");
  }
}

TEST_F(BackupRounds, RestartsInDifferentRoundsAddUp) {
  options.skip_down = true;
  cluster.nodes[3].hints_held = 1;
  EXPECT_EQ(Take(), "12345");
  EXPECT_EQ(Renew("4"), "4");
  ASSERT_FALSE(rounds.LeaveOut(Ids("5")));
  EXPECT_EQ(Renew("5"), "12345");
  EXPECT_TRUE(rounds.LeaveOut(Ids("5")));
  EXPECT_EQ(rounds.moment().left_out, Ids("5"));
}

TEST_F(BackupRounds, ALaterSnapshotDoesNotMakeUpForAMemberThatIsLeftOut) {
  options.skip_down = true;
  EXPECT_EQ(Take(), "12345");
  EXPECT_EQ(Renew("4"), "4");
  EXPECT_FALSE(rounds.LeaveOut(Ids("5")));
}

TEST_F(BackupRounds, ARenewedMemberAndALossyOneAddUpIfRowsCanHaveMoved) {
  for (const int hints : {0, 1}) {
    RoundsWorld world;
    world.cluster.nodes[3].hints_held = hints;
    EXPECT_EQ(world.Take(), "12345");
    EXPECT_EQ(world.Renew("4"), "4");
    EXPECT_THAT(world.rounds.MayMissWrites({}), ElementsAre());
    EXPECT_THAT(world.rounds.MayMissWrites(Ids("3")), testing::SizeIs(hints));
  }
}

TEST_F(BackupRounds, ARestartMayTakeFiveMinutes) {
  EXPECT_EQ(Take(), "12345");
  Stop("2");
  EXPECT_FALSE(rounds.LeaveOut(Ids("2")));
  EXPECT_EQ(Renew("2"), "UNAVAILABLE");
  EXPECT_EQ(took, absl::Minutes(5));
}

TEST_F(BackupRounds, TheEleventhRenewalFails) {
  EXPECT_EQ(Take(), "12345");
  for (int i = 0; i < 10; ++i) ASSERT_EQ(Renew("2"), "2");
  EXPECT_EQ(Renew("2"), "UNAVAILABLE");
}

TEST_F(BackupRounds, ATakeOverFailsTheBackup) {
  EXPECT_EQ(Take(), "12345");
  cluster.cluster_id = 8;
  EXPECT_EQ(Renew("2"), "FAILED_PRECONDITION");
}

}  // namespace
}  // namespace gyre::backup
