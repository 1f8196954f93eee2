// Pages of a refill at a node driven by hand: what is looked up, who is asked, and how large pages get.
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct StreamsTest : NodeTest {
  // Node A with an empty store, and no room for idle rows. It has asked B and C for a page each.
  void Begin(uint64_t cut_of_b = 0, uint64_t cut_of_c = 0) {
    limits.row_cache_bytes = 0;
    node.emplace(Node::Config{.self = kA, .limits = limits, .filling = true, .refill = MoveState{}},
                 ActorClock(kA.value, std::nullopt));
    Step(NewLayouts{{ThreeNodes()}});
    for (const auto& [peer, cut] : {std::pair(kB, cut_of_b), {kC, cut_of_c}}) {
      Step(PeerUp{peer});
      Step(FromPeer{peer, {1}, {1, peer::Heartbeat{{.cut = Timestamp(cut)}, {.wall_ms = kWallMs}}}});
    }
    Sent();
    for (int turn = 0; turn < 4; ++turn) TickAfter(Millis(1));
    Commit();
  }
  static const peer::FetchPage& PageOf(const Outbox::Send& send) {
    return std::get<peer::FetchPage>(send.message.body);
  }
  // The row key of a key that lies in the page.
  static std::string KeyIn(const Outbox::Send& send, const std::string& prefix = "k") {
    for (int i = 0;; ++i) {
      std::string row_key = RowKeyOf(prefix + std::to_string(i));
      if (row_key > PageOf(send).after && row_key < PageOf(send).end) return row_key;
    }
  }
  void Deliver(const Outbox::Send& asked, const std::string& row_key, const RecordBytes& record) {
    Step(FromPeer{asked.to,
                  {1},
                  {asked.message.op, peer::FetchPageReply{.rows = {{row_key, record}}, .complete = true}}});
  }
  // Gives a page of one row for each request, and lets no commit finish. Returns the number of requests.
  size_t PagesUntilItWaits(size_t value_bytes) {
    const RecordBytes record = Encoded(RecordOf(std::string(value_bytes, 'v'), kB, Timestamp(7)));
    std::vector<std::string> row_keys;
    row_keys.reserve(1000);
    for (int i = 0; i < 1000; ++i) row_keys.push_back(RowKeyOf("k" + std::to_string(i)));
    std::ranges::sort(row_keys);
    size_t pages = 0;
    for (std::vector<Outbox::Send> asked = Sent(); !asked.empty() && pages < 50; asked = Sent(), ++pages) {
      const Row row = {*std::ranges::upper_bound(row_keys, PageOf(asked[0]).after), record};
      Answer(kC, asked[0].message.op, peer::FetchPageReply{.rows = {row}, .cut = Timestamp(200)});
      TickAfter(Millis(1));
    }
    return pages;
  }
};

TEST_F(StreamsTest, ARowThatTheScanDidNotFindIsNotLookedUp) {
  Begin();
  const Outbox::Send asked = Sent().at(0);
  Deliver(asked, KeyIn(asked), Encoded(RecordOf("v", kB, Timestamp(7))));
  Step(PageRead{std::exchange(out.page_reads, {}).at(0), {.complete = true}});
  EXPECT_TRUE(out.reads.empty());
  ASSERT_EQ(out.commits.size(), 1U);
  Commit();
  EXPECT_EQ(node->replica().rows().size(), 0U) << "it takes no room from the rows of clients";
}

TEST_F(StreamsTest, AWriteThatEndsDuringTheScanIsNotOverwritten) {
  Begin();
  const Outbox::Send asked = Sent().at(0);
  const std::string row_key = KeyIn(asked);
  Deliver(asked, row_key, Encoded(RecordOf("old", kB, Timestamp(7))));
  const PageRequest scan = std::exchange(out.page_reads, {}).at(0);
  const RecordBytes newer = Encoded(RecordOf("new", kB, Timestamp(8)));
  Answer(kB, 5, peer::StoreRow{.row_key = row_key, .record = newer});
  Commit();
  TickAfter(Millis(1));
  ASSERT_EQ(node->replica().rows().size(), 0U);
  Step(PageRead{scan, {.complete = true}});
  Commit();
  EXPECT_EQ(*disk.at(row_key), *newer);
}

TEST_F(StreamsTest, AScanThatFailedSaysNothingOfWhatIsThere) {
  Begin();
  const Outbox::Send asked = Sent().at(0);
  Deliver(asked, KeyIn(asked), Encoded(RecordOf("v", kB, Timestamp(7))));
  Step(PageRead{std::exchange(out.page_reads, {}).at(0), {.code = absl::StatusCode::kDataLoss}});
  EXPECT_EQ(out.reads, std::vector{KeyIn(asked)});
}

TEST_F(StreamsTest, OnlyAReplicaWithTheHighestCutIsAsked) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  const std::vector<Outbox::Send> asked = Sent();
  ASSERT_EQ(asked.size(), 1U) << "one request at a time, until the first is answered";
  EXPECT_EQ(asked[0].to, kC);
}

