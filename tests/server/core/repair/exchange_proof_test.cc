// What a round of comparisons proves for the stable cut, and what it does not.
#include "tests/server/core/repair/comparing_node.h"

namespace gyre {
namespace {

bool Holds(const peer::Slice& slice, Token token) {
  return slice.begin == slice.end ||
         token.value - slice.begin.value - 1 < slice.end.value - slice.begin.value;
}

peer::CompareSumsReply DiffersAt(Token token, const peer::CompareSums& sums) {
  peer::CompareSumsReply reply;
  for (uint32_t i = 0; i < sums.slices.size(); ++i) {
    if (Holds(sums.slices[i], token)) reply.unequal.push_back(i);
  }
  return reply;
}

// A, which compares with B and C, before a round for a cut that all have confirmed.
struct ExchangeProof : ComparingNodeTest {
  void SetUp() override {
    cuts = {.confirmed = kNow};
    Restart(std::nullopt);
    disk[RowKeyOf("k")] = Encoded(RecordOf("v", kB, Timestamp(kNow.bits() - 5)));
    TickAfter(Seconds(6));  // what was under way is given up
    CompareAllEqual();
    BothSay({.ready = kNow, .confirmed = kNow});
    Live(Seconds(1));
    Sent();
    ASSERT_EQ(cut_said.exchanged, Timestamp());
  }
  void BeginRound() {
    TickAfter(Seconds(10));
    ASSERT_FALSE(out.sum_reads.empty());
  }
  // What the round that is under way proves when it ends.
  Timestamp Proved() {
    const uint64_t rounds = node->exchange().counters().rounds;
    while (node->exchange().counters().rounds == rounds) {
      TickAfter(Millis(500));
      CompareAllEqual();
    }
    Live(Seconds(2));
    return cut_said.exchanged;
  }
  // B lacks the row, and answers so when it is sent it.
  Timestamp ProvedWhenBAnswers(const peer::StoreReply& stored, const RecordBytes& returned = nullptr) {
    bool sent = false;
    BeginRound();
    for (int look = 0; look < 2; ++look) {
      Compare([&](const Outbox::Send& send) {
        const OpId op = send.message.op;
        if (const auto* sums = std::get_if<peer::CompareSums>(&send.message.body)) {
          Answer(send.to, op, send.to == kB ? DiffersAt(TokenOf("k"), *sums) : peer::CompareSumsReply{});
        } else if (const auto* rows = std::get_if<peer::CompareRows>(&send.message.body)) {
          Answer(send.to, op, peer::CompareRowsReply{.covered_to = rows->end, .wanted = {RowKeyOf("k")}});
        } else if (std::holds_alternative<peer::StoreRow>(send.message.body)) {
          sent = true;
          if (returned)
            Answer(kB, 0,
                   peer::StoreRow{
                       .row_key = RowKeyOf("k"), .record = returned, .repair = true, .returned_for = op});
          Answer(send.to, op, stored);
        }
      });
      if (look == 0) TickAfter(Millis(500));  // it looks twice at what is not equal
    }
    EXPECT_TRUE(sent);
    Live(Seconds(2));
    return cut_said.exchanged;
  }
};

TEST_F(ExchangeProof, AnAnswerThatCoversNothingIsNotAskedForAgain) {
  int asked = 0;
  BeginRound();
  for (int look = 0; look < 2; ++look) {
    Compare([&](const Outbox::Send& send) {
      if (const auto* sums = std::get_if<peer::CompareSums>(&send.message.body)) {
        Answer(send.to, send.message.op,
               send.to == kB ? DiffersAt(TokenOf("k"), *sums) : peer::CompareSumsReply{});
      } else if (const auto* rows = std::get_if<peer::CompareRows>(&send.message.body)) {
        ASSERT_LT(++asked, 3);
        Answer(send.to, send.message.op, peer::CompareRowsReply{.covered_to = rows->after + '\0'});
      }
    });
    if (look == 0) TickAfter(Millis(500));  // it looks twice at what is not equal
  }
  EXPECT_EQ(asked, 1);
}

// B holds no cut yet, and offers a tombstone that A has collected. A refuses it, and lacks nothing.
TEST_F(ExchangeProof, ARepairOnDemandIsNotRepeatedForACollectedTombstone) {
  cuts = {.confirmed = Timestamp(1000), .cut = Timestamp(1000), .all = Timestamp(1000)};
  Restart(std::nullopt);
  TickAfter(Seconds(6));
  CompareAllEqual();
  Record tombstone;
  tombstone.seen.Add({{kB.value, 1}, Timestamp(900)});
  const Row row = {RowKeyOf("gone"), Encoded(tombstone)};
  const Token token = TokenOf("gone");
  Step(RepairNow{Ticket{++tickets}, now.steady + Seconds(9), TokenRange{Token{token.value - 1}, token}});
  int offers = 0;
  for (int turn = 0; turn < 100 && out.replies.empty(); ++turn) {
    TickAfter(Millis(100));
    Compare([&](const Outbox::Send& send) {
      const OpId op = send.message.op;
      if (const auto* sums = std::get_if<peer::CompareSums>(&send.message.body)) {
        Answer(send.to, op, send.to == kB ? DiffersAt(token, *sums) : peer::CompareSumsReply{});
      } else if (const auto* rows = std::get_if<peer::CompareRows>(&send.message.body)) {
        ++offers;
        Answer(kB, op, peer::CompareRowsReply{.covered_to = rows->end, .rows = {row}});
      } else if (std::holds_alternative<peer::StoreRow>(send.message.body)) {
        Answer(kB, op, peer::StoreReply{});
      }
    });
  }
  EXPECT_EQ(Reply().status, absl::OkStatus());
  EXPECT_EQ(offers, 1);
}

TEST_F(ExchangeProof, WhenAllIsEqual) {
  BeginRound();
  EXPECT_EQ(Proved(), kNow);
}

TEST_F(ExchangeProof, WhenWhatWasLackedIsConfirmed) { EXPECT_EQ(ProvedWhenBAnswers({}), kNow); }

TEST_F(ExchangeProof, NotWhenARowWasNotConfirmed) {
  EXPECT_EQ(ProvedWhenBAnswers({.code = absl::StatusCode::kResourceExhausted}), Timestamp());
}

TEST_F(ExchangeProof, NotWhenARowIsBelowTheCutOfThePeer) {
  EXPECT_EQ(ProvedWhenBAnswers({.code = absl::StatusCode::kOutOfRange}), Timestamp());
}

TEST_F(ExchangeProof, NotWhenThePeerHoldsMore) { EXPECT_EQ(ProvedWhenBAnswers({.more = true}), Timestamp()); }

TEST_F(ExchangeProof, WhenWhatThePeerHoldsMoreIsStored) {
  EXPECT_EQ(ProvedWhenBAnswers({.more = true}, Encoded(RecordOf("newer", kB, kNow))), kNow);
  EXPECT_EQ(OnDisk("k").versions.at(0).value, "newer");
}

TEST_F(ExchangeProof, NotWhenWhatThePeerHoldsMoreIsRefused) {
  Step(StoreHealth{absl::ResourceExhaustedError("the disk is full")});
  EXPECT_EQ(ProvedWhenBAnswers({.more = true}, Encoded(RecordOf("newer", kB, kNow))), Timestamp());
}

TEST_F(ExchangeProof, NotWhenAPeerIsAway) {
  Step(PeerDown{kC});
  BeginRound();
  EXPECT_EQ(Proved(), Timestamp());
}

TEST_F(ExchangeProof, NotWhenAPeerGoesAway) {
  BeginRound();
  Step(PeerDown{kB});
  EXPECT_EQ(Proved(), Timestamp());
}

TEST_F(ExchangeProof, NotWhenAPeerDoesNotAnswer) {
  BeginRound();
  Compare([&](const Outbox::Send& send) {
    if (send.to == kB) Answer(kB, send.message.op, peer::CompareSumsReply{});
  });
  EXPECT_EQ(Proved(), Timestamp());
}

TEST_F(ExchangeProof, NotWhenAPeerFills) {
  BeginRound();
  Compare([&](const Outbox::Send& send) {
    if (!std::holds_alternative<peer::CompareSums>(send.message.body)) return;
    Answer(send.to, send.message.op, peer::CompareSumsReply{.filling = send.to == kC});
  });
  Live(Seconds(2));
  EXPECT_EQ(cut_said.exchanged, Timestamp());
}

TEST_F(ExchangeProof, WhatIsNoLongerSharedIsNotComparedAnyMore) {
  BeginRound();
  Layout layout = ThreeNodes()->layout;
  layout.epoch = layout.fence = 2;
  std::erase_if(layout.members, [](const Member& member) { return member.id == kC; });
  std::erase(layout.voters, kC);
  Step(NewLayouts{{*MakeView(std::move(layout))}});
  size_t asked = 0;
  for (int i = 0; i < 100; ++i) {
    Live(Millis(300));
    Compare([&](const Outbox::Send& send) {
      if (!std::holds_alternative<peer::CompareSums>(send.message.body)) return;
      EXPECT_EQ(send.to, kB) << "C left, and would keep what it is sent";
      ++asked;
      Step(FromPeer{send.to, node->mark(), {send.message.op, peer::CompareSumsReply{}}});
    });
  }
  EXPECT_GT(asked, 0u);
}

TEST_F(ExchangeProof, AMemberThatLeavesDuringAComparisonIsSentNoRow) {
  BeginRound();
  std::vector<Message> questions;  // about rows, which C has yet to answer
  for (int look = 0; look < 2; ++look) {
    Compare([&](const Outbox::Send& send) {
      if (const auto* sums = std::get_if<peer::CompareSums>(&send.message.body)) {
        Answer(send.to, send.message.op,
               send.to == kC ? DiffersAt(TokenOf("k"), *sums) : peer::CompareSumsReply{});
      } else if (std::holds_alternative<peer::CompareRows>(send.message.body)) {
        questions.push_back(send.message);
      }
    });
    TickAfter(Millis(500));
  }
  ASSERT_EQ(questions.size(), 1u);

  Layout layout = ThreeNodes()->layout;
  layout.epoch = layout.fence = 2;
  std::erase_if(layout.members, [](const Member& member) { return member.id == kC; });
  std::erase(layout.voters, kC);
  Step(NewLayouts{{*MakeView(std::move(layout))}});
  const peer::CompareRowsReply reply = {.covered_to = std::get<peer::CompareRows>(questions[0].body).end,
                                        .wanted = {RowKeyOf("k")}};
  Step(FromPeer{kC, node->mark(), {questions[0].op, reply}});
  Settle();
  for (const Outbox::Send& send : Sent())
    EXPECT_FALSE(std::holds_alternative<peer::StoreRow>(send.message.body));
}

}  // namespace
}  // namespace gyre
