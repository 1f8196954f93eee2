// Anti-entropy between nodes driven by hand: what differs is sent, once, and nothing else.
#include "server/core/repair/exchange/exchange.h"

#include <absl/functional/function_ref.h>
#include <algorithm>
#include <deque>
#include <gtest/gtest.h>
#include <map>

#include "ring/replication.h"
#include "server/core/node.h"
#include "storage/format/row_key.h"
#include "tests/server/core/turns.h"

namespace gyre {
namespace {

using Rows = std::map<std::string, RecordBytes>;

Token TokenOfKey(int key) { return TokenOf("k" + std::to_string(key)); }

std::string KeyOf(int key, uint32_t keyspace) {
  return MakeRowKey(keyspace, TokenOfKey(key).value, "k" + std::to_string(key));
}

// Some of the three nodes with rows in a map, messages that arrive in order, and a clock that jumps to the
// next deadline.
class Replicas {
 public:
  explicit Replicas(const std::vector<NodeId>& ids, NodeId filling = {},
                    std::shared_ptr<const View> view = ThreeNodes())
      : view_(std::move(view)) {
    for (const NodeId id : ids) {
      Side& side = sides_[id];
      side.node = std::make_unique<Node>(Node::Config{.self = id, .filling = id == filling},
                                         ActorClock(id.value, std::nullopt));
      Step(id, NewLayouts{{view_}});
    }
    for (const NodeId id : ids) {
      for (const NodeId peer : ids) {
        if (peer != id) Step(id, PeerUp{peer});
      }
    }
  }

  void Put(NodeId id, int key, const Record& record, uint32_t keyspace = 1) {
    sides_[id].rows[KeyOf(key, keyspace)] = Encoded(record);
  }
  Instant now() const { return now_; }
  const Rows& rows(NodeId id) { return sides_[id].rows; }
  bool filling(NodeId id) { return sides_[id].node->replica().refilling(); }
  const Exchange& exchange(NodeId id) { return sides_[id].node->exchange(); }
  uint64_t sent() {
    uint64_t sent = 0;
    for (const auto& [id, side] : sides_) sent += exchange(id).counters().records_sent;
    return sent;
  }
  void FillDisk(NodeId id) {
    Step(id, StoreHealth{absl::ResourceExhaustedError("the disk is full"), StoreHealth::Takes::kDeletes});
  }
  void DoubtSums(NodeId id, bool doubt) { sides_[id].in_doubt = doubt; }
  // As where a write is always in flight: the sums of `id` have a row that no page shows.
  void KeepInFlight(NodeId id, int key, uint32_t keyspace = 1) {
    sides_[id].in_flight[KeyOf(key, keyspace)] = Encoded(RecordOf("v", id, Timestamp(1)));
  }

  // Until node A, which compares with all others, ended `rounds` rounds more.
  void Rounds(uint64_t rounds) {
    const uint64_t end = exchange(kA).counters().rounds + rounds;
    Until([&] { return exchange(kA).counters().rounds >= end; });
  }

  // What `id` answers who asks for the repair of a range, and waits.
  absl::Status Repair(NodeId id, const TokenRange& range) {
    replies_.clear();
    Step(id, RepairNow{Ticket{1}, Now().steady + Seconds(9), range});
    Until([&] { return !replies_.empty(); });
    return replies_.empty() ? absl::InternalError("no answer") : replies_.front().result.status;
  }

