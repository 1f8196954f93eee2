// In a strict keyspace a fallback stores the copy of a replica that is down, but does not count towards W.
#include <algorithm>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct StrictQuorum : testing::Test {
  static constexpr char kKeyspace[] = "strict";
  static constexpr size_t kDown = 2;  // Nodes 0 and 1 are the other replicas.
  static constexpr size_t kFallback = 3;

  StrictQuorum() {
    for (int i = 0; key.empty(); ++i) {
      if (std::ranges::max(c.ReplicasOf(KeyOf(i), kKeyspace)) < kFallback) key = KeyOf(i);
    }
    c.Run(Seconds(1));
    c.Kill(kDown);
    c.Run(Seconds(1));
  }

  CallResult Put() { return c.Ask(0, PutCall{.keyspace = kKeyspace, .key = key, .value = "milk"}); }
  void LoseStoresTo(size_t node) {
    c.SetFilter([node](size_t, size_t to, const Message& message) {
      return to != node || !std::holds_alternative<peer::StoreRow>(message.body);
    });
  }
  // By node, once the write has ended.
  std::vector<size_t> Hints() {
    c.Run(Seconds(5));
    return {c.RowsOnDisk(0, Table::kHints), c.RowsOnDisk(1, Table::kHints),
            c.RowsOnDisk(kFallback, Table::kHints)};
  }

  ScriptedCluster c{{.nodes = 4, .keyspaces = {{.name = kKeyspace, .strict = true}}}};
  std::string key;
};

TEST_F(StrictQuorum, TheFallbackDeliversItsCopyWithoutTheOtherReplicas) {
  const CallResult put = Put();
  ASSERT_EQ(put.status, absl::OkStatus());
  EXPECT_EQ(std::get<WriteResult>(put.result).acks, 2);
  EXPECT_EQ(std::get<WriteResult>(put.result).fallbacks, 0);
  EXPECT_EQ(Hints(), (std::vector<size_t>{0, 0, 1}));
  c.Kill(0);
  c.Kill(1);
  c.Start(kDown);
  EXPECT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(kDown) == 1; }));
}

TEST_F(StrictQuorum, TheFallbackDoesNotMakeUpForAReplicaThatHangs) {
  LoseStoresTo(1);
  EXPECT_EQ(Put().status.code(), absl::StatusCode::kUnknown);
}

TEST_F(StrictQuorum, AWriteIsRefusedWhileTwoReplicasAreDown) {
  c.Kill(1);
  c.Run(Seconds(1));
  EXPECT_EQ(Put().status.code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(c.RowsOnDisk(0) + c.RowsOnDisk(kFallback, Table::kHints), 0u);
}

TEST_F(StrictQuorum, IfTheFallbackHangsTheCoordinatorKeepsTheHint) {
  LoseStoresTo(kFallback);
  const Instant begun = c.now();
  EXPECT_EQ(Put().status, absl::OkStatus());
  EXPECT_LT(c.now() - begun, Millis(100));
  EXPECT_EQ(Hints(), (std::vector<size_t>{1, 0, 0}));
}

TEST_F(StrictQuorum, IfTheFallbackRefusesTheCoordinatorKeepsTheHint) {
  c.SetFilter([this](size_t from, size_t to, const Message& message) {
    if (to != kFallback || !std::holds_alternative<peer::StoreRow>(message.body)) return true;
    c.node(from).Push(FromPeer{c.node(to).id(),
                               c.core(from).mark(),
                               {message.op, peer::StoreReply{absl::StatusCode::kResourceExhausted}}});
    return false;
  });
  EXPECT_EQ(Put().status, absl::OkStatus());
  EXPECT_EQ(Hints(), (std::vector<size_t>{1, 0, 0}));
}

}  // namespace
}  // namespace gyre::cases
