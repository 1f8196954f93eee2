// Keyspaces with partitions: where rows lie, which are refused, how pages are merged, and what 0.1 must not
// read.
#include <gtest/gtest.h>

#include "server/core/layout/row_spread.h"
#include "server/core/membership/base/codec.h"
#include "storage/format/context_codec.h"
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct NodePartitions : NodeTest {
  static Layout Partitioned() {
    Layout layout = ThreeNodes()->layout;
    layout.keyspaces.front().partition.until = "/";
    return layout;
  }
  static std::string InPartition(const std::string& key) {
    return MakeRowKey(kDefault, TokenOf("p/").value, key);
  }
  void SetUp() override { Restart(std::nullopt, *MakeView(Partitioned())); }
};

TEST_F(NodePartitions, AFullOneRefusesNewKeysAlone) {
  Put({.key = "p/1", .value = "v"});
  Step(FullPartitions{{InPartition("")}});
  Call(PutCall{.key = "p/2", .value = "v"});
  EXPECT_TRUE(absl::IsResourceExhausted(Reply().status));
  Put({.key = "p/1", .value = "w"});
  Put({.key = "q/2", .value = "v"});
  Put({.key = "p/3", .value = "v", .beyond_partition_limit = true});
  Step(FullPartitions{});
  Put({.key = "p/2", .value = "v"});
}

TEST_F(NodePartitions, AFullOneTakesTheOverwriteOfAKeyThatThisNodeMissed) {
  const Record theirs = RecordOf("v", kB, Timestamp(100));
  Step(FullPartitions{{InPartition("")}});
  Call(PutCall{.key = "p/1", .value = "w", .context = EncodeContext({.seen = theirs.seen}, kDefault, "p/1")});
  AnswerFirst(peer::FetchReply{.record = Encoded(theirs)});
  Commit();
  EXPECT_EQ(DecodeRecord(*disk.at(InPartition("p/1")))->versions.at(0).value, "w");
}

TEST_F(NodePartitions, ARowAtTheTokenOfItsWholeKeyIsRefused) {
  Put({.key = "p/1", .value = "v"});
  Answer(kB, 7, peer::StoreRow{.row_key = RowKeyOf("p/1"), .record = disk.at(InPartition("p/1"))});
  EXPECT_EQ(std::get<peer::StoreReply>(Sent().at(0).message.body).code, absl::StatusCode::kInvalidArgument);
}

TEST_F(NodePartitions, AReversePageEndsWhereTheSlowestReplicaGot) {
  for (const char* key : {"p/1", "p/4"}) Put({.key = key, .value = "v"});
  Call(ScanCall{.prefix = "p/", .range = {{.reverse = true}}});
  const RecordBytes record = disk.at(InPartition("p/1"));
  AnswerFirst(peer::FetchPageReply{.rows = {{InPartition("p/3"), record}, {InPartition("p/5"), record}}});
  const auto page = std::get<ScanResult>(Reply().result);
  std::string keys;
  for (const ScanRow& row : page.rows) keys += row.key + " ";
  EXPECT_EQ(keys, "p/5 p/4 p/3 ");
  EXPECT_EQ(page.next_cursor, InPartition("p/3"));
}

TEST_F(NodePartitions, APageThatWaitedWhileDataMovedIsNoAnswer) {
  Step(FromPeer{kB, {1}, {7, peer::FetchPage{InPartition("p/"), InPartition("p0")}}});
  Layout later = Partitioned();
  later.epoch = later.fence = 2;
  Step(NewLayouts{{*MakeView(later)}});
  Settle();
  EXPECT_EQ(std::get<peer::FetchPageReply>(Sent().at(0).message.body).code, kWrongLayout);
}

TEST_F(NodePartitions, OnlyTheirLayoutsHaveTheNewFormat) {
  EXPECT_EQ(EncodeLayout(ThreeNodes()->layout).front(), 1);
  EXPECT_EQ(EncodeLayout(Partitioned()).front(), 2);
  EXPECT_EQ(DecodeLayout(EncodeLayout(Partitioned())).value_or(Layout{}), Partitioned());
}

TEST(RowSpread, CountsALargePartitionWhereItLies) {
  const TokenTotals large[] = {{1, 30, {1000, 5000}}, {2, 40, {7, 7}}};
  const RowSpread spread(1, {1100, 5200}, 100, large);
  EXPECT_EQ(spread.In({Token{0}, Token{29}}).rows, 29);
  EXPECT_EQ(spread.In({Token{29}, Token{50}}).bytes, 5042);
}

}  // namespace
}  // namespace gyre
