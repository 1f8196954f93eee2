// The allowance of a sender that always has more, on a link with a rate and a queue.
#include "server/core/message/link_pace.h"

#include <algorithm>
#include <deque>
#include <gtest/gtest.h>

#include "server/core/base/headroom.h"

namespace gyre {
namespace {

struct GreedySender {
  static constexpr uint64_t kBytesPerSecond = 625'000;
  static constexpr size_t kRowBytes = 1000;

  struct Outcome {
    Duration longest_queue = {};
    uint64_t bytes = 0;
  };
  struct Probe {
    Instant sent_at;
    Instant answered_at;
  };

  Outcome Run(Duration time) {
    Outcome outcome;
    for (const Instant end = now + time; now < end; now = now + Millis(10)) {
      free_at = std::max(free_at, now);
      for (; !probes.empty() && probes.front().answered_at <= now; probes.pop_front())
        pace.ProbeAnswered(now, probes.front().sent_at);
      if (pace.Advance(now)) probes.push_back({now, free_at + round_trip});
      for (; pace.Admits(); outcome.bytes += kRowBytes) {
        pace.Spend(kRowBytes);
        free_at = free_at + TimeAtRate(kRowBytes, kBytesPerSecond);
      }
      outcome.longest_queue = std::max(outcome.longest_queue, free_at - now);
    }
    return outcome;
  }

  LinkPace pace;
  Duration round_trip = Millis(60);
  Instant now{Seconds(100)};
  Instant free_at;
  std::deque<Probe> probes;
};

TEST(LinkPace, TheQueueStaysShortForHours) {
  GreedySender sender;
  sender.Run(Seconds(30));
  const GreedySender::Outcome hours = sender.Run(Seconds(7200));
  EXPECT_LT(hours.longest_queue.count(), Seconds(1).count());
  EXPECT_GT(hours.bytes / 7200, GreedySender::kBytesPerSecond * 2 / 3);
}

TEST(LinkPace, ALongerRouteIsUsedAsWell) {
  for (const int64_t round_trip_ms : {200, 400}) {
    GreedySender sender;
    sender.Run(Seconds(30));
    sender.round_trip = Millis(round_trip_ms);
    sender.Run(Seconds(30));
    EXPECT_GT(sender.Run(Seconds(300)).bytes / 300, GreedySender::kBytesPerSecond / 2) << round_trip_ms;
  }
}

}  // namespace
}  // namespace gyre
