// Deletes of large values: they read no values from other nodes, and wait while the disk is behind.
#include <gtest/gtest.h>

#include "server/core/coordinator/replace_gate.h"
#include "storage/format/context_codec.h"
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct NodeDeletes : NodeTest {
  static RecordBytes Stripped(const Record& record) {
    return std::make_shared<const std::string>(WithoutValues(*Encoded(record)));
  }
  // Stores `keys` rows of a megabyte, and returns the context that deletes any of them.
  CausalContext FillWithLargeRows(size_t keys) {
    const Record record = RecordOf(std::string(1 << 20, 'v'), kB, Timestamp(5));
    const RecordBytes bytes = Encoded(record);
    for (size_t i = 0; i < keys; ++i) disk[RowKeyOf(std::to_string(i))] = bytes;
    return {.seen = record.seen};
  }
  void DeleteAll(size_t keys, const CausalContext& context) {
    for (size_t i = 0; i < keys; ++i) {
      const std::string key = std::to_string(i);
      Call(DeleteCall{.key = key, .context = EncodeContext(context, kDefault, key)});
    }
  }
  static constexpr size_t kLargeRowsAtOnce = ReplaceGate::kBytesMax >> 20;
};

TEST_F(NodeDeletes, AReplicaOmitsTheValuesOnlyIfAsked) {
  Put(kPut);
  Answer(kB, 7, peer::FetchRow{.row_key = RowKeyOf("k"), .without_values = true});
  Answer(kB, 8, peer::FetchRow{.row_key = RowKeyOf("k")});
  const std::vector<Outbox::Send> replies = Sent();
  ASSERT_EQ(replies.size(), 2u);
  Record expected = OnDisk("k");
  EXPECT_EQ(*DecodeRecord(*std::get<peer::FetchReply>(replies[1].message.body).record), expected);
  expected.versions.at(0).value.clear();
  EXPECT_EQ(*DecodeRecord(*std::get<peer::FetchReply>(replies[0].message.body).record), expected);
}

TEST_F(NodeDeletes, ADeleteThatReadsNoValuesStoresNone) {
  Answer(kB, 6, peer::Heartbeat{.notices = {.owes_hints = true}});  // So the delete reads first.
  Call(DeleteCall{.key = "k"});
  const Outbox::Send fetch = Sent().at(0);
  EXPECT_TRUE(std::get<peer::FetchRow>(fetch.message.body).without_values);
  Answer(kC, 7,
         peer::StoreRow{.row_key = RowKeyOf("k"), .record = Encoded(RecordOf("tea", kC, Timestamp(6)))});
  Answer(fetch.to, fetch.message.op,
         peer::FetchReply{.record = Stripped(RecordOf("milk", kB, Timestamp(5)))});

  const std::vector<Outbox::Send> stores = Sent();
  ASSERT_EQ(stores.size(), 2u);
  Commit();
  const Record stored = OnDisk("k");
  EXPECT_TRUE(stored.tombstone());
  EXPECT_EQ(stored.seen.CounterOf({kB.value, 1}), Timestamp(5));
  EXPECT_EQ(stored.seen.CounterOf({kC.value, 1}), Timestamp(6));
  for (const Outbox::Send& store : stores)
    EXPECT_EQ(*DecodeRecord(*std::get<peer::StoreRow>(store.message.body).record), stored);
}

// The read may find a sibling that the context does not cover, and the delete then stores that sibling.
TEST_F(NodeDeletes, ADeleteWithAContextReadsTheValues) {
  const NamedWrite own = {{{kC.value, 1}, Timestamp(5)}, {5, 5}};
  Call(DeleteCall{.key = "k", .context = EncodeContext({.own = own}, kDefault, "k")});
  const Outbox::Send fetch = Sent().at(0);
  EXPECT_FALSE(std::get<peer::FetchRow>(fetch.message.body).without_values);
  Answer(fetch.to, fetch.message.op, peer::FetchReply{.record = Encoded(RecordOf("tea", kB, Timestamp(6)))});
  Commit();
  EXPECT_EQ(OnDisk("k").versions.at(0).value, "tea");
}

TEST_F(NodeDeletes, LargeOnesWaitForTheDiskInTheirOrder) {
  constexpr size_t kKeys = 2 * kLargeRowsAtOnce + 1;
  DeleteAll(kKeys, FillWithLargeRows(kKeys));
  TickAfter({});
  for (const size_t first : {size_t{0}, kLargeRowsAtOnce}) {
    ASSERT_EQ(out.commits.size(), kLargeRowsAtOnce);
    for (size_t i = first; i < first + kLargeRowsAtOnce; ++i)
      EXPECT_EQ(std::ranges::count(out.commits, RowKeyOf(std::to_string(i)), &RowCommit::row_key), 1) << i;
    Commit();
    EXPECT_EQ(node->next_deadline(), Instant());
    TickAfter({});
  }
  EXPECT_EQ(out.commits.size(), 1u);
}

TEST_F(NodeDeletes, OtherWritesThatWaitForTheDiskDoNotHoldThemUp) {
  const CausalContext context = FillWithLargeRows(1);
  const RecordBytes large = Encoded(RecordOf(std::string(1 << 20, 'v'), kC, Timestamp(6)));
  for (size_t i = 0; i <= kLargeRowsAtOnce; ++i)
    Answer(kC, 7 + i, peer::StoreRow{.row_key = RowKeyOf("other" + std::to_string(i)), .record = large});
  ASSERT_EQ(out.commits.size(), kLargeRowsAtOnce + 1);
  DeleteAll(1, context);
  EXPECT_EQ(out.commits.back().row_key, RowKeyOf("0"));
}

TEST_F(NodeDeletes, SmallWritesPassThoseThatWaitAndAHungDiskEndsTheWait) {
  DeleteAll(kLargeRowsAtOnce + 1, FillWithLargeRows(kLargeRowsAtOnce + 1));
  const Ticket waiting = {tickets};
  Call(kPut);
  EXPECT_EQ(out.commits.size(), kLargeRowsAtOnce + 1);
  EXPECT_EQ(out.commits.back().row_key, RowKeyOf("k"));
  TickAfter(Seconds(1));
  const auto reply =
      std::ranges::find_if(out.replies, [&](const auto& each) { return each.ticket.value == waiting.value; });
  ASSERT_NE(reply, out.replies.end());
  EXPECT_EQ(reply->result.status.code(), absl::StatusCode::kUnavailable) << "nothing was changed";
}

TEST_F(NodeDeletes, AReplicaCountsTheRowsThatItsPeersReplace) {
  constexpr size_t kAccepted = 128;
  Record tombstone = {.seen = FillWithLargeRows(kAccepted + 1).seen};
  for (size_t i = 0; i <= kAccepted; ++i)
    Answer(kB, 7, peer::StoreRow{.row_key = RowKeyOf(std::to_string(i)), .record = Encoded(tombstone)});
  EXPECT_EQ(out.commits.size(), kAccepted);
  EXPECT_EQ(std::get<peer::StoreReply>(Sent().at(0).message.body).code, absl::StatusCode::kResourceExhausted);
}

}  // namespace
}  // namespace gyre
