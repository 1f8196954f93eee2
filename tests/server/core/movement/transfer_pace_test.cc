// How fast a node takes and gives pages, and which requests wait for that.
#include "server/core/movement/transfer_pace.h"

#include <gtest/gtest.h>

#include "server/core/movement/waiting_pages.h"
#include "tests/server/core/turns.h"

namespace gyre {
namespace {

struct TransferPaceTest : testing::Test {
  static constexpr uint64_t kBound = 16 << 10;  // so the smallest page takes a second
  Headroom headroom;
  TransferPace pace{headroom, kBound};

  uint64_t Begin(Instant now) {
    peer::FetchPage page = {.rows_max = peer::FetchPage::kMovedRowsMax,
                            .bytes_max = peer::FetchPage::kBytesMax};
    pace.Begin(now, page);
    return CostLimitOf(page);
  }
  static std::vector<Row> RowsOf(size_t rows, size_t bytes) {
    return std::vector<Row>(rows, {"", std::make_shared<const std::string>(bytes, 'v')});
  }
};

TEST_F(TransferPaceTest, APageBooksItsLimitAndPaysForWhatItHolds) {
  const uint64_t booked = Begin(Instant(Seconds(10)));
  EXPECT_EQ(pace.next_at(), Instant(Seconds(11)));
  pace.End(Instant(Seconds(10)), booked, RowsOf(4, 10));
  EXPECT_EQ(pace.next_at(), Instant(Millis(10'250))) << "a small row counts as 1 KiB";
  pace.End(Instant(Seconds(20)), Begin(Instant(Seconds(20))), RowsOf(1, 64 << 10));
  EXPECT_EQ(pace.next_at(), Instant(Seconds(24))) << "what was not used is not saved up";
}

TEST_F(TransferPaceTest, AnotherBoundEndsWhatWasBookedAndSizesThePages) {
  Begin(Instant(Seconds(10)));
  pace.SetBound(128 << 20);
  EXPECT_EQ(pace.next_at(), Instant());
  EXPECT_EQ(Begin(Instant(Seconds(10))), 1U << 20);
  pace.SetBound(0);
  EXPECT_EQ(Begin(Instant(Seconds(10))), TransferPace::kPageCostMax);
}

TEST_F(TransferPaceTest, TheMeasuredRateIsThatOfTheLastSeconds) {
  for (int second = 1; second <= 60; ++second)
    pace.End(Instant(Seconds(second)), 0, RowsOf(second <= 30 ? 100 : 10, 1));
  EXPECT_EQ(pace.Measured(Instant(Seconds(60))), 10 * kRowCostMin);
  EXPECT_EQ(pace.Measured(Instant(Seconds(70))), 0U);
}

TEST_F(TransferPaceTest, ACompactionHardlyChangesTheMeasuredRateOfALongTransfer) {
  for (int second = 1; second <= 7200; ++second) {
    const bool stalls = second > 7140 && second <= 7160;
    if (!stalls) pace.End(Instant(Seconds(second)), 0, RowsOf(second <= 7140 ? 10 : 5, 1));
  }
  EXPECT_GE(pace.Measured(Instant(Seconds(7200))), 9 * kRowCostMin);
  EXPECT_LT(pace.Measured(Instant(Seconds(7200))), 10 * kRowCostMin);
}

FromPeer RequestOf(NodeId node, OpId op, const std::string& end) {
  return {.from = node, .message = {.op = op, .body = peer::FetchPage{.end = end, .move = true}}};
}

std::vector<OpId> TakeAll(WaitingPages& waiting) {
  std::vector<OpId> ops;
  while (!waiting.empty()) ops.push_back(waiting.Take().message.op);
  return ops;
}

TEST(WaitingPages, OneRequestOfEachStreamWaitsAndNoneOfANodeThatIsGone) {
  WaitingPages waiting;
  waiting.Add(RequestOf(kA, 1, "x"));
  waiting.Add(RequestOf(kB, 2, "x"));
  waiting.Add(RequestOf(kA, 3, "y"));
  waiting.Add(RequestOf(kC, 4, "x"));
  waiting.Add(RequestOf(kA, 5, "x"));
  waiting.PeerLost(kC);
  EXPECT_EQ(TakeAll(waiting), (std::vector<OpId>{5, 2, 3}));
}

TEST(WaitingPages, ANodeCannotMakeItGrowWithoutEnd) {
  WaitingPages waiting;
  for (OpId op = 0; op < 100; ++op) waiting.Add(RequestOf(kA, op, std::to_string(op)));
  EXPECT_EQ(TakeAll(waiting).size(), WaitingPages::kOfOneNodeMax);
}

}  // namespace
}  // namespace gyre
