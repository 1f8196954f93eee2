// Who must have a write that is acknowledged during a rebalance.
#include <algorithm>
#include <gtest/gtest.h>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Transfers and repairs would bring the row to a replica that the write has left out.
bool IsTransferOrRepair(const Message& message) {
  const auto* const store = std::get_if<peer::StoreRow>(&message.body);
  return (store != nullptr && store->repair) || std::holds_alternative<peer::FetchPage>(message.body) ||
         std::holds_alternative<peer::CompareRows>(message.body);
}

// Gets still ask the old replicas, so nodes 1 and 2 together would miss the put.
TEST(WriteInRebalance, NeedsAQuorumOfTheOldReplicasToo) {
  ScriptedCluster c({.nodes = 5, .members = 3});
  std::set<size_t> deaf = {1, 2};
  c.SetFilter([&](size_t, size_t to, const Message& message) {
    return !IsTransferOrRepair(message) &&
           !(deaf.contains(to) && std::holds_alternative<peer::StoreRow>(message.body));
  });
  c.BeginMove(c.WithMembers({0, 3, 4}));
  c.Run(Seconds(1));
  EXPECT_FALSE(c.Ask(0, PutCall{.key = "cart", .value = "milk"}).status.ok());
  for (const size_t node : {0, 3, 4}) EXPECT_EQ(c.RowsOnDisk(node), 1u) << node;
  deaf = {2};
  c.Put(0, {.key = "cart", .value = "tea"});
  EXPECT_TRUE(c.moving());
}

// Nodes 3 and 4 may fetch the range before the put has reached their sources.
TEST(WriteInRebalance, ThatBeganBeforeItGoesToTheNewReplicasToo) {
  ScriptedCluster c({.nodes = 5, .members = 3});
  c.SetFilter([](size_t, size_t, const Message& message) { return !IsTransferOrRepair(message); });
  c.SetDelay([](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::StoreRow>(message.body) ? Millis(300) : Millis(1);
  });
  std::optional<absl::Status> status;
  c.AskLater(0, PutCall{.key = "cart", .value = "milk", .w = kAll},
             [&](const CallResult& result) { status = result.status; });
  ASSERT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(0) == 1; }));
  ASSERT_FALSE(status.has_value());
  c.BeginMove(c.WithMembers({0, 3, 4}));
  ASSERT_TRUE(c.RunUntil([&] { return status.has_value(); }));
  EXPECT_EQ(status, absl::OkStatus());
  for (const size_t node : {3, 4}) EXPECT_EQ(c.RowsOnDisk(node), 1u) << node;
}

// Real nodes open their links to nodes 3 and 4 only once they have the layout.
TEST(WriteInRebalance, ThatBeganBeforeItWaitsForTheLinksToNewcomers) {
  for (const bool links_come : {true, false}) {
    ScriptedCluster c({.nodes = 5, .members = 3});
    c.Part({3, 4});
    c.Run(Seconds(1));
    c.SetDelay([](size_t, size_t, const Message& message) {
      return std::holds_alternative<peer::StoreRow>(message.body) ? Millis(300) : Millis(1);
    });
    std::optional<absl::Status> status;
    c.AskLater(0, PutCall{.key = "cart", .value = "milk"},
               [&](const CallResult& result) { status = result.status; });
    ASSERT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(0) == 1; }));
    c.BeginMove(c.WithMembers({0, 3, 4}));
    c.Run(Seconds(1));
    ASSERT_FALSE(status.has_value());
    if (links_come) c.Mend();
    ASSERT_TRUE(c.RunUntil([&] { return status.has_value(); }, Seconds(2)));
    EXPECT_EQ(status->code(), links_come ? absl::StatusCode::kOk : absl::StatusCode::kUnknown);
  }
}

// If node 4 were away at an abort, nobody would wait for its hints.
TEST(WriteInRebalance, LeavesNoHintForAnOldReplicaOnANewcomer) {
  ScriptedCluster c({.nodes = 5, .members = 4});
  std::vector<std::string> keys_of_3;
  for (int i = 0; i < 100; ++i) {
    if (std::ranges::count(c.ReplicasOf(KeyOf(i)), 3u) == 1) keys_of_3.push_back(KeyOf(i));
  }
  c.SetFilter([](size_t, size_t, const Message& message) { return !IsTransferOrRepair(message); });
  c.Kill(3);
  c.BeginMove(c.WithMembers({0, 1, 2, 3, 4}));
  c.Run(Seconds(1));
  for (const std::string& key : keys_of_3) c.Put(0, {.key = key, .value = "v"});
  c.Run(Seconds(1));
  ASSERT_TRUE(c.moving());
  EXPECT_GE(c.HintsHeld(), keys_of_3.size());
  EXPECT_EQ(c.RowsOnDisk(4, Table::kHints), 0u);
}

}  // namespace
}  // namespace gyre::cases
