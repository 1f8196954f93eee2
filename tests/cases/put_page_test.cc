// A page of puts is as durable as a put, and is refused wherever a put would have to do more.
#include <algorithm>

#include "server/core/replica/span_probes.h"
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct PutPageTest : testing::Test {
  static constexpr size_t kKeys = 200;

  explicit PutPageTest(ScriptedCluster::Options options = {}) : cluster(std::move(options)) {
    for (size_t i = 0; i < kKeys; ++i)
      page.puts.push_back({.key = KeyOf(static_cast<int>(i)), .value = "milk", .write_id = {1, i + 1}});
    std::ranges::sort(page.puts, {}, [&](const PutPageCall::Put& put) { return cluster.RowKeyOf(put.key); });
    key = page.puts[7].key;
    cluster.Run(Seconds(2));
  }
  absl::StatusCode Send() { return cluster.Ask(0, page).status.code(); }
  void LosePages() {
    cluster.SetFilter([](size_t, size_t, const Message& message) {
      return !std::holds_alternative<peer::StorePage>(message.body);
    });
  }

  ScriptedCluster cluster;
  PutPageCall page;
  std::string key;  // one of the page
};

struct PutPageWithSpareTest : PutPageTest {
  PutPageWithSpareTest() : PutPageTest({.nodes = 4, .members = 3}) {}
};

TEST_F(PutPageTest, IsOnAllDisksWhenItIsAnswered) {
  page.puts[7].expires_ms = kYear2023Ms + 3'600'000;
  const Actor actor = cluster.core(0).replica().clock().actor();
  ASSERT_EQ(Send(), absl::StatusCode::kOk);
  for (size_t node = 0; node < 3; ++node) {
    EXPECT_EQ(cluster.RowsOnDisk(node), kKeys);
    EXPECT_EQ(cluster.OnDisk(node, key).versions.at(0).expires_ms, page.puts[7].expires_ms);
    EXPECT_EQ(cluster.core(node).replica().rows().size(), 0U) << "the row cache is for clients";
  }
  cluster.Quiesce();
  EXPECT_EQ(cluster.core(0).replica().clock().actor(), actor);
}

