// A node that lost its store: what it answers until it has what the others have, and when that is.
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct FillingTest : NodeTest {
  void SetUp() override {
    filling = true;
    Restart(std::nullopt);
  }
  // Answers the questions for own sums with zero: nothing is there. Returns what peers were asked then.
  std::vector<Outbox::Send> Questions() {
    for (SumRequest& request : std::exchange(out.sum_reads, {})) {
      SumsRead read = {.request = request};
      read.sums.assign(request.slices.size(), RowHash{});
      Step(std::move(read));
    }
    Settle();
    return Sent();
  }
  // Plays comparisons until none is asked for any more; all are found equal. Returns who was asked.
  std::set<NodeId> CompareAll() {
    std::set<NodeId> asked;
    // The question that was under way when the test began is given up first.
    for (const Duration wait : {Seconds(6), Seconds(2)}) {
      TickAfter(wait);
      for (std::vector<Outbox::Send> questions = Questions(); !questions.empty(); questions = Questions()) {
        for (const Outbox::Send& question : questions) {
          asked.insert(question.to);
          Answer(question.to, question.message.op, peer::CompareSumsReply{});
        }
      }
    }
    return asked;
  }
};

TEST_F(FillingTest, ItAnswersNoReads) {
  Answer(kB, 5, peer::FetchRow{RowKeyOf("k")});
  EXPECT_EQ(std::get<peer::FetchReply>(Sent().at(0).message.body).code, absl::StatusCode::kUnavailable);
  Answer(kB, 6,
         peer::FetchPage{.after = RowKeyFloor(kDefault, 0), .end = RowKeyCeiling(kDefault, UINT64_MAX)});
  EXPECT_EQ(std::get<peer::FetchPageReply>(Sent().at(0).message.body).code, absl::StatusCode::kUnavailable);
}

TEST_F(FillingTest, ItTakesWrites) {
  Answer(kB, 5, peer::StoreRow{.row_key = RowKeyOf("k"), .record = Encoded(RecordOf("v", kB, Timestamp(7)))});
  Commit();
  EXPECT_EQ(std::get<peer::StoreReply>(Sent().at(0).message.body).code, absl::StatusCode::kOk);
}

TEST_F(FillingTest, ItReadsAQuorumOfTheOthersBeforeItCoordinates) {
  Step(FromPeer{kB, {1}, {1, peer::Heartbeat{}}});
  Call(PutCall{.key = "k", .value = "v", .write_id = {1, 2}});
  const std::vector<Outbox::Send> fetches = Sent();
  ASSERT_EQ(fetches.size(), 2u);
  for (const Outbox::Send& fetch : fetches) {
    ASSERT_TRUE(std::holds_alternative<peer::FetchRow>(fetch.message.body));
    Answer(fetch.to, fetch.message.op,
           peer::FetchReply{.record = Encoded(RecordOf("old", kB, Timestamp(7)))});
  }
  Commit();
  const Record record = OnDisk("k");
  ASSERT_EQ(record.versions.size(), 1u) << "it overwrites what the others hold, and is no sibling of it";
  EXPECT_EQ(record.versions[0].value, "v");
}

TEST_F(FillingTest, ItIsFullOnceAllOthersWereFoundEqual) {
  EXPECT_EQ(CompareAll(), (std::set<NodeId>{kB, kC}));
  EXPECT_FALSE(node->replica().refilling());
  EXPECT_TRUE(out.filled);
  Answer(kB, 5, peer::FetchRow{RowKeyOf("k")});
  EXPECT_EQ(std::get<peer::FetchReply>(Sent().at(0).message.body).code, absl::StatusCode::kOk);
}

// Before reads go by the layout that takes it in it shares nothing with anybody: that is not to be full.
TEST_F(FillingTest, ANewMemberThatLostItsStoreFillsUntilReadsGoByItsLayout) {
  Layout before = ThreeNodes()->layout;
  std::erase_if(before.members, [](const Member& member) { return member.id == kA; });
  Layout next = ThreeNodes()->layout;
  next.epoch = next.fence = 2;
  Layouts layouts = {.view = *MakeView(next), .other = *MakeView(before), .reads_other = true, .stamp = 2};
  node.emplace(Node::Config{.self = kA, .limits = limits, .filling = true},
               ActorClock(kA.value, std::nullopt));
  Step(NewLayouts{layouts});
  Step(PeerUp{kB});
  Step(PeerUp{kC});
  // Twice: for its first seconds any node that shares nothing goes on filling.
  for (int rounds = 0; rounds < 2; ++rounds) EXPECT_EQ(CompareAll(), std::set<NodeId>{});
  EXPECT_TRUE(node->replica().refilling());
  layouts.other = nullptr;
  layouts.reads_other = false;
  layouts.stamp = 3;
  Step(NewLayouts{layouts});
  EXPECT_EQ(CompareAll(), (std::set<NodeId>{kB, kC}));
  EXPECT_FALSE(node->replica().refilling());
}

// An older copy of a disk may hold a layout from before the node joined, by which it has nothing to refill.
TEST_F(FillingTest, ANodeOutsideItsStoredLayoutWaitsForALaterOne) {
  Layout stored = ThreeNodes()->layout;
  std::erase_if(stored.members, [](const Member& member) { return member.id == kA; });
  Restart(std::nullopt, *MakeView(stored));
  for (int second = 0; second < 2; ++second) TickAfter(Seconds(1));
  ASSERT_GT(node->exchange().counters().rounds, 0u);
  ASSERT_TRUE(node->replica().refilling());

  Layout current = ThreeNodes()->layout;
  current.epoch = current.fence = 2;
  Step(NewLayouts{{.view = *MakeView(current), .stamp = 2}});
  EXPECT_EQ(CompareAll(), (std::set<NodeId>{kB, kC}));
  EXPECT_FALSE(node->replica().refilling());
}

TEST_F(FillingTest, AMemberThatIsAwayKeepsItFilling) {
  Step(PeerDown{kC});
  EXPECT_EQ(CompareAll(), std::set<NodeId>{kB});
  EXPECT_TRUE(node->replica().refilling());
  EXPECT_FALSE(out.filled);
  Step(PeerUp{kC});
  EXPECT_TRUE(CompareAll().contains(kC));
  EXPECT_FALSE(node->replica().refilling());
}

}  // namespace
}  // namespace gyre
