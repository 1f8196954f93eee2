// Two replicas of some keys have missed a put, which the third and a fallback acknowledged. They are back,
// but their hints are not.
#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct AfterOutage : testing::Test {
  static constexpr size_t kCurrent = 2;  // Nodes 0 and 1 are the stale replicas.
  static constexpr size_t kFallback = 3;

  AfterOutage() {
    for (int i = 0; keys.size() < 20; ++i) {
      if (std::ranges::count(c.ReplicasOf(KeyOf(i)), kFallback) == 0) keys.push_back(KeyOf(i));
    }
    c.Run(Seconds(1));
  }

  static bool IsRepair(const Message& message) {
    return !std::holds_alternative<peer::Heartbeat>(message.body) && KindOf(message.op) != OpKind::kCall;
  }

  // The node that has the values answers last, and no repair brings them.
  void MissPuts(bool crash) {
    if (crash) {
      for (const size_t node : {0u, 1u}) c.Kill(node);
    } else {
      c.Part({0, 1});
    }
    c.Run(Millis(100));
    for (const std::string& key : keys) c.Put(kCurrent, {.key = key, .value = "ada"});
    c.SetFilter([](size_t, size_t, const Message& message) { return !IsRepair(message); });
    c.SetDelay([](size_t from, size_t, const Message&) { return Millis(from == kCurrent ? 200 : 1); });
    if (crash) {
      for (const size_t node : {0u, 1u}) c.Start(node);
    } else {
      c.Mend();
    }
    c.Run(Seconds(60));
    ASSERT_TRUE(c.OnDisk(0, keys[0]).empty());
    ASSERT_TRUE(c.OnDisk(1, keys[0]).empty());
  }

  void Repair() {
    c.SetFilter(nullptr);
    c.SetDelay(nullptr);
    c.Quiesce();
  }

  void HangCurrentReplica() {
    c.SetFilter(
        [](size_t from, size_t, const Message& message) { return from != kCurrent && !IsRepair(message); });
  }

  // The requests that a delete without a context sends to other nodes.
  std::map<std::string, int> RequestsOfDelete(const std::string& key) {
    std::map<std::string, int> sent;
    c.SetFilter([&](size_t, size_t, const Message& message) {
      if (IsRepair(message)) return true;
      if (std::holds_alternative<peer::FetchRow>(message.body)) ++sent["fetch"];
      if (std::holds_alternative<peer::StoreRow>(message.body)) ++sent["store"];
      return true;
    });
    c.Delete(0, {.key = key});
    c.Run(Millis(100));
    c.SetFilter(nullptr);
    return sent;
  }

  ScriptedCluster c{{.nodes = 4, .keyspaces = {{.name = "strict", .strict = true}}}};
  std::vector<std::string> keys;
};

TEST_F(AfterOutage, ADeleteWithoutAContextDeletesAfterACrash) {
  MissPuts(/*crash=*/true);
  for (size_t i = 0; i < keys.size(); ++i) c.Delete(i % c.size(), {.key = keys[i]});
  Repair();
  EXPECT_EQ(c.ScanAll(0).size(), 0u);
}

TEST_F(AfterOutage, ADeleteWithoutAContextDeletesAfterAPartition) {
  MissPuts(/*crash=*/false);
  for (size_t i = 0; i < keys.size(); ++i) c.Delete(i % c.size(), {.key = keys[i]});
  Repair();
  EXPECT_EQ(c.ScanAll(0).size(), 0u);
}

// The stale replicas are linked with each other first.
struct AfterOutageWithLateLink : AfterOutage {
  AfterOutageWithLateLink() {
    for (const size_t node : {0u, 1u}) c.Kill(node);
    c.Run(Millis(100));
    c.Put(kCurrent, {.key = keys[0], .value = "ada"});
    c.SetFilter([](size_t, size_t, const Message& message) { return !IsRepair(message); });
    c.Part({0, 1});
    for (const size_t node : {0u, 1u}) c.Start(node);
    c.Run(RollbackWitnesses::kWaitMax + Millis(100));
  }
  Duration TimeOf(const DeleteCall& call) {
    const Instant begun = c.now();
    EXPECT_EQ(c.Ask(0, call, Seconds(2)).status, absl::OkStatus());
    return c.now() - begun;
  }
};

TEST_F(AfterOutageWithLateLink, ADeleteWaitsForTheReplicaThatHasTheValue) {
  std::optional<absl::Status> deleted;
  c.AskLater(
      0, DeleteCall{.key = keys[0]}, [&](const CallResult& result) { deleted = result.status; }, Seconds(4));
  c.Run(Millis(300));
  c.Mend();
  ASSERT_TRUE(c.RunUntil([&] { return deleted.has_value(); }));
  EXPECT_EQ(deleted, absl::OkStatus());
  Repair();
  EXPECT_EQ(c.ScanAll(0).size(), 0u);
}

TEST_F(AfterOutageWithLateLink, ALinkThatStaysDownCostsAQuarterOfTheTimeoutAndSoonNothing) {
  int reads = 0;
  c.SetFilter([&](size_t, size_t, const Message& message) {
    if (!IsRepair(message) && std::holds_alternative<peer::FetchRow>(message.body)) ++reads;
    return !IsRepair(message);
  });
  const Duration first = TimeOf({.key = keys[1]});
  EXPECT_LE(reads, 25) << "one every 20 ms";
  EXPECT_GE(first, Millis(450));
  EXPECT_LT(first, Millis(550));
  c.Run(ExpectedHints::kReconnecting);
  EXPECT_LT(TimeOf({.key = keys[2]}), Millis(100));
}

