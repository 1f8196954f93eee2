// Keyspaces that 0.7 made sloppy become strict once, and those that an operator made sloppy never do.
#include "server/core/membership/agreement/strict_default.h"

#include <gtest/gtest.h>

#include "tests/server/core/membership/losing_cluster.h"

namespace gyre {
namespace {

struct SloppyCluster : Losing {
  SloppyCluster() {
    MakeSloppy();
    EXPECT_TRUE(
        Apply(0, LayoutChange::Create{{.name = "locks", .conflict = ConflictRule::kLinearizable}}).ok());
    Run(Seconds(2));
  }
  void MakeSloppy() { EXPECT_TRUE(Apply(0, LayoutChange::Set{.name = "default", .strict = false}).ok()); }
  // The stores are then as 0.7 has left them, but for those of the nodes `marked`.
  void StopAndUnmark(const std::set<int>& marked = {}) {
    for (int i = 0; i < size(); ++i) {
      Crash(i);
      if (!marked.contains(i)) node(i).disk.erase(StrictDefault::Key());
    }
  }
  void RestartAll() {
    for (int i = 0; i < size(); ++i) Restart(i);
    Run(Seconds(10));
  }
  bool IsStrict() { return (*this)[0].view()->Keyspace("default")->strict; }
  auto TimesLogged(int i) {
    return std::ranges::count_if(node(i).log,
                                 [](const std::string& line) { return line.contains(" is now strict"); });
  }
};

TEST(StrictDefault, AnUpgradedClusterBecomesStrictOnce) {
  SloppyCluster c;
  const uint64_t epoch = c[0].view()->layout.epoch;
  c.StopAndUnmark();
  c.RestartAll();
  EXPECT_TRUE(c.IsStrict());
  EXPECT_EQ(c[0].view()->layout.epoch, epoch + 1);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(c.TimesLogged(i), 1) << i;

  c.MakeSloppy();
  c.RestartAll();
  EXPECT_FALSE(c.IsStrict());
}

TEST(StrictDefault, AChoiceRightAfterTheChangeStays) {
  SloppyCluster c;
  c.StopAndUnmark();
  for (int i = 0; i < c.size(); ++i) c.Restart(i);
  ASSERT_TRUE(c.RunUntil(Seconds(10), [&] { return c.IsStrict(); }));
  c.MakeSloppy();
  c.Run(Seconds(20));
  EXPECT_FALSE(c.IsStrict());
}

TEST(StrictDefault, ItWaitsUntilEveryMemberHasReported) {
  SloppyCluster c;
  c.StopAndUnmark();
  for (const int i : {0, 1}) c.Restart(i);
  c.Run(Seconds(60));
  EXPECT_FALSE(c.IsStrict());
  c.Restart(2);
  c.Run(Seconds(10));
  EXPECT_TRUE(c.IsStrict());
}

TEST(StrictDefault, OneFounderOfAClusterOf08IsEnoughAndPassesItsMarkOn) {
  SloppyCluster c;
  c.StopAndUnmark(/*marked=*/{2});
  c.RestartAll();
  EXPECT_FALSE(c.IsStrict());
  c.StopAndUnmark(/*marked=*/{0, 1});
  c.RestartAll();
  EXPECT_FALSE(c.IsStrict());
  EXPECT_EQ(c.TimesLogged(0), 0);
}

}  // namespace
}  // namespace gyre
