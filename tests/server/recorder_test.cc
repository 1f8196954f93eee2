// A node remembers rates, latencies and since when its conditions hold.
#include "server/observe/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace gyre {
namespace {

class RecorderTest : public testing::Test {
 protected:
  using Lasting = std::map<std::string, uint64_t>;

  v1::NodeStatsReply LookAt(int64_t second) {
    const Now now = {Instant(Seconds(second)), static_cast<uint64_t>(second) * 1000};
    recorder_.Look(metrics_, now);
    v1::NodeStatsRequest request;
    request.set_history_after_ms(0);
    v1::NodeStatsReply reply;
    recorder_.Tell(request, now, reply);
    return reply;
  }
  void SetUp() override { suspended_.Set(1); }
  Lasting LastingAt(int64_t second) {
    const v1::NodeStatsReply reply = LookAt(second);
    return {reply.lasting_ms().begin(), reply.lasting_ms().end()};
  }

  Metrics metrics_;
  Gauge& suspended_ = metrics_.AddGauge("gyre_stable_cut_is_suspended", "");
  Recorder recorder_;
};

TEST_F(RecorderTest, KnowsHowLongTheClusterHasBeenUndisturbed) {
  EXPECT_EQ(LastingAt(1), Lasting());
  suspended_.Set(0);
  LookAt(2);
  EXPECT_EQ(LastingAt(5), (Lasting{{"undisturbed", 3000}}));
}

TEST_F(RecorderTest, MakesRatesOfCountersAndBuckets) {
  Counter& failed =
      metrics_.AddCounter("gyre_requests_total", "", {{"operation", "put"}, {"code", "UNKNOWN"}});
  Histogram& seconds =
      metrics_.AddHistogram("gyre_successful_request_seconds", "", LatencyBuckets(), {{"operation", "put"}});
  Histogram& with_failed =
      metrics_.AddHistogram("gyre_request_seconds", "", LatencyBuckets(), {{"operation", "put"}});
  LookAt(10);
  failed.Add(50);
  for (int i = 0; i < 70; ++i) with_failed.Observe(0.003);
  for (int i = 0; i < 20; ++i) seconds.Observe(0.003);
  EXPECT_EQ(LookAt(19).history().at_ms_size(), 0);
  EXPECT_EQ(LastingAt(20), (Lasting{{"calls_fail", 10'000}}));
  const v1::NodeStatsReply reply = LookAt(30);
  std::map<std::string, std::vector<float>> series;
  for (const auto& each : reply.history().series())
    series[each.name()] = {each.values().begin(), each.values().end()};
  EXPECT_THAT(series["calls/put"], testing::ElementsAre(5, 0));
  EXPECT_THAT(series["errors/UNKNOWN"], testing::ElementsAre(5, 0));
  EXPECT_THAT(series["write_seconds/0.002:0.005"], testing::ElementsAre(2, 0));
  EXPECT_FALSE(reply.lasting_ms().contains("calls_fail"));
}

// That metric reads a file for each thread.
TEST_F(RecorderTest, ReadsTheThreadTimesOnlyOncePerPoint) {
  int reads = 0;
  metrics_.AddFamily(Metrics::Kind::kCounter, "gyre_thread_busy_seconds_total", "", [&] {
    ++reads;
    return Metrics::Samples();
  });
  for (int second = 10; second <= 30; ++second) LookAt(second);
  EXPECT_EQ(reads, 3);
}

TEST_F(RecorderTest, AnUnmetConditionIsNoError) {
  Counter& refused =
      metrics_.AddCounter("gyre_requests_total", "", {{"operation", "add"}, {"code", "ABORTED"}});
  LookAt(10);
  refused.Add(500);
  EXPECT_EQ(LastingAt(20), Lasting());
}

TEST_F(RecorderTest, KnowsSinceWhen) {
  Gauge& refused = metrics_.AddGauge("gyre_writes_refused", "");
  refused.Set(1);
  LookAt(1);
  metrics_.AddCounter("gyre_commit_failures_total", "").Add();
  EXPECT_EQ(LastingAt(3), (Lasting{{"writes_refused", 2000}, {"commit_failures", 0}}));
  refused.Set(0);
  EXPECT_EQ(LastingAt(302), (Lasting{{"commit_failures", 299'000}}));
  EXPECT_EQ(LastingAt(303), Lasting());
}

}  // namespace
}  // namespace gyre
