// Which node counts as slow, and which writes a disk can store.
#include "server/core/message/conditions.h"

#include <gtest/gtest.h>

#include "tests/server/core/turns.h"

namespace gyre {
namespace {

struct ConditionsTest : testing::Test, TurnOfA {
  bool IsASlow(int64_t a_ms, int64_t b_ms, int64_t c_ms) {
    conditions.Set(kA, {.round_trip = Millis(a_ms)});
    conditions.Set(kB, {.round_trip = Millis(b_ms)});
    conditions.Set(kC, {.round_trip = Millis(c_ms)});
    return conditions.IsSlowAmong(layouts, kA, {{kA, kB, kC}});
  }
};

TEST_F(ConditionsTest, ANodeIsSlowOnlyBesideAMuchFasterReplica) {
  EXPECT_TRUE(IsASlow(50, 1, 1));
  EXPECT_FALSE(IsASlow(49, 1, 1));
  EXPECT_TRUE(IsASlow(200, 200, 25));
  EXPECT_FALSE(IsASlow(200, 200, 26));
  EXPECT_FALSE(IsASlow(200, 0, 0)) << "nodes of 0.6 announce no round trip";
}

TEST_F(ConditionsTest, AFullDiskStillStoresDeletes) {
  conditions.Set(kB, {Conditions::Disk::kRefusesPuts});
  EXPECT_FALSE(conditions.CanStore(kB, /*is_delete=*/false));
  EXPECT_TRUE(conditions.CanStore(kB, /*is_delete=*/true));
  EXPECT_TRUE(conditions.AnyRefusesPuts());
  conditions.Set(kB, {Conditions::Disk::kStalled});
  EXPECT_FALSE(conditions.CanStore(kB, /*is_delete=*/true));
  EXPECT_FALSE(conditions.AnyRefusesPuts());
  conditions.Forget(kB);
  EXPECT_FALSE(conditions.any_impaired());
}

}  // namespace
}  // namespace gyre
