// A lane in a world that a test holds in its hands: what goes to disk when, and who is told when.
#include "server/lane/lane.h"

#include <gtest/gtest.h>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/format/row_key.h"
#include "tests/server/core/turns.h"

namespace gyre {
namespace {

constexpr uint64_t kWallMs = 1'700'000'000'000;

// Node A of three. Its disk does what it is told, when it is told.
class LaneTest : public testing::Test,
                 protected Clock,
                 protected Network,
                 protected Disk,
                 protected SlowWatch {
 protected:
  struct Sent {
    NodeId to;
    std::vector<Message> batch;
  };

  void SetUp() override {
    Turn(NewLayouts{{.view = ThreeNodes()}}, PeerUp{kB}, PeerUp{kC});
    // Until the peers have confirmed its clock, a put with W = 1 would read first.
    const peer::Heartbeat heartbeat = {.clock = {.wall_ms = kWallMs, .steady = now_, .echo = now_}};
    Turn(FromPeer{kB, {1}, {1, heartbeat}}, FromPeer{kC, {1}, {1, heartbeat}});
    EndCommit();  // the lease of its clock
    Forget();
  }

  template <typename... Inputs>
  void Turn(Inputs... inputs) {
    std::vector<Input> all;
    (all.push_back(std::move(inputs)), ...);
    lane_.Turn(all);
    EXPECT_TRUE(all.empty());
  }
  void EndCommit(absl::Status status = absl::OkStatus()) {
    ASSERT_FALSE(commits_.empty());
    Batch batch = std::exchange(commits_.front(), {});
    commits_.erase(commits_.begin());
    if (status.ok()) {
      for (const RowCommit& row : batch.rows) rows_[row.row_key] = row.after;
    }
    Turn(Committed{std::move(status), std::move(batch.rows), batch.actor});
  }
  void Forget() {
    sent_.clear();
    replies_.clear();
    reads_.clear();
    cached_reads_.clear();
    pages_.clear();
  }

  static std::string RowKeyOf(const std::string& key) { return MakeRowKey(1, TokenOf(key).value, key); }
  static ClientCall PutOf(uint64_t ticket, const std::string& key, const std::string& value) {
    return {{ticket},
            PutCall{.key = key, .value = value, .w = ReplicaCount{ReplicaCount::How::kOne, 0}},
            Instant(Seconds(10))};
  }
  static FromPeer StoreOf(OpId op, const std::string& key, const Record& record) {
    return {kB, {1}, {op, peer::StoreRow{.row_key = RowKeyOf(key), .record = Encoded(record)}}};
  }
  static FromPeer FetchOf(OpId op, const std::string& key) {
    return {kB, {1}, {op, peer::FetchRow{.row_key = RowKeyOf(key)}}};
  }
  // The codes of the StoreReplies that B was sent, by operation.
  std::map<OpId, absl::StatusCode> Confirmed() const {
    std::map<OpId, absl::StatusCode> confirmed;
    for (const Sent& sent : sent_) {
      for (const Message& message : sent.batch) {
        const auto* reply = std::get_if<peer::StoreReply>(&message.body);
        if (sent.to == kB && reply != nullptr) confirmed[message.op] = reply->code;
      }
    }
    return confirmed;
  }
  static Record Value(const RowCommit& row) { return *DecodeRecord(*row.after); }

  Now Read() override { return {.steady = now_, .wall_ms = kWallMs}; }
  void Send(NodeId to, LayoutMark, std::vector<Message> batch) override {
    sent_.push_back({to, std::move(batch)});
  }
  void Reply(std::vector<Outbox::Reply> replies) override {
    calls_in_flight_at_reply_ = stats_.Read().calls_in_flight;
    for (Outbox::Reply& reply : replies) replies_.push_back(std::move(reply));
  }
  void WantLayout(NodeId) override { ++layouts_wanted_; }
  void Took(std::vector<SlowWork> work) override {
    for (SlowWork& each : work) slow_.push_back(std::move(each));
  }
  std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(const std::string& row_key) override {
    if (uncached_.contains(row_key)) return std::nullopt;
    cached_reads_.push_back(row_key);
    return rows_[row_key];
  }
  bool ReadsWait() const override { return reads_wait_; }
  void ReadRows(std::vector<std::string> row_keys) override { reads_.push_back(std::move(row_keys)); }
  void RowsTaken(size_t bytes) override { taken_bytes_ += bytes; }
  void ReadPage(PageRequest request) override { pages_.push_back(std::move(request)); }
  void ReadSums(SumRequest) override {}
  void Commit(Batch batch) override { commits_.push_back(std::move(batch)); }

  Instant now_{Seconds(1)};
  bool reads_wait_ = true;
  std::set<std::string> uncached_;
  std::vector<std::string> cached_reads_;
  std::vector<PageRequest> pages_;
  size_t taken_bytes_ = 0;
  std::map<std::string, RecordBytes> rows_;
  std::vector<Batch> commits_;  // that have not ended
  std::vector<Sent> sent_;
  std::vector<Outbox::Reply> replies_;
  std::vector<std::vector<std::string>> reads_;
  int layouts_wanted_ = 0;
  uint64_t calls_in_flight_at_reply_ = 0;
  std::vector<SlowWork> slow_;
  LaneStats stats_;
  Lane lane_{Node::Config{.self = kA}, ActorClock(kA.value, std::nullopt),
             Runtime{*this, *this, *this, stats_, *this}};
};

// Gets of a node's own clients and its peers' alike: what was read leaves before more is read.
TEST_F(LaneTest, LargeRowsAreReadOverSeveralTurns) {
  constexpr int kRows = 100;
  const RecordBytes large = Encoded(RecordOf(std::string(1 << 20, 'v'), kA, Timestamp(5)));
  std::vector<Input> inputs;
  for (int i = 0; i < kRows; ++i) {
    rows_[RowKeyOf(std::to_string(i))] = large;
    inputs.push_back(FetchOf(static_cast<OpId>(i + 1), std::to_string(i)));
  }
  size_t answered = 0;
  int turns = 0;
  do {
    lane_.Turn(inputs);
    size_t now = 0;
    for (const Sent& sent : std::exchange(sent_, {})) now += sent.batch.size();
    EXPECT_LE(now, 16u);
    answered += now;
    ++turns;
    EXPECT_EQ(lane_.next_deadline() == Instant(), answered < kRows);
  } while (answered < kRows && turns < kRows);
  EXPECT_EQ(answered, static_cast<size_t>(kRows));
  EXPECT_EQ(turns, 7) << "16 rows in each";
}

TEST_F(LaneTest, WhileABatchIsOnItsWayTheNextGrows) {
  Turn(PutOf(1, "a", "1"));
  ASSERT_EQ(commits_.size(), 1u);
  EXPECT_EQ(commits_[0].rows.size(), 1u);
  Turn(PutOf(2, "b", "2"));
  Turn(PutOf(3, "c", "3"), PutOf(4, "a", "4"));
  EXPECT_EQ(commits_.size(), 1u);
  EXPECT_FALSE(lane_.idle());
  EndCommit();
  ASSERT_EQ(commits_.size(), 1u);
  EXPECT_EQ(commits_[0].rows.size(), 3u);
  EndCommit();
  EXPECT_TRUE(commits_.empty());
}

TEST_F(LaneTest, ABatchEndsAtItsLimitAndTheRestFollows) {
  Turn(PutOf(1, "first", "v"));  // so that the others wait
  constexpr size_t kValue = 1 << 20;
  for (int i = 0; i < 10; ++i) {
    const std::string key = "k" + std::to_string(i);
    Turn(StoreOf(static_cast<OpId>(100 + i), key, RecordOf(std::string(kValue, 'v'), kB, Timestamp(7))));
  }
  EndCommit();
  std::vector<size_t> rows;
  while (!commits_.empty()) {
    size_t bytes = 0;
    for (const RowCommit& row : commits_[0].rows) bytes += row.after->size();
    EXPECT_LE(bytes, Lane::kBatchBytesMax + kValue + 1000);
    rows.push_back(commits_[0].rows.size());
    EndCommit();
  }
  EXPECT_EQ(rows, (std::vector<size_t>{4, 4, 2}));
  EXPECT_EQ(Confirmed().size(), 10u);
}

TEST_F(LaneTest, OnlyALargeBatchStartsBeforeTheRestOfTheTurn) {
  // Two rows wait for the disk. A third arrives in the turn in which the batch before them ends.
  const auto rows_of_next_batch = [&](const std::string& key, size_t bytes) {
    const Record record = RecordOf(std::string(bytes, 'v'), kB, Timestamp(7));
    Turn(StoreOf(50, key + "0", record));
    Turn(StoreOf(51, key + "1", record), StoreOf(52, key + "2", record));
    Batch ended = std::exchange(commits_, {}).at(0);
    Turn(Committed{absl::OkStatus(), std::move(ended.rows), ended.actor}, StoreOf(53, key + "3", record));
    const size_t rows = commits_.at(0).rows.size();
    while (!commits_.empty()) EndCommit();
    return rows;
  };
  EXPECT_EQ(rows_of_next_batch("small", 100), 3U);
  EXPECT_EQ(rows_of_next_batch("large", Lane::kLargeBatchBytes), 2U);
}

TEST_F(LaneTest, AWriteIsConfirmedAlthoughTheRowThatItMetWasLostWithItsBatch) {
  Turn(StoreOf(50, "cart", RecordOf("milk", kC, Timestamp(9))));
  FromPeer checked = StoreOf(51, "cart", RecordOf("tea", kB, Timestamp(7)));
  std::get<peer::StoreRow>(checked.message.body).check = peer::OrderCheck::kAboveAll;
  Turn(std::move(checked));
  EndCommit(absl::UnavailableError("the disk has failed"));
  EndCommit();
  EXPECT_EQ(Confirmed(), (std::map<OpId, absl::StatusCode>{{50, absl::StatusCode::kUnavailable},
                                                           {51, absl::StatusCode::kOk}}));
}

TEST_F(LaneTest, NobodyIsToldBeforeItIsDurable) {
  Turn(PutOf(1, "mine", "v"), StoreOf(50, "theirs", RecordOf("v", kB, Timestamp(7))));
  EXPECT_TRUE(replies_.empty());
  EXPECT_TRUE(Confirmed().empty());
  ASSERT_EQ(sent_.size(), 2u) << "the other replicas store it meanwhile";
  EndCommit();
  ASSERT_EQ(replies_.size(), 1u);
  EXPECT_TRUE(replies_[0].result.status.ok());
  EXPECT_EQ(replies_[0].ticket.value, 1u);
  EXPECT_EQ(Confirmed(), (std::map<OpId, absl::StatusCode>{{50, absl::StatusCode::kOk}}));
}

TEST_F(LaneTest, NumbersAreRightWhenSomebodyIsTold) {
  Turn(PutOf(1, "k", "v"));
  EXPECT_EQ(stats_.Read().calls_in_flight, 1u);
  calls_in_flight_at_reply_ = 99;
  EndCommit();
  EXPECT_EQ(calls_in_flight_at_reply_, 0u);
}

TEST_F(LaneTest, AReadSeesOnlyWhatIsDurable) {
  Turn(PutOf(1, "k", "v"));
  Forget();
  Turn(FetchOf(60, "k"));
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_EQ(std::get<peer::FetchReply>(sent_[0].batch[0].body).record, nullptr);
  EndCommit();
  Forget();
  Turn(FetchOf(61, "k"));
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_NE(std::get<peer::FetchReply>(sent_[0].batch[0].body).record, nullptr);
}

// What waits was made on top of the batch that failed: it goes on top of what the disk holds instead, and
// only the first change of a row does.
TEST_F(LaneTest, AfterAFailedBatchWhatWaitsIsOnTopOfWhatTheDiskHolds) {
  Turn(StoreOf(1, "k", RecordOf("old", kB, Timestamp(5))));
  EndCommit();
  EndCommit();  // The node has raised its reach.
  const RecordBytes old = rows_.at(RowKeyOf("k"));
  Turn(StoreOf(2, "k", RecordOf("lost", kB, Timestamp(6))),
       StoreOf(3, "new", RecordOf("lost", kB, Timestamp(6))));
  Turn(StoreOf(4, "k", RecordOf("next", kB, Timestamp(7))),
       StoreOf(5, "new", RecordOf("next", kB, Timestamp(7))),
       StoreOf(6, "other", RecordOf("v", kB, Timestamp(7))));
  Turn(StoreOf(7, "k", RecordOf("last", kB, Timestamp(8))));
  Forget();
  EndCommit(absl::UnavailableError("input/output error"));
  EXPECT_EQ(Confirmed(), (std::map<OpId, absl::StatusCode>{{2, absl::StatusCode::kUnavailable},
                                                           {3, absl::StatusCode::kUnavailable}}));
  ASSERT_EQ(commits_.size(), 1u);
  const std::vector<RowCommit>& rows = commits_[0].rows;
  ASSERT_EQ(rows.size(), 4u);
  EXPECT_EQ(rows[0].before, old);
  EXPECT_EQ(Value(rows[0]).versions.at(0).value, "next");
  EXPECT_EQ(rows[1].before, nullptr);
  EXPECT_EQ(rows[2].before, nullptr);
  EXPECT_EQ(rows[3].row_key, RowKeyOf("k"));
  EXPECT_EQ(rows[3].before, rows[0].after) << "on top of the change before it";
  EndCommit();
  EXPECT_EQ(DecodeRecord(*rows_.at(RowKeyOf("k")))->versions.at(0).value, "last");
}

TEST_F(LaneTest, AfterAFailedBatchTheRowIsReadAnew) {
  Turn(StoreOf(1, "k", RecordOf("lost", kB, Timestamp(6))));
  EndCommit(absl::UnavailableError("input/output error"));
  Forget();
  Turn(FetchOf(2, "k"));
  EXPECT_EQ(cached_reads_, std::vector<std::string>{RowKeyOf("k")});
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_EQ(std::get<peer::FetchReply>(sent_[0].batch[0].body).record, nullptr);
}

TEST_F(LaneTest, EachPeerGetsOneBatchATurn) {
  Turn(PutOf(1, "a", "v"), PutOf(2, "b", "v"), FetchOf(70, "c"));
  ASSERT_EQ(sent_.size(), 2u);
  std::map<NodeId, size_t> messages;
  for (const Sent& sent : sent_) messages[sent.to] = sent.batch.size();
  EXPECT_EQ(messages, (std::map<NodeId, size_t>{{kB, 3}, {kC, 2}}));
}

TEST_F(LaneTest, ACachedRowDoesNotWaitForThoseOnDisk) {
  uncached_ = {RowKeyOf("a"), RowKeyOf("b")};
  const auto answered = [&] {
    std::vector<OpId> ops;
    for (const Sent& sent : std::exchange(sent_, {})) {
      for (const Message& message : sent.batch) ops.push_back(message.op);
    }
    return ops;
  };
  Turn(FetchOf(1, "a"), FetchOf(2, "b"), FetchOf(3, "a"), FetchOf(4, "cached"));
  EXPECT_EQ(reads_, (std::vector<std::vector<std::string>>{{RowKeyOf("a"), RowKeyOf("b")}}));
  EXPECT_EQ(answered(), std::vector<OpId>{4});
  EXPECT_EQ(stats_.Read().disk_reads_waiting, 2u);
  EXPECT_FALSE(lane_.idle());

  const RecordBytes record = Encoded(RecordOf("v", kB, Timestamp(7)));
  Turn(RowRead{RowKeyOf("b"), RecordBytes()}, RowRead{RowKeyOf("a"), record}, FetchOf(5, "cached"));
  EXPECT_EQ(answered(), (std::vector<OpId>{2, 1, 3, 5}));
  EXPECT_EQ(taken_bytes_, record->size());
  EXPECT_EQ(stats_.Read().disk_reads, 2u);
  EXPECT_EQ(stats_.Read().disk_reads_waiting, 0u);
  EXPECT_TRUE(lane_.idle());
}

TEST_F(LaneTest, ReadersThatDoNotWaitGetMostRowsOfABusyTurn) {
  const auto fetch = [&](const std::string& prefix) {
    Forget();
    std::vector<Input> inputs;
    for (OpId op = 1; op <= 20; ++op) inputs.emplace_back(FetchOf(op, prefix + std::to_string(op)));
    lane_.Turn(inputs);
  };
  fetch("slow");
  EXPECT_EQ(cached_reads_.size(), 20u);
  reads_wait_ = false;
  fetch("quick");
  EXPECT_EQ(cached_reads_.size(), Lane::kLooksMax);
  ASSERT_EQ(reads_.size(), 1u);
  ASSERT_EQ(reads_[0].size(), 20 - Lane::kLooksMax);

  Turn(RowRead{reads_[0][0], RecordBytes(), /*from_file=*/false}, RowRead{reads_[0][1], RecordBytes()},
       FetchOf(21, "next turn"));
  EXPECT_EQ(stats_.Read().cached_reads, 20 + Lane::kLooksMax + 2);
  EXPECT_EQ(stats_.Read().disk_reads, 1u);
}

TEST_F(LaneTest, ANewerLayoutIsAskedForOnceATurn) {
  FromPeer fetch = FetchOf(1, "a");
  fetch.layout.epoch = 2;
  Turn(fetch, fetch);
  EXPECT_EQ(layouts_wanted_, 1);
}

TEST_F(LaneTest, APageThatHasWaitedTooLongIsRefused) {
  const auto refused = [&] {
    std::vector<OpId> ops;
    for (const Sent& sent : sent_) {
      for (const Message& message : sent.batch) {
        const auto* reply = std::get_if<peer::FetchPageReply>(&message.body);
        if (reply != nullptr && reply->code == absl::StatusCode::kUnavailable) ops.push_back(message.op);
      }
    }
    return ops;
  };
  const peer::FetchPage page = {.after = RowKeyFloor(1, 0), .end = RowKeyFloor(1, 1)};
  for (OpId op = 1; op <= Lane::kClientsPagesMax + 1; ++op) Turn(FromPeer{kB, {1}, {op, page}, now_});
  now_ = now_ + Lane::kPageWaitMax;
  Turn(FetchOf(100, "key"));
  EXPECT_TRUE(refused().empty());
  now_ = now_ + Duration(1);
  Turn(FetchOf(101, "key"));
  EXPECT_EQ(refused(), std::vector<OpId>{Lane::kClientsPagesMax + 1});
}

}  // namespace
}  // namespace gyre