 private:
  void Until(absl::FunctionRef<bool()> done) {
    for (int steps = 0; !done(); ++steps) {
      ASSERT_LT(steps, 100'000) << "it does not end";
      if (to_step_.empty()) {
        std::optional<Instant> next;
        for (const auto& [id, side] : sides_) {
          const std::optional<Instant> deadline = side.node->next_deadline();
          if (deadline) next = next ? std::min(*next, *deadline) : deadline;
        }
        now_ = std::max(now_, *next);
        for (auto& [id, side] : sides_) {
          side.node->Tick(Now(), side.out);
          Carry(id);
        }
      } else {
        auto [id, input] = std::move(to_step_.front());
        to_step_.pop_front();
        Step(id, std::move(input));
      }
    }
  }

  struct Side {
    std::unique_ptr<Node> node;
    Rows rows;
    Rows in_flight;
    Outbox out;
    bool in_doubt = false;
  };

  struct Now Now() const {
    return {.steady = now_,
            .wall_ms = 1'000'000 + static_cast<uint64_t>(now_.time_since_epoch().count() / 1000)};
  }

  void Step(NodeId id, Input input) {
    sides_[id].node->Step(Now(), std::move(input), sides_[id].out);
    Carry(id);
  }

  // Does at once what a node wants done; what that leads to is stepped later, in order.
  void Carry(NodeId id) {
    Side& side = sides_[id];
    Outbox out = std::exchange(side.out, {});
    for (const std::string& row_key : out.reads) {
      const auto row = side.rows.find(row_key);
      to_step_.emplace_back(id, RowRead{row_key, row == side.rows.end() ? nullptr : row->second});
    }
    for (PageRequest& request : out.page_reads) {
      peer::FetchPageReply reply = {.complete = true};
      for (auto row = side.rows.upper_bound(request.page.after);
           row != side.rows.end() && row->first < request.page.end; ++row) {
        if (reply.rows.size() == 3) {  // small pages, so that leaves take several
          reply.complete = false;
          break;
        }
        reply.rows.push_back({row->first, row->second});
      }
      to_step_.emplace_back(id, PageRead{std::move(request), std::move(reply)});
    }
    for (SumRequest& request : out.sum_reads) {
      SumsRead read = {.request = std::move(request)};
      for (const peer::Slice& slice : read.request.slices) {
        read.sums.push_back(side.in_doubt ? std::nullopt : std::optional(SumOf(side.rows, slice)));
        if (read.sums.back()) *read.sums.back() += SumOf(side.in_flight, slice);
      }
      if (!read.request.edges.empty()) SumBlocks(side.rows, read);
      to_step_.emplace_back(id, std::move(read));
    }
    if (!out.commits.empty() || out.actor || out.cuts) {
      for (const RowCommit& row : out.commits) side.rows[row.row_key] = row.after;
      to_step_.emplace_back(id, Committed{absl::OkStatus(), std::move(out.commits), out.actor, out.cuts,
                                          out.moves.has_value()});
    }
    for (Outbox::Reply& reply : out.replies) replies_.push_back(std::move(reply));
    for (Outbox::Send& send : out.sends) {
      if (sides_.contains(send.to))
        to_step_.emplace_back(send.to, FromPeer{id, {1}, std::move(send.message)});
    }
  }

  // An own question is answered with one block.
  static void SumBlocks(const Rows& rows, SumsRead& read) {
    const std::vector<std::string>& edges = read.request.edges;
    for (size_t i = 1; i < edges.size(); ++i) {
      RowHash& sum = read.sums.emplace_back().emplace();
      for (auto row = rows.lower_bound(edges[i - 1]); row != rows.lower_bound(edges[i]); ++row)
        sum += HashRow(row->first, *row->second);
    }
  }

  static RowHash SumOf(const Rows& rows, const peer::Slice& slice) {
    RowHash sum;
    const TokenRange range = {slice.begin, slice.end};
    const bool wraps = slice.end <= slice.begin;
    auto row = wraps ? rows.begin() : rows.lower_bound(RowKeyFloor(slice.keyspace, slice.begin.value + 1));
    for (; row != rows.end(); ++row) {
      RowKeyParts parts;
      ParseRowKey(row->first, parts);
      if (!wraps && parts.token > slice.end.value) break;
      if (range.Contains(Token{parts.token})) sum += HashRow(row->first, *row->second);
    }
    return sum;
  }

  std::shared_ptr<const View> view_;
  Instant now_{Seconds(1)};
  std::map<NodeId, Side> sides_;
  std::deque<std::pair<NodeId, Input>> to_step_;
  std::vector<Outbox::Reply> replies_;
};

TEST(Exchange, SendsNothingBetweenEqualReplicas) {
  Replicas pair({kA, kB});
  for (int key = 0; key < 200; ++key) {
    pair.Put(kA, key, RecordOf("same", kA, Timestamp(100)));
    pair.Put(kB, key, RecordOf("same", kA, Timestamp(100)));
  }
  pair.Rounds(2);
  EXPECT_EQ(pair.sent(), 0u);
  EXPECT_EQ(pair.exchange(kA).counters().records_compared, 0u);
  EXPECT_EQ(pair.exchange(kA).unequal(),
            1u);  // with the third node, which is not there, nothing was compared
}

TEST(Exchange, SendsEachRecordThatDiffersOnceAndToTheSideThatLacksIt) {
  Replicas pair({kA, kB});
  for (int key = 0; key < 300; ++key) {
    pair.Put(kA, key, RecordOf("old", kA, Timestamp(100)));
    pair.Put(kB, key, RecordOf("old", kA, Timestamp(100)));
  }
  for (int key = 0; key < 10; ++key) pair.Put(kA, key, RecordOf("new", kA, Timestamp(200)));   // newer at A
  for (int key = 10; key < 20; ++key) pair.Put(kB, key, RecordOf("new", kA, Timestamp(200)));  // newer at B
  for (int key = 300; key < 307; ++key) pair.Put(kA, key, RecordOf("only", kA, Timestamp(300)));  // only at A
  for (int key = 307; key < 314; ++key) pair.Put(kB, key, RecordOf("only", kB, Timestamp(300)));  // only at B
  pair.Rounds(3);
  EXPECT_EQ(pair.sent(), 34u);
  EXPECT_EQ(pair.rows(kA).size(), 314u);
  for (const auto& [row_key, record] : pair.rows(kA)) EXPECT_EQ(*pair.rows(kB).at(row_key), *record);
  pair.Rounds(2);
  EXPECT_EQ(pair.sent(), 34u);
}

TEST(Exchange, ConcurrentVersionsEndUpOnBothSides) {
  Replicas pair({kA, kB});
  pair.Put(kA, 1, RecordOf("a", kA, Timestamp(100)));
  pair.Put(kB, 1, RecordOf("b", kB, Timestamp(200)));
  pair.Rounds(3);
  const RecordBytes a = pair.rows(kA).begin()->second;
  EXPECT_EQ(*a, *pair.rows(kB).begin()->second);
  EXPECT_EQ(DecodeRecord(*a)->versions.size(), 2u);
  EXPECT_EQ(pair.sent(), 2u);  // B's; and what A's merge held beyond it
}

TEST(Exchange, ASumInDoubtProvesNothingAndMovesNothing) {
  Replicas pair({kA, kB});
  pair.Put(kA, 1, RecordOf("a", kA, Timestamp(100)));
  pair.DoubtSums(kB, true);
  pair.Rounds(2);
  EXPECT_EQ(pair.sent(), 0u);
  EXPECT_EQ(pair.exchange(kA).unequal(), 2u);
  pair.DoubtSums(kB, false);
  pair.Rounds(3);
  EXPECT_EQ(pair.sent(), 1u);
  EXPECT_EQ(pair.exchange(kA).unequal(), 1u);
}

// The pairs are compared at the same time, and a replica that is behind could be told by both others.
TEST(Exchange, TwoPeersNeverSendAReplicaTheSameRecord) {
  for (const NodeId behind : {kA, kB, kC}) {
    Replicas all({kA, kB, kC});
    for (int key = 0; key < 300; ++key) {
      for (const NodeId id : {kA, kB, kC}) {
        const bool missed = id == behind && key < 20;
        all.Put(id, key, missed ? RecordOf("old", kA, Timestamp(100)) : RecordOf("new", kA, Timestamp(200)));
      }
    }
    all.Rounds(4);
    EXPECT_EQ(all.sent(), 20u) << ToString(behind);
    for (const NodeId id : {kA, kB, kC}) {
      EXPECT_EQ(all.exchange(id).unequal(), 0u) << ToString(behind) << " at " << ToString(id);
      for (const auto& [row_key, record] : all.rows(id)) EXPECT_EQ(*all.rows(kA).at(row_key), *record);
    }
  }
}

// It compares with all others itself, while they compare with it.
TEST(Exchange, AFillingReplicaIsSentEachRecordOnce) {
  for (const NodeId filling : {kA, kB, kC}) {
    Replicas all({kA, kB, kC}, filling);
    for (int key = 0; key < 300; ++key) {
      for (const NodeId id : {kA, kB, kC}) {
        if (id != filling) all.Put(id, key, RecordOf("value", kA, Timestamp(100)));
      }
    }
    all.Rounds(6);
    EXPECT_EQ(all.sent(), 300u) << ToString(filling);
    EXPECT_FALSE(all.filling(filling)) << ToString(filling);
    for (const NodeId id : {kA, kB, kC}) EXPECT_EQ(all.exchange(id).unequal(), 0u) << ToString(filling);
  }
}

TEST(Exchange, ARefillNeedsNoSpaceOnItsSources) {
  Replicas all({kA, kB, kC}, kA);
  all.Put(kB, 1, RecordOf("missed", kB, Timestamp(100)));
  all.Put(kB, 2, RecordOf("tea", kB, Timestamp(100)));
  all.Put(kC, 2, RecordOf("milk", kC, Timestamp(50)));
  all.FillDisk(kC);
  all.Rounds(6);
  EXPECT_FALSE(all.filling(kA));
  EXPECT_EQ(all.rows(kA).size(), 2u);
  EXPECT_EQ(DecodeRecord(*all.rows(kA).at(KeyOf(2, 1)))->versions.size(), 2u);
  EXPECT_EQ(all.rows(kC).size(), 1u);
}

TEST(Exchange, APartitionThatIsNeverEqualDoesNotKeepAReplicaFilling) {
  Layout layout = ThreeNodes()->layout;
  layout.keyspaces.front().partition.until = "/";
  Replicas all({kA, kB, kC}, kA, *MakeView(layout));
  all.Put(kB, 1, RecordOf("value", kB, Timestamp(100)));
  all.KeepInFlight(kA, 1);
  all.Rounds(3);
  EXPECT_EQ(all.rows(kA).size(), 1u);
  EXPECT_FALSE(all.filling(kA));
}

TEST(Exchange, AHotKeyDoesNotKeepAReplicaFilling) {
  Replicas all({kA, kB, kC}, kA);
  all.Put(kB, 1, RecordOf("value", kB, Timestamp(100)));
  all.KeepInFlight(kA, 1);
  all.Rounds(3);
  EXPECT_EQ(all.rows(kA).size(), 1u);
  EXPECT_FALSE(all.filling(kA));
}

TEST(Exchange, AllRangesWaitForTheirSecondLookTogether) {
  std::vector<KeyspaceSpec> keyspaces(20);
  for (size_t i = 0; i < keyspaces.size(); ++i) keyspaces[i].name = std::to_string(i);
  Replicas pair({kA, kB}, {}, ThreeNodes(keyspaces));
  for (uint32_t keyspace = 1; keyspace <= 21; ++keyspace) pair.KeepInFlight(kA, 1, keyspace);
  const Instant begun = pair.now();
  pair.Rounds(1);
  EXPECT_EQ(pair.exchange(kA).unequal(), 2 * 21u);
  EXPECT_EQ(pair.now() - begun, RangeSurvey::kSecondLook);
}

// Each of the others must be told, once, whatever it hears from the third.
TEST(Exchange, AReplicaThatIsAheadSendsEachOtherOneCopy) {
  for (const NodeId ahead : {kA, kB, kC}) {
    Replicas all({kA, kB, kC});
    for (int key = 0; key < 300; ++key) {
      for (const NodeId id : {kA, kB, kC}) {
        const bool news = id == ahead && key < 20;
        all.Put(id, key, news ? RecordOf("new", kA, Timestamp(200)) : RecordOf("old", kA, Timestamp(100)));
      }
    }
    all.Rounds(4);
    EXPECT_EQ(all.sent(), 40u) << ToString(ahead);
    for (const NodeId id : {kA, kB, kC}) EXPECT_EQ(all.exchange(id).unequal(), 0u);
  }
}

TEST(Exchange, ARangeThatIsAskedForIsMadeEqualAndNoOther) {
  Replicas all({kA, kB, kC});
  all.Rounds(2);
  const TokenRange half = {Token{uint64_t{1} << 62}, Token{uint64_t{3} << 62}};
  uint64_t within = 0;
  for (int key = 0; key < 300; ++key) {
    all.Put(kA, key, RecordOf("value", kA, Timestamp(100)));
    if (half.Contains(TokenOfKey(key))) ++within;
  }
  EXPECT_EQ(all.Repair(kA, half), absl::OkStatus());
  EXPECT_EQ(all.sent(), 2 * within);
  for (const NodeId id : {kB, kC}) EXPECT_EQ(all.rows(id).size(), within);
  EXPECT_EQ(all.Repair(kC, half), absl::OkStatus());  // the others compare with it
  EXPECT_EQ(all.sent(), 2 * within);
}

// Each side has what the other lacks, so that the first comparison leaves something.
TEST(Exchange, ARangeWithSiblingsOnBothSidesIsMadeEqual) {
  for (const Timestamp of_b : {Timestamp(90), Timestamp(110)}) {
    Replicas all({kA, kB, kC});
    all.Rounds(2);
    for (int key = 0; key < 30; ++key) {
      all.Put(kA, key, RecordOf("a", kA, Timestamp(100)));
      all.Put(kB, key, RecordOf("b", kB, of_b));
    }
    EXPECT_EQ(all.Repair(kA, kWholeRing), absl::OkStatus());
    EXPECT_EQ(all.Repair(kB, kWholeRing), absl::OkStatus());
    for (const auto& [row_key, record] : all.rows(kA)) {
      for (const NodeId id : {kB, kC}) EXPECT_EQ(*all.rows(id).at(row_key), *record) << of_b.bits();
    }
  }
}

// Less wide than a leaf, with rows at both ends of the order on disk. Of three nodes two share it.
TEST(Exchange, ARangeAroundTheLastTokenIsMadeEqual) {
  constexpr uint64_t kHalf = uint64_t{1} << 47;
  const TokenRange around = {Token{0 - kHalf}, Token{kHalf - 1}};
  const std::shared_ptr<const View> view = ThreeNodes({{.name = "pairs", .n = 2}});
  std::vector<NodeId> pair;
  for (const ReplicaRange& range : Replication(view->ring, 2).Ranges()) {
    if (!range.Contains(kLastToken)) continue;
    for (const MemberIndex member : range.members) pair.push_back(view->ring.members()[member].id);
  }
  std::ranges::sort(pair);
  ASSERT_EQ(pair.size(), 2u);

  Replicas all({kA, kB, kC}, {}, view);
  all.Rounds(2);
  size_t before = 0;
  size_t behind = 0;
  for (int key = 0; before == 0 || behind == 0; ++key) {
    if (!around.Contains(TokenOfKey(key))) continue;
    ++(TokenOfKey(key).value >= kHalf ? before : behind);
    all.Put(pair[0], key, RecordOf("value", kA, Timestamp(100)), view->Keyspace("pairs")->id);
  }
  EXPECT_EQ(all.Repair(pair[0], around), absl::OkStatus());
  EXPECT_EQ(all.rows(pair[1]).size(), before + behind);
}

TEST(Exchange, ARangeIsRefusedBeforeThereIsALayout) {
  Node node(Node::Config{.self = kA}, ActorClock(kA.value, std::nullopt));
  Outbox out;
  node.Step({.steady = Instant(Seconds(1)), .wall_ms = 1000},
            RepairNow{Ticket{1}, Instant(Seconds(9)), kWholeRing}, out);
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_TRUE(absl::IsUnavailable(out.replies[0].result.status));
}

TEST(Exchange, WhoAsksForARangeHearsThatAReplicaIsAway) {
  Replicas pair({kA, kB});
  pair.Rounds(2);
  for (int key = 0; key < 30; ++key) pair.Put(kB, key, RecordOf("value", kA, Timestamp(100)));
  EXPECT_TRUE(absl::IsUnavailable(pair.Repair(kA, kWholeRing)));
  EXPECT_EQ(pair.rows(kA).size(), 30u);  // all the same
}

TEST(Exchange, WhoAsksForARangeHearsThatItWasNotCompared) {
  Replicas all({kA, kB, kC});
  all.Rounds(2);
  all.DoubtSums(kB, true);
  EXPECT_TRUE(absl::IsUnavailable(all.Repair(kA, kWholeRing)));
  all.DoubtSums(kB, false);
  EXPECT_EQ(all.Repair(kA, kWholeRing), absl::OkStatus());
}

// What is told to find the difference grows with the difference.
TEST(Exchange, HashesAreOfWhatDiffersOnly) {
  constexpr int kKeys = 20'000;
  for (const int differences : {0, 1, 100}) {
    Replicas pair({kA, kB});
    for (int key = 0; key < kKeys; ++key) {
      pair.Put(kA, key, RecordOf("same", kA, Timestamp(100)));
      pair.Put(
          kB, key,
          key < differences ? RecordOf("new", kA, Timestamp(200)) : RecordOf("same", kA, Timestamp(100)));
    }
    pair.Rounds(2);
    const ExchangeCounters& counters = pair.exchange(kA).counters();
    EXPECT_EQ(pair.sent(), static_cast<uint64_t>(differences));
    EXPECT_EQ(pair.exchange(kA).unequal(), 1u);  // the third node is not there
    // Four levels of 16 sums, twice at the leaf, and the rows of that.
    EXPECT_LE(counters.hash_bytes, 64u + static_cast<uint64_t>(differences) * 2600u);
    EXPECT_LE(counters.records_compared, static_cast<uint64_t>(differences) * 3u);
  }
}

}  // namespace
}  // namespace gyre
