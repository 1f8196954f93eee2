// Short rounds: what they cost, who coordinates them, and the trace that breaks without each of their rules.
#include <map>
#include <set>

#include "tests/cases/registers.h"

namespace gyre::cases {
namespace {

template <typename Request>
const Request* RequestIn(const Message& message) {
  const auto* const asked = std::get_if<peer::Propose>(&message.body);
  return asked == nullptr ? nullptr : std::get_if<Request>(&asked->request);
}
bool IsProposal(const Message& message) { return std::holds_alternative<peer::Propose>(message.body); }
bool IsOffer(const Message& message) { return RequestIn<peer::Offer>(message) != nullptr; }

struct ShortRounds : testing::Test, Registers {
  ShortRounds() {
    Put(a, "0");
    cluster.Run(Millis(100));
  }

  // Counts the messages between nodes that `calls` cause.
  int MessagesOf(const std::function<void()>& calls) {
    int messages = 0;
    hold = [&](size_t, size_t, const Message& message) {
      const bool is_for_call = message.op != 0 && KindOf(message.op) == OpKind::kCall;
      messages += is_for_call && !std::holds_alternative<peer::Heartbeat>(message.body) ? 1 : 0;
      return false;
    };
    calls();
    cluster.Run(Millis(100));
    hold = nullptr;
    return messages;
  }
  int OffersOf(const std::function<void()>& calls) {
    int offers = 0;
    hold = [&](size_t, size_t, const Message& message) {
      offers += IsOffer(message) ? 1 : 0;
      return false;
    };
    calls();
    hold = nullptr;
    return offers;
  }
  std::string ValueOnDisk(size_t node) {
    const Record shown = ShownRecord(cluster.OnDisk(node, "k", "r")).value();
    return shown.versions.empty() ? "absent" : shown.versions.front().value;
  }
  // From then on, anti-entropy copies no row.
  static bool IsRepair(const Message& message) { return KindOf(message.op) != OpKind::kCall; }
  // As `Ask` sends it, on the row that `node` has now.
  peer::Offer OfferTo(size_t node, std::string value) {
    const Node& sender = cluster.core(node == c ? b : c);
    const Timestamp ballot = BallotIn(1);
    return {.ballot = ballot,
            .base = cluster.OnDisk(node, "k", "r").seen.Highest().counter,
            .record = EncodeRegister({.version = FirstVersionOf(ballot), .value = std::move(value)}, ballot),
            .token = sender.acceptor().tokens().ReceivedFrom(cluster.node(node).id()),
            .cut = sender.replica().cuts().cut};
  }
};

TEST_F(ShortRounds, APutTakesFourMessagesAndAGetTwoAtEachReplica) {
  for (const size_t node : replicas) {
    EXPECT_EQ(MessagesOf([&] { Put(node, std::to_string(node)); }), 4);
    for (const size_t reader : replicas)
      EXPECT_EQ(MessagesOf([&] { EXPECT_EQ(Get(reader), std::to_string(node)); }), 2);
  }
}

TEST_F(ShortRounds, APutTakesOneRoundTrip) {
  cluster.SetDelay([](size_t, size_t, const Message&) { return Millis(30); });
  cluster.Run(Seconds(10));
  const Instant begun = cluster.now();
  Put(b, "x");
  EXPECT_LE(cluster.now() - begun, Millis(70));
}

TEST_F(ShortRounds, ARefusedConditionWritesNoRowEvenIfTheRowIsAbsentOrNotInMemory) {
  for (const size_t node : replicas) Restart(node);
  cluster.Run(Seconds(40));  // Until the floors of the restarts have ended.
  int rows_written = 0;
  cluster.OnDurable([&](size_t, const std::string&) { ++rows_written; });
  for (const size_t node : replicas) {
    const PutCall if_absent = {.keyspace = "r", .key = "k", .value = "mine", .if_version = 0};
    const PutCall if_version = {.keyspace = "r", .key = "absent", .value = "mine", .if_version = 5};
    for (const PutCall& put : {if_absent, if_version})
      EXPECT_EQ(cluster.Ask(node, put).status.code(), absl::StatusCode::kAborted);
  }
  cluster.Run(Millis(100));
  EXPECT_EQ(rows_written, 0);
}

TEST_F(ShortRounds, AGetAsksTheThirdReplicaIfTheSecondIsLateOrDiffers) {
  for (const size_t silent : {b, c}) {
    hold = [&](size_t, size_t to, const Message& message) { return to == silent && IsProposal(message); };
    for (int get = 0; get < 20; ++get) {
      const Instant begun = cluster.now();
      EXPECT_EQ(Get(a), "0");
      EXPECT_LT(cluster.now() - begun, Millis(40));
    }
  }
  hold = [&](size_t, size_t, const Message& message) { return IsRepair(message); };
  const Timestamp ballot = BallotIn(1);
  ASSERT_TRUE(Accepts(b, ballot, "new") && Accepts(c, ballot, "new"));
  EXPECT_EQ(Get(a), "new");
  EXPECT_EQ(cluster.core(a).consensus().decided, 1U) << "only the first put";
}

TEST_F(ShortRounds, AWriteDoesNotWaitForItsCoordinatorsDisk) {
  cluster.Run(Seconds(2));  // The next promise needs a new reach.
  cluster.node(b).StallDiskUntil(cluster.now() + Seconds(60));
  const Instant begun = cluster.now();
  Put(b, "x");
  EXPECT_LT(cluster.now() - begun, Millis(40));
}

// Rules 1 and 2.
TEST_F(ShortRounds, AnOfferOnAStaleBaseIsStoredNowhere) {
  hold = [&](size_t, size_t, const Message& message) { return IsRepair(message); };
  const Timestamp ballot = BallotIn(0);
  ASSERT_TRUE(Accepts(b, ballot, "10") && Accepts(c, ballot, "10"));
  int offers = 0;
  hold = [&](size_t from, size_t, const Message& message) {
    offers += IsOffer(message) ? 1 : 0;
    return IsRepair(message) || (from == a && IsProposal(message) && !IsOffer(message));
  };
  cluster.Run(Millis(100));
  const absl::Status status = cluster.Ask(a, AddOf(1)).status;
  EXPECT_EQ(offers, 2);
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable) << "it is certain that nothing was changed";
  EXPECT_EQ(ValueOnDisk(a), "0");
  EXPECT_EQ(ValueOnDisk(b), "10");
  EXPECT_EQ(ValueOnDisk(c), "10");
  hold = nullptr;
  EXPECT_EQ(std::get<WriteResult>(cluster.Ask(a, AddOf(2)).result).sum, 11);
}

// Rule 3. C stores the offer, and B refuses it.
TEST_F(ShortRounds, ARefusedOfferIsFollowedByANewBallot) {
  hold = [&](size_t, size_t, const Message& message) { return IsRepair(message); };
  ASSERT_TRUE(Accepts(b, BallotIn(0), "10"));
  cluster.Run(Millis(100));
  std::map<Timestamp, std::set<std::string>> rows;
  hold = [&](size_t from, size_t, const Message& message) {
    const auto note = [&](const auto* sent) {
      if (sent != nullptr) rows[BallotOf(sent->record)].insert(*sent->record);
    };
    note(RequestIn<peer::Offer>(message));
    note(RequestIn<peer::Accept>(message));
    return IsRepair(message) || from == c;
  };
  EXPECT_EQ(std::get<WriteResult>(cluster.Ask(a, AddOf(1)).result).sum, 11);
  EXPECT_EQ(rows.size(), 2U);
  for (const auto& [ballot, of_ballot] : rows) EXPECT_EQ(of_ballot.size(), 1U);
}

TEST_F(ShortRounds, APeerThatRefusesAnOfferGetsTheRowHoweverLateItsRefusalIs) {
  for (const Duration delay : {Duration{100}, Millis(10), Millis(100)}) {
    cluster.SetDelay([&](size_t from, size_t, const Message&) { return from == c ? delay : Duration(500); });
    hold = [&](size_t, size_t, const Message& message) {
      return IsRepair(message) || std::holds_alternative<peer::Reach>(message.body);
    };
    cluster.node(a).Push(
        FromPeer{cluster.node(c).id(), cluster.core(c).mark(), {0, peer::Reach{.votes = true, .token = 1}}});
    if (delay == Millis(10)) cluster.node(a).SetCommitMax(Millis(50));
    Put(a, std::to_string(delay.count()));
    cluster.Run(Millis(200));
    EXPECT_EQ(ValueOnDisk(c), std::to_string(delay.count()));
  }
}

// Rule 4.
TEST_F(ShortRounds, AnOfferDoesNotOutliveItsSendersStore) {
  hold = [](size_t, size_t, const Message& message) { return IsOffer(message); };
  PutLater(a, "late");
  cluster.Run(Millis(50));
  ASSERT_EQ(held.size(), 2U);
  LoseStore(a);
  ASSERT_TRUE(GetsVote(a));
  ASSERT_LT(cluster.core(b).replica().watermarks().write_bound(),
            RequestIn<peer::Offer>(held[0].second.message)->ballot);
  Release();
  cluster.Run(Millis(50));
  EXPECT_EQ(ValueOnDisk(b), "0");
  EXPECT_EQ(ValueOnDisk(c), "0");
}

// A node that notices that it is an older copy keeps its links.
TEST_F(ShortRounds, AQuestionRevokesTheTokenEvenIfTheOfferIsAlreadyWaiting) {
  cluster.Run(Seconds(2));
  cluster.node(b).StallDiskUntil(cluster.now() + Millis(50));
  const peer::Propose offer = {row_key, OfferTo(b, "late")};
  const NodeId sender = cluster.node(c).id();
  cluster.node(b).Push(FromPeer{sender, cluster.core(c).mark(), {kOwnOp, offer}});
  cluster.Run(Millis(10));
  cluster.node(b).Push(FromPeer{sender, cluster.core(c).mark(), {0, peer::Reach{.votes = false, .asks = 1}}});
  cluster.Run(Millis(100));
  EXPECT_EQ(ValueOnDisk(b), "0");
  EXPECT_EQ(Ask(b, OfferTo(b, "with the new token")).result, peer::VoteResult::kGranted);
}

// Rule 5.
TEST_F(ShortRounds, ALateOfferDoesNotBringBackACollectedValue) {
  const peer::Offer before = OfferTo(b, "0");
  cluster.Delete(a, {.keyspace = "r", .key = "k"});
  ASSERT_TRUE(cluster.RunUntilCollected());
  peer::Offer late_offer = OfferTo(b, "0");
  late_offer.base = before.base;
  late_offer.cut = before.cut;
  EXPECT_EQ(Ask(b, late_offer).result, peer::VoteResult::kOutbid);
  EXPECT_EQ(cluster.RowsOnDisk(b), 0U);
  EXPECT_EQ(Ask(c, OfferTo(c, "new")).result, peer::VoteResult::kGranted);
}

// Rule 6. tests/server/rpc has the type on the wire.
TEST_F(ShortRounds, NoOfferIsMadeBesideAReplicaThatHasSentNoToken) {
  EXPECT_EQ(OffersOf([&] { Put(a, "x"); }), 2);
  cluster.Run(Millis(50));
  cluster.node(a).Push(
      FromPeer{cluster.node(c).id(), cluster.core(c).mark(), {0, peer::Reach{.votes = true}}});
  int rows_without_prepare = 0;
  hold = [&](size_t, size_t, const Message& message) {
    rows_without_prepare += IsOffer(message) ? 1 : 0;
    return std::holds_alternative<peer::Reach>(message.body);
  };
  Put(a, "y");
  EXPECT_EQ(rows_without_prepare, 0);
}

TEST_F(ShortRounds, ARoundBecomesOrdinaryIfATokenIsWithdrawnBeforeItsOffer) {
  cluster.Run(Seconds(2));  // The next promise waits for a new reach.
  cluster.node(a).StallDiskUntil(cluster.now() + Millis(5));
  int rows_without_prepare = 0;
  hold = [&](size_t, size_t, const Message& message) {
    rows_without_prepare += IsOffer(message) ? 1 : 0;
    return std::holds_alternative<peer::Reach>(message.body);
  };
  PutLater(a, "x");
  cluster.Run(Millis(2));
  cluster.node(a).Push(
      FromPeer{cluster.node(c).id(), cluster.core(c).mark(), {0, peer::Reach{.votes = true}}});
  cluster.Run(Millis(100));
  EXPECT_EQ(late, absl::OkStatus());
  EXPECT_EQ(rows_without_prepare, 0);
}

TEST_F(ShortRounds, ARebalanceEndsThemAndRefusesLateOffers) {
  const LayoutMark before = cluster.core(c).mark();
  const peer::Offer offer = OfferTo(b, "late");
  Layout next = cluster.view().layout;
  next.members[c].id = cluster.node(spare).id();
  std::ranges::sort(next.members, {}, &Member::id);
  cluster.node(spare).Push(ControlMoves{.paused = true});
  cluster.BeginMove(next);
  cluster.Run(Millis(50));
  EXPECT_EQ(Ask(b, offer, before).result, peer::VoteResult::kOtherLayout);
  EXPECT_EQ(OffersOf([&] { Put(a, "x"); }), 0);
}

TEST_F(ShortRounds, TwoOfFiveReplicasAreNoMajority) {
  Registers five(5);
  five.Put(five.a, "x");
  five.cluster.Run(Seconds(2));
  five.hold = [](size_t, size_t, const Message& message) { return IsOffer(message); };
  five.Put(five.a, "y");
  EXPECT_TRUE(five.held.empty());
}

TEST_F(ShortRounds, ARepeatedOfferIsNeitherStoredNorRefusedForCertain) {
  const peer::Offer offer = OfferTo(b, "x");
  EXPECT_EQ(Ask(b, offer).result, peer::VoteResult::kGranted);
  EXPECT_EQ(Ask(b, offer).result, peer::VoteResult::kFailed);
}

// The promise for the offer overflows the table, which raises the blanket promise above the offer's own
// ballot.
TEST_F(ShortRounds, AnOfferThatIsStoredIsConfirmedEvenIfThePromisesOverflow) {
  const peer::Offer offer = OfferTo(b, "x");
  const uint32_t keyspace = cluster.view().Keyspace("r")->id;
  const auto promise = [&](int number) {
    const std::string key = std::to_string(10'000 + number) + std::string(4000, 'k');
    const peer::Propose prepare = {MakeRowKey(keyspace, TokenOf(key).value, key),
                                   peer::Prepare{offer.ballot}};
    cluster.node(b).Push(FromPeer{cluster.node(c).id(), cluster.core(c).mark(), {0, prepare}});
  };
  constexpr int kPromisesThatFit = (16 << 20) / (64 + kRowKeyPrefixBytes + 4005);
  for (int number = 0; number <= kPromisesThatFit; ++number) promise(number);
  cluster.Run(Millis(200));
  ASSERT_LT(cluster.core(b).acceptor().Bar(row_key), offer.ballot);
  EXPECT_EQ(Ask(b, offer).result, peer::VoteResult::kGranted);
  EXPECT_GT(cluster.core(b).acceptor().Bar(row_key), offer.ballot);
}

TEST_F(ShortRounds, OffersDoNotPileUpBehindAHungDisk) {
  cluster.node(b).StallDiskUntil(cluster.now() + Seconds(60));
  const peer::Propose offer = {row_key, OfferTo(b, std::string(1 << 20, 'v'))};
  for (OpId op = 1; op <= 64; ++op)
    cluster.node(b).Push(FromPeer{cluster.node(c).id(), cluster.core(c).mark(), {op, offer}});
  EXPECT_EQ(Ask(b, offer.request).result, peer::VoteResult::kBusy);
}

TEST_F(ShortRounds, AnOfferThatAPeerFailsToConfirmMayHaveBeenStored) {
  hold = [&](size_t, size_t to, const Message&) { return to == b; };
  PutLater(b, "x");
  cluster.Run(Millis(50));
  CutOff(b);
  ASSERT_TRUE(cluster.RunUntil([&] { return late.has_value(); }));
  EXPECT_EQ(late->code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Get(a), "x");
}

TEST_F(ShortRounds, AReplicaForwardsAKeyOnlyWhileAnotherNodeIsWritingIt) {
  const auto decided_by = [&](size_t node) { return cluster.core(node).consensus().decided; };
  Put(b, "1");
  EXPECT_EQ(decided_by(b), 1U);
  EXPECT_TRUE(cluster.Ask(c, PutOf("2")).forwarded);
  Put(b, "3");
  EXPECT_EQ(decided_by(a), 3U);
  cluster.Run(RivalProposals::kQuietAfter + Millis(10));
  EXPECT_FALSE(cluster.Ask(c, PutOf("4")).forwarded);
  EXPECT_EQ(decided_by(c), 1U);
}

// A row lists only 64 writes, so a write whose outcome was in doubt would soon be forgotten.
TEST_F(ShortRounds, CrowdsThatMeetAtAllReplicasAreEachCountedOnceAndNoneFails) {
  constexpr int kBursts = 200;
  constexpr int kEach = 100;
  std::map<absl::StatusCode, int> codes;
  for (int burst = 0; burst < kBursts; ++burst) {
    for (const size_t node : replicas) {
      for (int add = 0; add < kEach; ++add) {
        cluster.AskLater(node, PutCall{.keyspace = "r", .key = "k", .delta = 1},
                         [&](const CallResult& result) { ++codes[result.status.code()]; });
      }
      cluster.Run(Duration(burst * 7 % 400));
    }
    cluster.Run(Millis(200));
  }
  EXPECT_EQ(codes, (std::map<absl::StatusCode, int>{{absl::StatusCode::kOk, 3 * kBursts * kEach}}));
  EXPECT_EQ(Get(a), std::to_string(3 * kBursts * kEach));
}

}  // namespace
}  // namespace gyre::cases
