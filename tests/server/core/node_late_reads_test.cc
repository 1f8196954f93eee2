// Pages and rows come from the disk long after they were asked for, and much may have happened meanwhile.
#include <utility>
#include <vector>

#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct LateReadsTest : NodeTest {
  static constexpr Timestamp kEarlyCut = Timestamp::FromMillis(kWallMs - 60'000);
  static constexpr Timestamp kLateCut = Timestamp::FromMillis(kWallMs - 30'000);

  LateReadsTest() { cuts = {.confirmed = kEarlyCut, .cut = kEarlyCut}; }

  static peer::FetchPage WholeKeyspace() {
    return {.after = RowKeyFloor(kDefault, 0), .end = RowKeyCeiling(kDefault, UINT64_MAX)};
  }
  // The page that B's message makes this node read.
  PageRequest AskedBy(auto body) {
    Step(FromPeer{kB, {1}, {kOp, std::move(body)}});
    return std::exchange(out.page_reads, {}).at(0);
  }
  void CutRises() {
    Step(Committed{.cuts = CutMarks{.confirmed = kLateCut, .cut = kLateCut}});
    ASSERT_EQ(node->replica().cuts().cut, kLateCut);
  }
  void ArrivesEmpty(PageRequest request) { Step(PageRead{std::move(request), {.complete = true}}); }
  template <typename Reply>
  Reply OnlyReply() {
    Settle();
    const std::vector<Outbox::Send> replies = Sent();
    EXPECT_EQ(replies.size(), 1u);
    return std::get<Reply>(replies.at(0).message.body);
  }
};

// Under the later cut, the empty page would say that a row which came in between was deleted.
TEST_F(LateReadsTest, APageHasTheCutFromBeforeItWasRead) {
  PageRequest fetched = AskedBy(WholeKeyspace());
  PageRequest compared =
      AskedBy(peer::CompareRows{.after = WholeKeyspace().after, .end = WholeKeyspace().end});
  CutRises();
  ArrivesEmpty(std::move(fetched));
  EXPECT_EQ(OnlyReply<peer::FetchPageReply>().cut, kEarlyCut);
  ArrivesEmpty(std::move(compared));
  EXPECT_EQ(OnlyReply<peer::CompareRowsReply>().cut, kEarlyCut);
}

TEST_F(LateReadsTest, APageFromBeforeAChangeOfMembersIsReadAgain) {
  PageRequest request = AskedBy(WholeKeyspace());
  Layout next = ThreeNodes()->layout;
  ++next.epoch;
  next.removed.push_back(NodeId{9});
  Step(NewLayouts{{*MakeView(std::move(next))}});
  disk[RowKeyOf("k")] = Encoded(RecordOf("v", kB, Timestamp(7)));
  ArrivesEmpty(std::move(request));
  EXPECT_EQ(OnlyReply<peer::FetchPageReply>().rows.size(), 1u);
}

TEST_F(LateReadsTest, AHintThatWaitsForItsRowIsHeldAlready) {
  ASSERT_TRUE(node->replica().holds_no_hints());
  Step(FromPeer{
      kA, {1}, {0, peer::StoreRow{.row_key = RowKeyOf("k"), .record = EmptyRecord(), .hint_for = kC}}});
  EXPECT_FALSE(node->replica().holds_no_hints());
  Step(RowRead{out.reads.at(0), absl::UnavailableError("the disk refuses")});
  EXPECT_TRUE(node->replica().holds_no_hints());
}

TEST_F(LateReadsTest, WritesOfPeersThatWaitForTheirRowsAreBounded) {
  const RecordBytes large = Encoded(RecordOf(std::string(1 << 20, 'v'), kB, kLateCut));
  for (OpId op = 1; op <= 129; ++op)
    Step(FromPeer{kB, {1}, {op, peer::StoreRow{.row_key = RowKeyOf("k"), .record = large}}});
  ASSERT_EQ(out.sends.size(), 1u);
  EXPECT_EQ(std::get<peer::StoreReply>(out.sends[0].message.body).code, absl::StatusCode::kResourceExhausted);
}

TEST_F(LateReadsTest, AHintThatCameAfterItsPageWasReadStaysCounted) {
  const std::string hint_key = MakeHintKey(kC.value, RowKeyOf("k"));
  Answer(kB, 5, peer::StoreRow{.row_key = RowKeyOf("other"), .record = EmptyRecord(), .hint_for = kC});
  Commit();
  now.steady = now.steady + Seconds(1);
  Tick();
  const auto asked = std::ranges::find(out.page_reads, PageRequest::Use::kHandoff, &PageRequest::use);
  ASSERT_NE(asked, out.page_reads.end());
  PageRequest request = *asked;
  out.page_reads.clear();
  Answer(kB, 6,
         peer::StoreRow{
             .row_key = RowKeyOf("k"), .record = Encoded(RecordOf("v", kB, kLateCut)), .hint_for = kC});
  Commit();
  ASSERT_NE(disk[hint_key], nullptr);
  ArrivesEmpty(std::move(request));
  EXPECT_FALSE(node->replica().holds_no_data_hints());
}

}  // namespace
}  // namespace gyre
