// What a node does for clients and others while it is not sure to belong to the cluster, or has left it.
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct BelongingTest : NodeTest {
  void Adopt(Layouts layouts) {
    layouts.stamp = node->layouts().stamp + 1;
    Step(NewLayouts{std::move(layouts)});
    Settle();
  }
  // This node has left a cluster of which B and C stay.
  Layouts WithoutA() {
    Layout next = ThreeNodes()->layout;
    std::erase_if(next.members, [](const Member& member) { return member.id == kA; });
    next.epoch = 2;
    next.removed = {kA};
    return {.view = *MakeView(next)};
  }
};

TEST_F(BelongingTest, ItAnswersNoClientsBeforeItIsConfirmed) {
  Layouts layouts = node->layouts();
  layouts.confirmed = false;
  Adopt(layouts);
  for (const gyre::Call& call : std::vector<gyre::Call>{kPut, GetCall{.key = "k"}, ScanCall{}}) {
    Call(call);
    const CallResult refused = Reply();
    EXPECT_EQ(refused.status.code(), absl::StatusCode::kUnavailable) << "certainly without effect";
    EXPECT_NE(refused.status.message().find("still belongs to the cluster"), absl::string_view::npos);
  }
  EXPECT_TRUE(Sent().empty());
  // Others know that it does: they work by the same layouts.
  Answer(kB, 5, peer::StoreRow{.row_key = RowKeyOf("k"), .record = Encoded(RecordOf("v", kB, Timestamp(7)))});
  Commit();
  EXPECT_EQ(std::get<peer::StoreReply>(Sent().at(0).message.body).code, absl::StatusCode::kOk);
  layouts.confirmed = true;
  Adopt(layouts);
  Put(kPut);
}

TEST_F(BelongingTest, WhoHasLeftIsDoneWhenNoHintIsLeftWithIt) {
  Answer(kB, 5,
         peer::StoreRow{.row_key = RowKeyOf("k"),
                        .record = Encoded(RecordOf("v", kB, Timestamp::FromMillis(kWallMs))),
                        .hint_for = kC});
  Commit();
  Sent();
  Adopt(WithoutA());
  for (int i = 0; i < 10; ++i) TickAfter(Seconds(1));
  EXPECT_TRUE(node->cleanup().done());
  EXPECT_FALSE(node->steps().done);
}

TEST_F(BelongingTest, WhoHasLeftKeepsNothingForOthers) {
  Adopt(WithoutA());
  for (int i = 0; i < 10; ++i) TickAfter(Seconds(1));
  EXPECT_TRUE(node->steps().done);
  Sent();
  Answer(kB, 5,
         peer::StoreRow{.row_key = RowKeyOf("k"),
                        .record = Encoded(RecordOf("v", kB, Timestamp::FromMillis(kWallMs))),
                        .hint_for = kC});
  Commit();
  EXPECT_EQ(std::get<peer::StoreReply>(Sent().at(0).message.body).code,
            absl::StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace gyre
