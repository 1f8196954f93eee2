// What one node lists, and how it answers watchers.
#include "server/core/watch/sources.h"
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct ChangeFeedTest : NodeTest {
  void SetUp() override {
    cuts = {.confirmed = Timestamp(1000), .cut = Timestamp(1000), .all = Timestamp(1000)};
    NodeTest::SetUp();
  }
  // The one reply, whose position is kept.
  std::string Heard() {
    const CallResult reply = Reply();
    if (!reply.status.ok()) return absl::StatusCodeToString(reply.status.code());
    position = std::get<ChangesResult>(reply.result).position;
    std::string text = Describe(reply);
    std::erase(text, '"');
    return text;
  }
  std::string Ask() {
    Call(ChangesCall{.position = position});
    return Heard();
  }
  void Wait(ChangesCall call = {}) {
    call.wait_ms = 60'000;
    Call(std::move(call), Seconds(60));
  }
  void Arrives(const std::string& key, Timestamp counter = Timestamp(5000), uint32_t keyspace = kDefault) {
    Answer(kB, 0,
           peer::StoreRow{.row_key = MakeRowKey(keyspace, TokenOf(key).value, key),
                          .record = Encoded(RecordOf("v", kB, counter)),
                          .cut = Timestamp(1000),
                          .repair = true});
  }
  WatchNumbers numbers() const { return node->feed().numbers(); }

  std::string position;
};

TEST_F(ChangeFeedTest, AKeyspaceIsListedFromTheFirstQuestionUntilTenMinutesAfterTheLast) {
  Call(ChangesCall{.sources_only = true});
  Heard();
  Put(kPut);
  EXPECT_EQ(numbers().entries, 0u);
  EXPECT_EQ(Ask(), "OK changed:");
  Put({.key = "cart"});
  TickAfter(Seconds(599));
  EXPECT_EQ(Ask(), "OK changed: cart");
  TickAfter(Seconds(600));
  EXPECT_EQ(numbers().lists, 0u);
  EXPECT_EQ(numbers().bytes, 0u);
  EXPECT_EQ(Ask(), "OK gap");
}

TEST_F(ChangeFeedTest, ARepairedRowIsListedOnceAndOnlyWhenReadsSeeIt) {
  Ask();
  Arrives("cart");
  Arrives("cart");
  Answer(kB, 0,
         peer::StoreRow{.row_key = RowKeyOf("hint"),
                        .record = Encoded(RecordOf("v", kB, Timestamp(5000))),
                        .hint_for = kC});
  EXPECT_EQ(Ask(), "OK changed:");
  Commit();
  EXPECT_EQ(Ask(), "OK changed: cart");
}

TEST_F(ChangeFeedTest, AnOldRowIsListedIfItIsHealedAndNotInARefill) {
  Ask();
  Arrives("healed", Timestamp(900));
  Commit();
  EXPECT_EQ(Ask(), "OK changed: healed");
  filling = true;
  Restart(std::nullopt);
  Answer(
      kB, 0,
      peer::Heartbeat{{.confirmed = Timestamp(1000), .cut = Timestamp(1000), .gc_watermark = Timestamp(1000)},
                      {.wall_ms = kWallMs}});
  Ask();
  Arrives("old", Timestamp(900));
  Arrives("new");
  Commit();
  ASSERT_EQ(OnDisk("old").versions.size(), 1u);
  EXPECT_EQ(Ask(), "OK changed: new");
}

TEST_F(ChangeFeedTest, AnOldRowIsListedInARangeThatIsRefilledAlready) {
  filling = true;
  Restart(std::nullopt);
  Answer(
      kB, 0,
      peer::Heartbeat{{.confirmed = Timestamp(1000), .cut = Timestamp(1000), .gc_watermark = Timestamp(1000)},
                      {.wall_ms = kWallMs}});
  // This stands in for the anti-entropy round that would finish the range.
  const KeySpan range = {RowKeyOf("served"), RowKeyOf("served") + "~"};
  const_cast<Replica&>(node->replica()).state().OnRangesRefilled(KeySpans(std::vector{range}));
  Ask();
  Arrives("served", Timestamp(900));
  Arrives("unserved", Timestamp(900));
  Commit();
  EXPECT_EQ(Ask(), "OK changed: served");
}

TEST_F(ChangeFeedTest, AValueThatARefillDropsIsListedAlsoAfterItsEnd) {
  RequestRouter router(kOp);
  ChangeFeed feed(node->replica(), node->clock(), limits.watch_bytes, kA, kOp, router);
  TurnOfA of_a;
  feed.Ask(of_a.turn, {.id = 1}, {}, Instant(Seconds(2)));
  Committed batch;
  batch.rows.push_back({.row_key = RowKeyOf("cart"),
                        .before = Encoded(RecordOf("v", kB, Timestamp(900))),
                        .cause = RowCause::kVetted});
  feed.Committed(of_a.turn, batch);
  EXPECT_EQ(feed.numbers().entries, 1u);
}