// The row is refused, because its tombstone may have been collected meanwhile. But it may just as well be
// live.
TEST_F(StreamsTest, APageThatTheCutOfAllHasOvertakenDoesNotCountAsFetched) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  const Outbox::Send asked = Sent().at(0);
  Answer(kB, 2,
         peer::Heartbeat{{.cut = Timestamp(300), .gc_watermark = Timestamp(300)}, {.wall_ms = kWallMs}});
  const Row row = {KeyIn(asked), Encoded(RecordOf("v", kB, Timestamp(7)))};
  Answer(kC, asked.message.op, peer::FetchPageReply{.rows = {row}, .complete = true, .cut = Timestamp(200)});
  Commit();
  ASSERT_FALSE(disk.contains(row.row_key));
  for (const MoveTask& task : node->refill().tasks()) EXPECT_EQ(task.progress.keys, 0U);
}

TEST_F(StreamsTest, PagesGrowOnAQuickLinkAndShrinkOnASlowOne) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  Outbox::Send asked = Sent().at(0);
  std::vector<uint32_t> sizes;
  for (const int ms : {1, 1, 1, 100, 300, 300}) {
    sizes.push_back(PageOf(asked).rows_max);
    now.steady = now.steady + Millis(ms);
    const Row row = {PageOf(asked).after + "k", EmptyRecord()};
    Step(FromPeer{kC, {1}, {asked.message.op, peer::FetchPageReply{.rows = {row}}}});
    out.page_reads.clear();
    TickAfter(Millis(1));
    if (sizes.size() < 6) asked = Sent().at(0);
  }
  EXPECT_EQ(sizes, (std::vector<uint32_t>{128, 256, 512, 1024, 1024, 512}));
}

TEST_F(StreamsTest, NoPageIsAskedForWhileTwelveWaitForTheDisk) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  EXPECT_EQ(PagesUntilItWaits(/*value_bytes=*/1), 12U);
  Commit();
  TickAfter(Millis(1));
  EXPECT_EQ(Sent().size(), 1U);
}

TEST_F(StreamsTest, NoPageIsAskedForWhileOverEightMebibytesWaitForTheDisk) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  EXPECT_EQ(PagesUntilItWaits(/*value_bytes=*/1 << 20), 8U);
}

TEST_F(StreamsTest, ItsPlaceMovesOnlyPastRowsThatAreDurable) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  out.refill.reset();
  Outbox::Send asked = Sent().at(0);
  for (const uint64_t page : {1U, 2U}) {
    const Row row = {KeyIn(asked),
                     Encoded(RecordOf("v", kB, Timestamp(Timestamp::FromMillis(kWallMs).bits() + page)))};
    Step(FromPeer{kC, {1}, {asked.message.op, peer::FetchPageReply{.rows = {row}}}});
    TickAfter(Millis(1));
    asked = Sent().at(0);
    ASSERT_EQ(PageOf(asked).after, row.row_key);
  }
  EXPECT_FALSE(out.refill.has_value());
  Commit();
  TickAfter(Millis(1));
  EXPECT_TRUE(out.refill.has_value());
}

TEST_F(StreamsTest, TheRowsOfAPageShareTheirAnswersAndItEndsWithTheLastOne) {
  Begin(/*cut_of_b=*/100, /*cut_of_c=*/200);
  const Outbox::Send asked = Sent().at(0);
  peer::FetchPageReply page = {.complete = true, .cut = Timestamp(200)};
  for (int row = 0; row < 100; ++row)
    page.rows.push_back(
        {KeyIn(asked, "row-" + std::to_string(row) + "-"), Encoded(RecordOf("v", kB, Timestamp(7)))});
  std::ranges::sort(page.rows, {}, &Row::row_key);
  Answer(kC, asked.message.op, std::move(page));
  ASSERT_EQ(out.commits.size(), 100U);
  const auto keys_done = [&] {
    uint64_t keys = 0;
    for (const MoveTask& task : node->refill().tasks()) keys += task.progress.keys;
    return keys;
  };

  const RowCommit last = std::move(out.commits.back());
  out.commits.pop_back();
  Step(Committed{.rows = std::exchange(out.commits, {last})});
  EXPECT_EQ(out.sends.size(), 2U);
  Settle();
  EXPECT_EQ(keys_done(), 0U);
  Commit();
  EXPECT_EQ(keys_done(), 100U);
}

// A node that refills is left out: its sources slow down when clients wait.
TEST_F(StreamsTest, StoresForClientsSetThePaceOfAFullReplicaOnly) {
  const auto rate_after_a_store = [&] {
    Step(FromPeer{
        kB, {1}, {5, peer::StoreRow{RowKeyOf("k"), Encoded(RecordOf("v", kB, Timestamp(7)))}}, now.steady});
    Commit();
    TickAfter(Headroom::kWindow);
    return node->headroom().rate();
  };
  EXPECT_EQ(rate_after_a_store(), Headroom::kRateMin);
  Begin();
  EXPECT_EQ(rate_after_a_store(), Headroom::kRateMax);
}

TEST_F(StreamsTest, PeersAreToldNotToCompareMeanwhile) {
  Begin();
  Sent();
  Step(SumsRead{{.asked_by = kB, .op = 9, .slices = {{}}, .asked = {{RowHash{}}}}, {RowHash{}}});
  Settle();
  const auto reply = std::get<peer::CompareSumsReply>(Sent().at(0).message.body);
  EXPECT_TRUE(reply.streamed_to && reply.in_doubt);
  EXPECT_EQ(reply.unequal, std::vector<uint32_t>{0});
}

}  // namespace
}  // namespace gyre