TEST_F(AfterOutageWithLateLink, ADeleteInAStrictKeyspaceDoesNotWait) {
  EXPECT_LT(TimeOf({.keyspace = "strict", .key = keys[1]}), Millis(100));
}

// As the SDK removes a member of a set, or a field of a map.
TEST_F(AfterOutage, ADeleteWithTheContextOfAGetDeletes) {
  MissPuts(/*crash=*/true);
  for (size_t i = 0; i < keys.size(); ++i)
    c.Delete(0, {.key = keys[i], .context = c.Get(i % c.size(), {.key = keys[i]}).context});
  Repair();
  EXPECT_EQ(c.ScanAll(0).size(), 0u);
}

// The deletes of a prefix or a range begin with such a listing.
TEST_F(AfterOutage, AListingHasEveryKey) {
  MissPuts(/*crash=*/true);
  for (size_t node = 0; node < c.size(); ++node) {
    size_t listed = 0;
    ScanCall scan = {.keys_only = true};
    do {
      const CallResult page = c.Ask(node, scan);
      ASSERT_EQ(page.status, absl::OkStatus());
      listed += std::get<ScanResult>(page.result).rows.size();
      scan.cursor = std::get<ScanResult>(page.result).next_cursor;
    } while (!scan.cursor.empty());
    EXPECT_EQ(listed, keys.size()) << "node " << node;
  }
}

TEST_F(AfterOutage, AReplicaThatHangsCostsAQuarterOfTheTimeout) {
  MissPuts(/*crash=*/true);
  HangCurrentReplica();
  const ScanCall scan = {.first_token = TokenOf(keys[2]).value, .last_token = TokenOf(keys[2]).value};
  for (const Call& call : {Call(DeleteCall{.key = keys[0]}), Call(GetCall{.key = keys[1]}), Call(scan)}) {
    const Instant begun = c.now();
    EXPECT_EQ(c.Ask(0, call, Seconds(2)).status, absl::OkStatus()) << call.index();
    EXPECT_GE(c.now() - begun, Millis(500)) << call.index();
    EXPECT_LT(c.now() - begun, Millis(550)) << call.index();
  }
}

TEST_F(AfterOutage, TheWaitForAReplicaThatHangsRespectsTheTimestampLimit) {
  MissPuts(/*crash=*/true);
  HangCurrentReplica();
  const DeleteCall call = {.key = keys[0], .timestamp_limit_ms = c.node(0).Time().wall_ms + 250};
  EXPECT_EQ(c.Ask(0, call, Seconds(5)).status, absl::OkStatus());
}

TEST_F(AfterOutage, AReadFromOneReplicaWaitsForNoOther) {
  MissPuts(/*crash=*/true);
  const Instant begun = c.now();
  EXPECT_TRUE(c.Get(0, {.key = keys[0], .r = kOne}).values.empty());
  EXPECT_LT(c.now() - begun, Millis(100));
}

// The links have come up only just now, as after a restart.
TEST_F(AfterOutage, ReplicasThatAreMerelyLateCauseNoFurtherReads) {
  c.Run(Seconds(1));
  for (const size_t late : {0u, 1u, 2u}) {
    c.SetFilter([late](size_t, size_t to, const Message& message) {
      return !IsRepair(message) && !(to == late && std::holds_alternative<peer::StoreRow>(message.body));
    });
    c.Put((late + 1) % 3, {.key = keys[late], .value = "ada"});
    c.Run(Millis(10));
  }
  c.SetFilter([](size_t, size_t, const Message& message) { return !IsRepair(message); });
  c.Run(Seconds(60));
  ASSERT_EQ(c.HintsHeld(), 3u);
  EXPECT_EQ(RequestsOfDelete(keys[3]), (std::map<std::string, int>{{"store", 2}}));
}

TEST_F(AfterOutage, InAHealthyClusterADeleteReadsNothing) {
  const std::map<std::string, int> usual = {{"store", 2}};
  EXPECT_EQ(RequestsOfDelete(keys[0]), usual);
  Repair();
  keys.erase(keys.begin());
  MissPuts(/*crash=*/true);
  Repair();
  c.Run(ExpectedHints::kMemory);
  EXPECT_EQ(RequestsOfDelete(keys[0]), usual);
}

// One fallback hangs, so the put lingers, and stores its marker only after the replicas have returned.
TEST(AfterOutageOfFive, AMarkerThatIsStoredLateStillCounts) {
  ScriptedCluster c{{.nodes = 5}};
  int i = 0;
  while (std::ranges::max(c.ReplicasOf(KeyOf(i))) > 2) ++i;
  const std::string key = KeyOf(i);
  c.Run(Seconds(1));
  c.Part({0, 1});
  c.Run(Millis(100));
  c.SetFilter([](size_t, size_t to, const Message& message) {
    return !AfterOutage::IsRepair(message) &&
           !(to == 4 && std::holds_alternative<peer::StoreRow>(message.body));
  });
  ASSERT_EQ(c.Ask(2, PutCall{.key = key, .value = "ada"}, Seconds(4)).status, absl::OkStatus());
  c.SetDelay([](size_t from, size_t, const Message&) { return Millis(from == 2 ? 200 : 1); });
  c.Mend();
  c.Run(Seconds(20));
  ASSERT_TRUE(c.OnDisk(0, key).empty());
  ASSERT_TRUE(c.OnDisk(1, key).empty());
  EXPECT_EQ(c.Values(0, key, /*r=*/{}), std::vector<std::string>{"ada"});
}

}  // namespace
}  // namespace gyre::cases
