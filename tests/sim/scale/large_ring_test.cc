// What scans, anti-entropy and gossip cost where there are many members, ranges or keyspaces.
#include <gtest/gtest.h>

#include "ring/balance/allocator.h"
#include "tests/sim/scale/even_ring.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {
namespace {

// With about 190 ranges.
Layout TwelveMembers(int more_keyspaces = 0) {
  Layout layout = EvenRing(12);
  for (Member& member : layout.members) member.tokens = HashedTokens(member.id, 16);
  for (int i = 0; i < more_keyspaces; ++i) layout = *WithKeyspace(layout, {.name = std::to_string(i)});
  return layout;
}

struct ScanOfManyRanges : testing::Test {
  using Sizes = std::vector<size_t>;

  void Fill(int count, size_t value_bytes = 1) {
    cluster.Run(Seconds(2));
    for (int i = 0; i < count; ++i) {
      keys.push_back(std::to_string(i));
      ASSERT_TRUE(
          cluster.Ask(0, PutCall{.key = keys.back(), .value = std::string(value_bytes, 'v')}).status.ok());
    }
    std::ranges::sort(keys, {}, [](const std::string& key) { return TokenOf(key); });
  }
  // Expects all keys in the order of their tokens. Returns the sizes of the pages.
  Sizes Scan(uint32_t limit) {
    ScanCall call = {.limit = limit};
    std::vector<std::string> found;
    Sizes sizes;
    do {
      const CallResult result = cluster.Ask(0, call);
      if (!result.status.ok()) break;
      const auto& page = std::get<ScanResult>(result.result);
      for (const ScanRow& row : page.rows) found.push_back(row.key);
      sizes.push_back(page.rows.size());
      call.cursor = page.next_cursor;
    } while (!call.cursor.empty() && sizes.size() < 1000);
    EXPECT_EQ(found, keys);
    return sizes;
  }

  CalmCluster cluster{TwelveMembers()};
  std::vector<std::string> keys;
};

TEST_F(ScanOfManyRanges, FewKeysTakeOneCall) {
  Fill(10);
  EXPECT_EQ(Scan(0), Sizes{10});
  EXPECT_EQ(Scan(4), (Sizes{4, 4, 2}));
}

TEST_F(ScanOfManyRanges, PagesAreFilledInOrder) {
  Fill(1250);
  EXPECT_EQ(Scan(0), (Sizes{1000, 250}));
  EXPECT_EQ(Scan(300), (Sizes{300, 300, 300, 300, 50}));
}

TEST_F(ScanOfManyRanges, APageStaysWithinItsBytes) {
  Fill(12, 400'000);
  EXPECT_EQ(std::ranges::max(Scan(0)), 2u);
}

TEST_F(ScanOfManyRanges, ASilentReplicaCostsNoKey) {
  Fill(100);
  cluster.on_frame = [](size_t from, size_t, const std::vector<Message>&) { return from != 5; };
  EXPECT_LE(Scan(0).size(), 3u);
}

TEST(LargeRing, IdleKeyspacesShareTheirMessages) {
  const auto messages_with = [](int more_keyspaces) {
    CalmCluster cluster(TwelveMembers(more_keyspaces));
    cluster.Run(Seconds(15));
    size_t messages = 0;
    cluster.on_frame = [&](size_t, size_t, const std::vector<Message>& batch) {
      messages += batch.size();
      return true;
    };
    cluster.Run(Seconds(30));
    EXPECT_NE(cluster.core(0).replica().cuts().gc_watermark, Timestamp());
    return messages;
  };
  EXPECT_LT(messages_with(40), messages_with(0) * 3 / 2);
}

TEST(LargeRing, BriefGossipBringsNewsAtOnceAndCountsLater) {
  constexpr size_t kSize = 60;
  CalmCluster cluster(EvenRing(kSize));
  const std::map<uint32_t, RowTotals> counts = {{1, {7, 700}}};
  cluster.Run(Seconds(7));  // until none has just started
  cluster.control(0).SetRowCounts(counts);
  const auto all_know = [&](auto holds) {
    for (size_t i = 0; i < kSize; ++i) {
      if (!holds(cluster.control(i).membership().known().at(NodeId{1}).facts)) return false;
    }
    return true;
  };
  EXPECT_TRUE(cluster.RunUntil(
      [&] { return all_know([&](const auto& facts) { return facts.rows == counts; }); }, Seconds(40)));

  size_t told_max = 0;
  cluster.on_control = [&](size_t, size_t, const control::Message& message) {
    told_max = std::max(told_max, std::get<control::Hello>(message.body).known.size());
    return true;
  };
  cluster.Run(Seconds(1));
  EXPECT_EQ(told_max, 4u);
  cluster.on_control = nullptr;

  ASSERT_TRUE(cluster.Change(0, LayoutChange::Create{{.name = "new"}}).ok());
  cluster.Run(Millis(1500));
  EXPECT_TRUE(all_know([&](const auto& facts) { return facts.layout_epoch == 2 && facts.rows == counts; }));
}

TEST(LargeRing, ANodeThatStartsLearnsTheCountsOfAMemberThatIsDown) {
  CalmCluster cluster(EvenRing(12));
  const std::map<uint32_t, RowTotals> counts = {{1, {7, 700}}};
  cluster.control(0).SetRowCounts(counts);
  cluster.Run(Seconds(10));
  cluster.Kill(0);
  cluster.Kill(5);
  cluster.Run(Seconds(5));
  cluster.Start(5);
  cluster.Run(Seconds(2));
  EXPECT_EQ(cluster.control(5).membership().known().at(NodeId{1}).facts.rows, counts);
}

}  // namespace
}  // namespace gyre::sim
