// Reads in which A has an old value, and the other replica has no row under a higher cut.
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct SilentLossTest : NodeTest {
  void SetUp() override {
    cuts = {.confirmed = Timestamp(2000), .cut = Timestamp(1000), .all = Timestamp(1000)};
    disk[RowKeyOf("k")] = Encoded(RecordOf("milk", kB, Timestamp(900)));
    NodeTest::SetUp();
    Sent();
  }
  void DeleteArrives() {
    Record tombstone = OnDisk("k");
    ApplyDelete(tombstone, {{kB.value, 1}, Timestamp(1500)}, {.seen = tombstone.seen});
    Answer(kB, 0,
           peer::StoreRow{.row_key = RowKeyOf("k"), .record = Encoded(tombstone), .cut = Timestamp(1000)});
    Commit();
  }
};

TEST_F(SilentLossTest, AGetAsksAgainShowsTheValueAndRepairsUnderTheLowerCut) {
  Call(GetCall{.key = "k"});
  AnswerFirst(peer::FetchReply{.cut = Timestamp(2000)});
  ASSERT_TRUE(out.replies.empty());
  AnswerFirst(peer::FetchReply{.cut = Timestamp(2000)});
  EXPECT_EQ(std::get<GetResult>(Reply().result).values.at(0).value, "milk");
  const auto repair = std::get<peer::StoreRow>(Sent().at(0).message.body);
  EXPECT_EQ(*DecodeRecord(*repair.record), OnDisk("k"));
  EXPECT_EQ(repair.cut, Timestamp(1000));
}

TEST_F(SilentLossTest, AGetDoesNotShowAValueThatWasCollectedBetweenTwoAnswers) {
  Call(GetCall{.key = "k"});
  DeleteArrives();
  AnswerFirst(peer::FetchReply{.cut = Timestamp(2000)});
  ASSERT_TRUE(out.replies.empty());
  AnswerFirst(peer::FetchReply{.cut = Timestamp(2000)});
  EXPECT_TRUE(std::get<GetResult>(Reply().result).values.empty());
}

TEST_F(SilentLossTest, NorDoesAScan) {
  Call(ScanCall{});
  DeleteArrives();
  AnswerFirst(peer::FetchPageReply{.complete = true, .cut = Timestamp(2000)});
  ASSERT_TRUE(out.replies.empty());
  AnswerFirst(peer::FetchPageReply{.complete = true, .cut = Timestamp(2000)});
  EXPECT_TRUE(std::get<ScanResult>(Reply().result).rows.empty());
}

TEST_F(SilentLossTest, TheReadBeforeAPutKeepsTheValueAsASibling) {
  Call(PutCall{.key = "k", .value = "tea", .write_id = {7, 7}, .retry = true});
  AnswerFirst(peer::FetchReply{.cut = Timestamp(2000)});
  AnswerFirst(peer::FetchReply{.cut = Timestamp(2000)});
  Commit();
  EXPECT_EQ(OnDisk("k").versions.size(), 2u);
}

// B is an older copy, and still reads by the layout before. Once that has retired, A may have dropped the
// row.
TEST_F(SilentLossTest, AVetterOfTheOldLayoutIsAnsweredOnlyWhileDataMoves) {
  const auto answer_to = [&](OpKind kind) {
    Step(FromPeer{kB, {2, 2, /*reads_other=*/true}, {OfKind(kind, 5), peer::FetchRow{RowKeyOf("k")}}});
    Settle();
    return std::get<peer::FetchReply>(Sent().back().message.body).code;
  };
  Layout next = ThreeNodes()->layout;
  next.epoch = next.fence = 2;
  Step(NewLayouts{{.view = *MakeView(next), .other = ThreeNodes(), .stamp = 2}});
  EXPECT_EQ(answer_to(OpKind::kCall), kWrongLayout);
  EXPECT_EQ(answer_to(OpKind::kExchange), absl::StatusCode::kOk);
  Step(NewLayouts{{.view = *MakeView(next), .stamp = 3}});
  EXPECT_EQ(answer_to(OpKind::kExchange), kWrongLayout);
}

}  // namespace
}  // namespace gyre