TEST_F(ChangeFeedTest, AQuestionWaitsForItsOwnKeysForAtMostTenSeconds) {
  Wait({.prefix = "shop/"});
  Arrives("shop");
  Commit();
  EXPECT_EQ(out.replies.size(), 0u);
  for (const char* key : {"shop/a", "other", "shop/b"}) Arrives(key);
  Commit();
  EXPECT_EQ(Heard(), "OK changed: shop/a shop/b");

  Wait({.prefix = "a", .whole_key = true});
  Arrives("ab");
  Commit();
  TickAfter(Millis(9999));
  EXPECT_EQ(out.replies.size(), 0u);
  TickAfter(Millis(1));
  EXPECT_EQ(Heard(), "OK changed:");
  Wait({.prefix = "a", .whole_key = true});
  for (const char* key : {"a", "ac"}) Arrives(key);
  Commit();
  EXPECT_EQ(Heard(), "OK changed: a");
}

TEST_F(ChangeFeedTest, AFailedCommitAndARestartAreGaps) {
  Wait();
  Arrives("cart");
  Commit(absl::UnavailableError("the disk fails"));
  EXPECT_EQ(Heard(), "OK gap");
  EXPECT_EQ(Ask(), "OK changed:");
  Restart(std::nullopt);
  EXPECT_EQ(Ask(), "OK gap");
}

TEST_F(ChangeFeedTest, AForgedPositionIsAGapOrAnError) {
  Ask();
  const uint64_t list = DecodePosition(position).value_or(ListPosition{}).list;
  for (const ListPosition forged : {ListPosition{list, 1}, {list, UINT64_MAX}, {list + 1, 0}}) {
    position = EncodePosition(forged);
    EXPECT_EQ(Ask(), "OK gap");
  }
  position += "x";
  EXPECT_EQ(Ask(), "INVALID_ARGUMENT");
  Call(ChangesCall{.node = kB});
  EXPECT_EQ(Heard(), "UNAVAILABLE");
}

TEST_F(ChangeFeedTest, TheLongestListLosesItsOldestEntries) {
  limits.watch_bytes = 80;  // ten keys of four bytes
  Restart(std::nullopt, ThreeNodes({{.name = "quiet"}}));
  Call(ChangesCall{.keyspace = "quiet"});
  Heard();
  const std::string of_quiet = std::exchange(position, "");
  Ask();
  Arrives("rare", Timestamp(5000), kDefault + 1);
  for (int i = 1000; i < 1010; ++i) Arrives(std::to_string(i));
  Commit();
  EXPECT_EQ(numbers().bytes, 80u);
  EXPECT_EQ(Ask(), "OK overrun");
  Arrives("next");
  Commit();
  EXPECT_EQ(Ask(), "OK changed: next");
  Call(ChangesCall{.keyspace = "quiet", .position = of_quiet});
  EXPECT_EQ(Heard(), "OK changed: rare");
}

TEST_F(ChangeFeedTest, QuestionsAndTheRepliesOfOneTurnAreBounded) {
  for (size_t i = 0; i <= ChangesCall::kWaitingMax; ++i) Wait();
  EXPECT_EQ(Heard(), "RESOURCE_EXHAUSTED");
  for (int i = 10; i < 30; ++i) Arrives(std::string(4094, 'k') + std::to_string(i));
  Commit();
  std::map<size_t, int> by_keys;
  for (const Outbox::Reply& reply : std::exchange(out.replies, {})) {
    const auto& changes = std::get<ChangesResult>(reply.result.result);
    EXPECT_FALSE(changes.at_end);
    ++by_keys[changes.keys.size()];
    position = changes.position;
  }
  EXPECT_EQ(by_keys, (std::map<size_t, int>{{0, 960}, {16, 64}}));
  Tick();
  Call(ChangesCall{.position = position});
  EXPECT_EQ(std::get<ChangesResult>(Reply().result).keys.size(), 16u);
}

TEST_F(ChangeFeedTest, ANewLayoutADropAndAStopEndTheWait) {
  const std::shared_ptr<const View> more = ThreeNodes({{.name = "more"}});
  Call(ChangesCall{.keyspace = "more", .sources_version = SourcesVersionOf({more})});
  EXPECT_EQ(Heard(), "UNAVAILABLE") << "the watcher knows a newer layout";
  Wait({.sources_version = SourcesVersionOf(node->layouts())});
  Step(NewLayouts{{more}});
  EXPECT_NE(std::get<ChangesResult>(Reply().result).sources, nullptr);
  Wait({.keyspace = "more"});
  Step(NewLayouts{{*MakeView(*WithoutKeyspace(more->layout, "more"))}});
  EXPECT_EQ(Heard(), "INVALID_ARGUMENT");
  Wait();
  Step(Drain{});
  Tick();
  EXPECT_EQ(Heard(), "UNAVAILABLE");
}

