// What took long is in the log, within its budget, and counted.
#include "server/observe/slow_log.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <memory>
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>
#include <sstream>
#include <string>

#include "server/observe/call_meter.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr NodeId kA{1};
constexpr NodeId kB{2};

// What the process logs while it lives, each line ending in '\n'.
class Captured {
 public:
  Captured() : before_(spdlog::default_logger()) {
    auto logger =
        std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::ostream_sink_mt>(text_));
    logger->set_pattern("%v");
    spdlog::set_default_logger(std::move(logger));
  }
  ~Captured() { spdlog::set_default_logger(before_); }
  std::string text() const { return text_.str(); }
  size_t lines() const {
    const std::string all = text();
    return static_cast<size_t>(std::count(all.begin(), all.end(), '\n'));
  }

 private:
  std::ostringstream text_;
  std::shared_ptr<spdlog::logger> before_;
};

SlowCall APut() {
  return {.operation = Operation::kPut, .request = RequestId{kA, 7}, .key = "k", .took = Millis(1234)};
}

TEST(SlowLog, SaysWhatTookHowLong) {
  Captured log;
  Metrics metrics;
  {
    SlowLog slow(metrics);
    slow.Took({APut(), SlowRow{.request = {kB, 9},
                               .work = SlowRow::Work::kFetch,
                               .row_key = MakeRowKey(1, 5, "k"),
                               .took = Millis(800)}});
  }
  EXPECT_EQ(log.text(), "a put took 1234 ms\na replica's part in a call took 800 ms\n");
  EXPECT_EQ(metrics.Values().at("gyre_slow_requests_total{operation=\"put\"}"), 1);
  EXPECT_EQ(metrics.Values().at("gyre_slow_requests_total{operation=\"get\"}"), 0);
}

TEST(SlowLog, AFloodIsCountedAndNotWritten) {
  Captured log;
  Metrics metrics;
  constexpr size_t kFlood = SlowLog::kWaitingMax;
  {
    SlowLog slow(metrics);
    slow.Took(std::vector<SlowWork>(kFlood, APut()));
    slow.Took(std::vector<SlowWork>(kFlood + 1, APut()));  // at once too many
  }
  EXPECT_EQ(metrics.Values().at("gyre_slow_requests_total{operation=\"put\"}"), 2 * kFlood + 1);
  // Two seconds may have begun while they were written.
  EXPECT_LE(log.lines(), 3u * SlowLog::kLinesPerSecond);
  EXPECT_NE(log.text().find(" more slow calls or replica operations were not logged"), std::string::npos);
}

TEST(LineBudget, IsFullAgainEachSecond) {
  LineBudget budget(2);
  const absl::Time begun = absl::FromUnixSeconds(1000);
  EXPECT_TRUE(budget.Take(begun));
  EXPECT_TRUE(budget.Take(begun + absl::Milliseconds(999)));
  EXPECT_FALSE(budget.Take(begun + absl::Milliseconds(999)));
  EXPECT_TRUE(budget.Take(begun + absl::Seconds(1)));
  EXPECT_TRUE(budget.Take(begun - absl::Seconds(5)));  // the clock was set back
}

TEST(CallMeter, CountsByOperationCodeAndQuorum) {
  Metrics metrics;
  const ClusterState state;
  CallMeter meter(metrics, state);
  std::vector<Outbox::Reply> replies(4);  // the last: to an operator who waited for a repair
  replies[0].operation = Operation::kPut;
  replies[0].arrived = Instant(Millis(10));
  replies[1].operation = Operation::kGet;
  replies[1].quorum = ReplicaCount::How::kAll;
  replies[1].result.status = absl::UnavailableError("");
  replies[1].arrived = Instant(Millis(12));
  replies[2].operation = Operation::kGet;
  replies[2].result.result = GetResult{.values = {{.value = "a"}, {.value = "b"}}};
  replies[2].arrived = Instant(Millis(13));
  meter.Note(replies, Instant(Millis(13)));
  const auto values = metrics.Values();
  EXPECT_EQ(values.at("gyre_requests_total{code=\"OK\",operation=\"put\",quorum=\"default\"}"), 1);
  EXPECT_EQ(values.at("gyre_requests_total{code=\"OK\",operation=\"get\",quorum=\"default\"}"), 1);
  EXPECT_EQ(values.at("gyre_requests_total{code=\"UNAVAILABLE\",operation=\"get\",quorum=\"all\"}"), 1);
  EXPECT_EQ(values.at("gyre_requests_total{code=\"OK\",operation=\"scan\",quorum=\"default\"}"), 0);
  const std::string text = metrics.Text();
  EXPECT_NE(text.find("gyre_request_seconds_bucket{operation=\"put\",le=\"0.005\"} 1"), std::string::npos);
  EXPECT_NE(text.find("gyre_request_seconds_bucket{operation=\"put\",le=\"0.002\"} 0"), std::string::npos);
  EXPECT_NE(text.find("gyre_request_seconds_count{operation=\"get\"} 2"), std::string::npos);
  EXPECT_NE(text.find("gyre_get_values_bucket{le=\"1\"} 0"), std::string::npos);
  EXPECT_NE(text.find("gyre_get_values_bucket{le=\"2\"} 1"), std::string::npos);
}

}  // namespace
}  // namespace gyre
