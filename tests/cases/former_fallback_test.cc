// A node that has coordinated a put as a fallback, and still holds its hint when the key gets other replicas.
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Node 0 coordinates both puts. The key's only replica is node 1 at first, and then node 2. Node 0 loses no
// range in that move, which would give it a new incarnation for another reason.
struct FormerFallback : testing::Test {
  void SetUp() override {
    const auto next = *MakeView(c.WithMembers({0, 2, 3}));
    for (int i = 0; i < 1000 && key.empty(); ++i) {
      const ReplicaSet later = ReplicaSet::Of(*next, *next->Keyspace("single"), TokenOf(KeyOf(i)));
      if (c.ReplicasOf(KeyOf(i), "single")[0] == 1 && later[0] == NodeId{3}) key = KeyOf(i);
    }
    ASSERT_FALSE(key.empty());
    c.Run(Seconds(1));
    before_both = c.Get(0, {.keyspace = "single", .key = key}).context;
    c.SetFilter([](size_t, size_t, const Message& message) {
      return !std::holds_alternative<peer::StoreRow>(message.body) || KindOf(message.op) != OpKind::kHandoff;
    });
    PutAsFallback("milk");
  }

  void PutAsFallback(const std::string& value) {
    c.Part({0});
    c.Run(Millis(100));
    c.Put(0, {.keyspace = "single", .key = key, .value = value, .context = before_both});
    c.Mend();
    c.Run(Millis(100));
  }

  uint32_t incarnation() { return c.core(0).replica().clock().actor().incarnation; }

  ScriptedCluster c{{.nodes = 4, .keyspaces = {{.name = "single", .n = 1}}}};
  std::string key;
  std::string before_both;
};

TEST_F(FormerFallback, KeepsItsEarlierWriteAsASibling) {
  c.BeginMove(c.WithMembers({0, 2, 3}));
  ASSERT_TRUE(c.RunUntil([&] { return !c.moving(); }));
  c.Run(Seconds(1));
  PutAsFallback("tea");
  c.SetFilter(nullptr);
  ASSERT_TRUE(c.RunUntil([&] { return c.core(0).replica().holds_no_hints(); }));
  std::vector<std::string> values;
  const GetResult got = c.Get(2, {.keyspace = "single", .key = key});
  values.reserve(got.values.size());
  for (const ReadValue& each : got.values) values.push_back(each.value);
  EXPECT_EQ(values, (std::vector<std::string>{"milk", "tea"}));
}

// It would not notice a change of the replicas that happens while it is away.
TEST_F(FormerFallback, TakesANewIncarnationAfterAnOrderlyStop) {
  const uint32_t before = incarnation();
  EXPECT_EQ(c.core(0).CleanState().incarnation, before + 1);
  EXPECT_EQ(c.core(1).CleanState().incarnation, c.core(1).replica().clock().actor().incarnation);
}

}  // namespace
}  // namespace gyre::cases