TEST_F(ChangeFeedTest, ACancelledPollFreesItsPlace) {
  Wait();
  for (int i = 0; i < 2; ++i) Answer(kB, tickets, peer::Forward{ChangesCall{.wait_ms = 5000}, Seconds(9)});
  Answer(kC, tickets, peer::CancelPoll{});
  EXPECT_EQ(numbers().waiting, 2u);
  for (int i = 0; i < 2; ++i) Step(PollCancelled{{tickets}});
  EXPECT_EQ(Heard(), "CANCELLED");
  Answer(kB, tickets, peer::CancelPoll{});
  EXPECT_EQ(numbers().waiting, 0u);
}

TEST_F(ChangeFeedTest, ARelayedPollEndsByItsAnswerItsClientOrItsDeadline) {
  Sent();
  Wait({.node = kB, .relay = true});
  AnswerFirst(peer::ForwardReply{{.result = ChangesResult{.keys = {"cart"}, .at_end = true}}});
  EXPECT_EQ(Heard(), "OK changed: cart");
  Wait({.node = kB, .relay = true});
  Step(PollCancelled{{tickets}});
  Settle();
  EXPECT_EQ(Heard(), "CANCELLED");
  EXPECT_TRUE(std::holds_alternative<peer::CancelPoll>(Sent().at(1).message.body));
  Wait({.node = kB, .relay = true});
  TickAfter(Seconds(11));
  EXPECT_EQ(numbers().relayed, 1u);
  TickAfter(Seconds(1));
  EXPECT_EQ(Heard(), "UNAVAILABLE");
}

TEST_F(ChangeFeedTest, RelayedPollsAreBoundedMakeOneHopAndEndWithTheirLink) {
  Answer(kC, 1, peer::Forward{ChangesCall{.node = kB, .relay = true}, Seconds(1)});
  EXPECT_EQ(numbers().relayed, 0u);
  for (size_t i = 0; i <= ChangesCall::kRelayedMax; ++i) Wait({.node = kB, .relay = true});
  EXPECT_EQ(Heard(), "RESOURCE_EXHAUSTED");
  Step(PeerDown{kB});
  EXPECT_EQ(std::exchange(out.replies, {}).size(), ChangesCall::kRelayedMax);
  Wait({.node = kB, .relay = true});
  EXPECT_EQ(Heard(), "UNAVAILABLE");
}

// This node is in the east, B in the west, and C in the north, which has no copies.
struct RegionFeedTest : ChangeFeedTest {
  void SetUp() override {
    Layout layout = ThreeNodes({{.name = "local"}, {.name = "global"}})->layout;
    layout.regions = {"east", "west", "north"};
    for (size_t i = 0; i < 3; ++i) layout.members[i].region = layout.regions[i];
    for (KeyspaceSpec& keyspace : layout.keyspaces) {
      keyspace.n = 1;
      keyspace.regions = {{"west", 1}, {"east", 1}};
      keyspace.local_quorums = keyspace.name == "local";
    }
    Restart(std::nullopt, MakeView(layout).value());
  }
  // "REGION REPLICAS SOURCES", or the error's code.
  static std::string Told(const CallResult& reply) {
    if (!reply.status.ok()) return absl::StatusCodeToString(reply.status.code());
    const ChangesResult::Sources& sources = *std::get<ChangesResult>(reply.result).sources;
    std::string text = sources.region + " " + std::to_string(sources.replicas) + " ";
    for (const uint64_t id : sources.nodes) text += id == kA.value ? 'A' : id == kB.value ? 'B' : 'C';
    return text;
  }
};

TEST_F(RegionFeedTest, TheSourcesAreTheGroupOfTheNodeThatTheWatcherAsked) {
  Call(ChangesCall{.keyspace = "local", .relay = true});
  EXPECT_EQ(Told(Reply()), "east 1 A");
  Call(ChangesCall{.keyspace = "global", .relay = true});
  EXPECT_EQ(Told(Reply()), "east 2 AB");
  Sent();
  Answer(kC, 1, peer::Forward{ChangesCall{.keyspace = "local"}, Seconds(1)});
  EXPECT_EQ(Told(std::get<peer::ForwardReply>(Sent().at(0).message.body).result), "north 1 B");
}

TEST_F(RegionFeedTest, AnOldWatcherIsRefusedOnlyIfASourceIsDistant) {
  Call(ChangesCall{.keyspace = "local"});
  EXPECT_EQ(Told(Reply()), "east 1 A");
  Call(ChangesCall{.keyspace = "global"});
  EXPECT_EQ(Told(Reply()), "INVALID_ARGUMENT");
}

TEST_F(ChangeFeedTest, AKeyOrAPartitionHasOnlyItsReplicasAsSources) {
  const Layouts layouts = {ThreeNodes({{.name = "parts", .n = 2, .partition = {.until = "/"}}})};
  const KeyspaceSpec& parts = *layouts.view->Keyspace("parts");
  EXPECT_EQ(SourcesOf(layouts, parts, {.prefix = "shop"}).nodes.size(), 3u);
  EXPECT_EQ(SourcesOf(layouts, parts, {.prefix = "shop/"}).nodes.size(), 2u);
  EXPECT_EQ(SourcesOf(layouts, parts, {.prefix = "shop", .whole_key = true}).nodes.size(), 2u);
}

}  // namespace
}  // namespace gyre
