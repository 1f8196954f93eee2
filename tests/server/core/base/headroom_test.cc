// The rate of bulk work follows what clients notice.
#include "server/core/base/headroom.h"

#include <gtest/gtest.h>
#include <random>

namespace gyre {
namespace {

struct HeadroomTest : testing::Test {
  Headroom headroom;
  Instant now;

  // One window with 1,000 calls, of which `slow` take 20 ms and the others `usual`.
  void Live(bool bulk, int slow, Duration usual = Millis(2)) {
    for (int call = 0; call < 1000; ++call) headroom.CallEnded(call < slow ? Millis(20) : usual);
    if (bulk) headroom.Spent(headroom.rate() / 4);
    now = now + Headroom::kWindow;
    headroom.Tick(now, /*calls_wait=*/true);
  }
  void SpeedUp() {
    for (int window = 0; window < 8; ++window) Live(/*bulk=*/false, 0);
    for (int window = 0; window < 20; ++window) Live(/*bulk=*/true, 0);
  }
};

TEST_F(HeadroomTest, WithoutClientsThereIsNoLimit) {
  EXPECT_EQ(headroom.rate(), Headroom::kRateMax);
  Live(/*bulk=*/false, 0);
  EXPECT_EQ(headroom.rate(), Headroom::kRateMin) << "beside clients, bulk work begins slowly";
  for (int window = 0; window < 6; ++window)
    headroom.Tick(now = now + Headroom::kWindow, /*calls_wait=*/false);
  EXPECT_EQ(headroom.rate(), Headroom::kRateMax);
}

TEST_F(HeadroomTest, ItRisesWhileClientsNoticeNothingAndHalvesWhenTheyDo) {
  SpeedUp();
  const uint64_t fast = headroom.rate();
  EXPECT_GT(fast, 10 * Headroom::kRateMin);
  Live(/*bulk=*/true, /*slow=*/10, Millis(3));
  const uint64_t faster = headroom.rate();
  EXPECT_EQ(faster, fast + fast / 8);
  Live(/*bulk=*/true, /*slow=*/11);
  EXPECT_EQ(headroom.rate(), faster / 4 * 4 / 2);
}

TEST_F(HeadroomTest, CallsThatDoNotEndAreNotTakenForNoCalls) {
  SpeedUp();
  headroom.Tick(now + Headroom::kWindow, /*calls_wait=*/true);
  EXPECT_EQ(headroom.rate(), Headroom::kRateMin);
}

TEST_F(HeadroomTest, ANodeThatCoordinatesNothingGoesByItsPartsInCalls) {
  const auto serve = [&](bool bulk, Duration took) {
    headroom.PartEnded(took);
    if (bulk) headroom.Spent(headroom.rate() / 4);
    headroom.Tick(now = now + Headroom::kWindow, /*calls_wait=*/false);
  };
  serve(/*bulk=*/false, Millis(1));
  EXPECT_EQ(headroom.rate(), Headroom::kRateMin);
  for (int window = 0; window < 20; ++window) serve(/*bulk=*/true, Millis(1));
  const uint64_t fast = headroom.rate();
  EXPECT_GT(fast, 10 * Headroom::kRateMin);
  serve(/*bulk=*/true, Millis(3));
  EXPECT_EQ(headroom.rate(), fast / 4 * 4 / 2);
}

TEST_F(HeadroomTest, SlowPartsDoNotCountWhileItsOwnCallsAreQuick) {
  SpeedUp();
  const uint64_t fast = headroom.rate();
  headroom.PartEnded(Seconds(1));
  Live(/*bulk=*/true, 0);
  EXPECT_EQ(headroom.rate(), fast + fast / 8);
}

TEST_F(HeadroomTest, DelayFromOtherNodesBulkWorkGetsNoMarginOnTop) {
  for (int window = 0; window < 8; ++window) Live(/*bulk=*/false, 0, Millis(2));
  headroom.SetRebalancing(true);
  for (int window = 0; window < 100; ++window) Live(/*bulk=*/false, 0, Millis(4));
  for (int window = 0; window < 20; ++window) Live(/*bulk=*/true, 0, Millis(4));
  const uint64_t fast = headroom.rate();
  EXPECT_GT(fast, 10 * Headroom::kRateMin) << "its own work adds no delay";
  Live(/*bulk=*/true, 0, Millis(5));
  EXPECT_EQ(headroom.rate(), fast / 4 * 4 / 2);
}

TEST_F(HeadroomTest, ChanceAloneDoesNotHoldARebalanceAtTheLowestRate) {
  for (int window = 0; window < 8; ++window) Live(/*bulk=*/false, 0, Millis(1));
  headroom.SetRebalancing(true);
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): a test is repeatable
  // The load has grown: calls take up to 8.25 ms, whatever the rate. 0.7 % lie above the bucket of their p99.
  for (int window = 0; window < 200; ++window) {
    for (int call = 0; call < 250; ++call)
      headroom.CallEnded(Duration(static_cast<int64_t>(random() % 8250)));
    if (window >= 100) headroom.Spent(headroom.rate() / 4);
    headroom.Tick(now = now + Headroom::kWindow, /*calls_wait=*/true);
  }
  EXPECT_EQ(headroom.rate(), Headroom::kRateMax);
}

TEST_F(HeadroomTest, CallsThatStaySlowAtTheLowestRateBecomeTheNewNormal) {
  SpeedUp();
  for (int window = 0; window < 4; ++window) Live(/*bulk=*/true, /*slow=*/1000);
  EXPECT_EQ(headroom.rate(), Headroom::kRateMin);
  for (int window = 0; window < 20; ++window) Live(/*bulk=*/true, /*slow=*/1000);
  EXPECT_GT(headroom.rate(), 8 * Headroom::kRateMin);
}

}  // namespace
}  // namespace gyre