TEST_F(PutPageTest, IsRefusedIfItsCoordinatorHasOneOfTheRows) {
  cluster.Put(0, {.key = key, .value = "bread", .w = kAll});
  cluster.Kill(0);  // so that only the disk has it
  cluster.Start(0);
  cluster.Quiesce();
  EXPECT_EQ(Send(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(cluster.RowsOnDisk(0), 1U);
}

TEST_F(PutPageTest, IsRefusedIfOneOfTheRowsIsOnItsWayToTheDisk) {
  cluster.node(0).SetCommitMax(Millis(300));
  cluster.AskLater(0, PutCall{.key = key, .value = "bread"}, [](const CallResult&) {});
  cluster.SetFilter([](size_t, size_t, const Message& message) {
    return !std::holds_alternative<peer::StoreRow>(message.body);
  });
  for (int i = 0; i < 10'000 && cluster.core(0).replica().commits_begun() == 0; ++i)
    cluster.Run(Duration(100));
  ASSERT_EQ(cluster.RowsOnDisk(0), 0U);
  EXPECT_EQ(Send(), absl::StatusCode::kFailedPrecondition);
  cluster.SetFilter(nullptr);
  cluster.Quiesce();
  EXPECT_EQ(cluster.Values(0, key), std::vector<std::string>{"bread"});
}

TEST_F(PutPageTest, AReplicaMergesItWithWhatItHas) {
  Record record;
  ApplyPut(record,
           {.dot = {{kStranger, 1}, Timestamp::FromMillis(cluster.node(1).Time().wall_ms)}, .value = "bread"},
           nullptr, ConflictRule::kSiblings);
  // It arrives between the replica's first probe and the page.
  cluster.SetFilter([&](size_t, size_t to, const Message& message) {
    if (to == 1 && std::holds_alternative<peer::StorePage>(message.body)) {
      const peer::StoreRow store = {cluster.RowKeyOf(key),
                                    std::make_shared<const std::string>(EncodeRecord(record))};
      cluster.node(1).Push(FromPeer{cluster.node(2).id(), cluster.core(2).mark(), {0, store}});
    }
    return true;
  });
  ASSERT_EQ(Send(), absl::StatusCode::kOk);
  EXPECT_EQ(cluster.RowsOnDisk(1), kKeys);
  ASSERT_EQ(cluster.OnDisk(1, key).versions.size(), 2U);
  EXPECT_EQ(cluster.OnDisk(1, key).versions.back().value, "bread");
}

TEST_F(PutPageTest, AReplicaThatDiesIsOwedHints) {
  cluster.Kill(2);
  ASSERT_EQ(Send(), absl::StatusCode::kOk);
  cluster.Run(Seconds(1));
  EXPECT_EQ(cluster.HintsHeld(), kKeys);
  cluster.Start(2);
  cluster.Quiesce();
  EXPECT_EQ(cluster.RowsOnDisk(2), kKeys);
}

TEST_F(PutPageTest, FullDisksDoNotConfirm) {
  cluster.node(1).SetDiskFull(true);
  cluster.node(2).SetDiskFull(true);
  EXPECT_EQ(Send(), absl::StatusCode::kUnknown);
}

TEST_F(PutPageTest, APutCanRetryARowWhoseOutcomeIsUnknown) {
  LosePages();
  ASSERT_EQ(Send(), absl::StatusCode::kUnknown);
  cluster.Put(1, {.key = key, .value = "milk", .write_id = page.puts[7].write_id, .retry = true});
  cluster.Quiesce();
  EXPECT_EQ(cluster.Values(2, key), std::vector<std::string>{"milk"});
}

TEST_F(PutPageTest, IsRefusedByANodeThatRefills) {
  cluster.SetFilter([](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::Heartbeat>(message.body);
  });
  cluster.Kill(0);
  cluster.node(0).LoseDisk();
  cluster.Start(0);
  cluster.Run(Seconds(2));
  EXPECT_NE(cluster.Ask(0, page).status.message().find("still fetching"), std::string::npos);
}

TEST_F(PutPageTest, WrongRowsChangeNothing) {
  std::vector<PutPageCall> wrong(5, page);
  wrong[0].puts.clear();
  wrong[1].puts[8] = page.puts[7];
  wrong[2].puts[8].write_id = {};
  wrong[3].puts[8].key.clear();
  wrong[4].puts[8].value.resize(PutPageCall::kBytesMax);
  for (const PutPageCall& call : wrong)
    EXPECT_EQ(cluster.Ask(0, call).status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(cluster.RowsOnDisk(0), 0U);
}

TEST_F(PutPageWithSpareTest, ARebalanceEndsItAndRefusesTheNext) {
  LosePages();
  absl::Status status;
  cluster.AskLater(0, page, [&](const CallResult& result) { status = result.status; }, Seconds(30));
  cluster.Run(Millis(100));
  cluster.BeginMove(cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(cluster.RunUntil([&] { return absl::IsUnknown(status); }, Seconds(1)));
  EXPECT_NE(cluster.Ask(0, page).status.message().find("rebalance"), std::string::npos);
  ASSERT_TRUE(cluster.RunUntilMoved());
  EXPECT_NE(cluster.Ask(0, page).status.message().find("different replicas"), std::string::npos);
}

TEST(SpanProbes, ACommitWithinTheSpanMakesTheAnswerVoid) {
  const std::vector<Row> rows = {{"b", nullptr}, {"d", nullptr}};
  SpanProbes probes;
  for (const std::string committed : {"a", "b", "c", "d", "da"}) {
    probes.Begin(NodeId{1}, 1, rows);
    probes.Committed(std::vector<RowCommit>{{.row_key = committed}});
    EXPECT_EQ(probes.EndsEmpty(1, {}), committed == "a" || committed == "da") << committed;
  }
  probes.Begin(NodeId{1}, 1, rows);
  EXPECT_FALSE(probes.EndsEmpty(1, {.code = absl::StatusCode::kDataLoss}));
}

}  // namespace
}  // namespace gyre::cases
