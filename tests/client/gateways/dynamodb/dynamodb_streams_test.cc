// Streams as consumers see them: costs, views, positions, expiry, and the life of a stream.

#include "client/common/dynamodb/format/position.h"
#include "client/gateways/dynamodb/jobs/stream_life.h"
#include "tests/client/gateways/dynamodb/stream_consumer.h"

namespace gyre::dynamodb {
namespace {

TEST_F(DynamoDbStreams, CostWhatTheDesignSays) {
  Begin();
  EXPECT_EQ(CallsOf("GetRecords", Iterator()), "g");
  Paint(a, 1, "red");
  EXPECT_EQ(CallsOf("UpdateItem", "'TableName':'things'," + add_one), "ggwww|w");
  EXPECT_EQ(CallsOf("DeleteItem", "'TableName':'things'," + KeyOf(1)), "ggwww|ww");
  EXPECT_EQ(CallsOf("DeleteItem", "'TableName':'things'," + KeyOf(1)), "g");
  EXPECT_EQ(CallsOf("GetRecords", Iterator()), "gr");
}

TEST_F(DynamoDbStreams, EachViewShowsItsImagesAlsoOfATransaction) {
  for (const auto& [view, told] : {std::pair("KEYS_ONLY", "INSERT >;MODIFY >;REMOVE >;"),
                                   {"NEW_IMAGE", "INSERT >red;MODIFY >green;REMOVE >;"},
                                   {"OLD_IMAGE", "INSERT >;MODIFY red>;REMOVE green>;"},
                                   {"NEW_AND_OLD_IMAGES", "INSERT >red;MODIFY red>green;REMOVE green>;"}}) {
    Begin(view);
    PaintTogether({"red", "red", "green"});
    Call("TransactWriteItems", "'TransactItems':[{'Delete':{'TableName':'things'," + KeyOf(1) + "}}]");
    EXPECT_EQ(Next(), told);
    EXPECT_EQ(a.Ask("Scan"), "{'Items':[],'Count':0,'ScannedCount':0}");
    a.Ask("DeleteTable");
  }
}

TEST_F(DynamoDbStreams, APositionMayLieWithinASlot) {
  Begin();
  PaintTogether({"red", "green", "blue"});
  EXPECT_EQ(Next(2), "INSERT >red;MODIFY red>green;");
  const std::string second = last_number;
  EXPECT_EQ(second, "10000000000000000001998");
  EXPECT_EQ(Next(), "MODIFY green>blue;");
  Seek("AT_SEQUENCE_NUMBER", second);
  EXPECT_EQ(Next(1), "MODIFY red>green;");
  Seek("AFTER_SEQUENCE_NUMBER", second);
  EXPECT_EQ(Next(), "MODIFY green>blue;");
}

TEST_F(DynamoDbStreams, LargeChangesTakeSeveralSlotsAndPages) {
  Begin();
  PaintTogether({std::string(400'000, 'a'), std::string(400'000, 'b'), std::string(400'000, 'c')});
  EXPECT_EQ(Next(), "INSERT >aaaaa;MODIFY aaaaa>bbbbb;");
  EXPECT_EQ(Next(), "MODIFY bbbbb>ccccc;");
  EXPECT_EQ(last_number, "10000000000000000002999");
}

TEST_F(DynamoDbStreams, AChangeWhoseImagesDoNotFitIsRefusedAndHoldsNobodyUp) {
  Begin();
  std::string tiny_values = "{'S':''}";
  for (int i = 0; i < 270'000; ++i) tiny_values += ",{'S':''}";
  a.Ask("PutItem", "'Item':{'id':{'N':'1'},'color':{'S':'red'},'v':{'L':[" + tiny_values + "]}}");
  Seek("LATEST");
  const std::string update = "'TableName':'things','UpdateExpression':'SET w = id'," + KeyOf(1);
  EXPECT_THAT(a.Send("UpdateItem", update).get().body, HasSubstr("make the item smaller"));
  EXPECT_THAT(a.Send("TransactWriteItems", "'TransactItems':[{'Update':{" + update + "}}]").get().body,
              HasSubstr("make the item smaller"));
  Paint(a, 2, "green");
  EXPECT_EQ(Next(), "INSERT >green;");
  EXPECT_EQ(Paint(a, 1, "blue"), "{}");
}

TEST_F(DynamoDbStreams, ALockIsAsLargeAsTheSlotOfItsRelease) {
  Begin();
  const ItemPlace place = {std::make_shared<Table>(*a.catalog.Read("things")), std::string(2000, 'k')};
  Round round(place, "", 0);
  round.Change(ItemOf("{'id':{'N':'1'}}"));
  const Row locked = PlanLock({}, round, {}, RandomWord).row;
  Slot slot = *PlanRelease(place, *locked.lock, /*committed=*/true, RandomWord).slot;
  slot.made_ms = slot.version = UINT64_MAX;
  EXPECT_GE(EncodeRow(locked).size(), EncodeSlot(slot).size());
}

TEST_F(DynamoDbStreams, AReaderGetsPastAWholeBlockOfMissingSlots) {
  Begin();
  ASSERT_TRUE(a.cluster.client
                  .Add(CounterKeyOf(a.catalog.Read("things")->stream->id, 0), kSlotsPerBlock + 5,
                       {.keyspace = kStreamsKeyspace})
                  .ok());
  Paint(a, 1, "red");
  EXPECT_EQ(Next(), "") << "the last of their writers may still come";
  memory.Advance(2s);
  EXPECT_EQ(Next(), "INSERT >red;");
}

TEST_F(DynamoDbStreams, AReaderOfAnIdleShardIsNotLeftBehindAtAMissingSlot) {
  Begin();
  ASSERT_TRUE(
      a.cluster.client
          .Add(CounterKeyOf(a.catalog.Read("things")->stream->id, 0), 1, {.keyspace = kStreamsKeyspace})
          .ok());
  for (int polls = 0; polls < 27 * 6; ++polls) {
    Tend(1, 10min);
    ASSERT_EQ(Next(), "");
  }
}

TEST_F(DynamoDbStreams, AnIteratorIsRefusedIfItIsForgedOrOldOrNotAllowed) {
  Begin();
  Paint(a, 1, "red");
  EXPECT_EQ(Said(a.Send("GetRecords", Iterator(),
                        {{{"things", ParseVerbs("read+write+manage")}, {"other", ParseVerbs("scan")}}})
                     .get()),
            "AccessDeniedException");
  EXPECT_EQ(Said(a.Send("ListStreams", "", {{{"other", ParseVerbs("scan")}}}).get()), "{'Streams':[]}");
  EXPECT_EQ(Seek("AT_SEQUENCE_NUMBER", SequenceNumberOf({3})), "ValidationException");
  memory.Advance(16min);
  EXPECT_EQ(Next(), "ExpiredIteratorException");
  ShardIterator forged = *DecodeIterator(iterator);
  forged.made_ms = memory.now_ms();
  iterator = EncodeIterator(forged);
  EXPECT_EQ(Next(), "ValidationException");
  Seek("TRIM_HORIZON");
  EXPECT_EQ(Next(), "INSERT >red;");
}

TEST_F(DynamoDbStreams, RecordsAreKeptForADay) {
  Begin();
  Paint(a, 1, "red");
  Next();
  const std::string first = last_number;
  Tend(24, 1h);
  Paint(a, 1, "green");
  EXPECT_EQ(Seek("AT_SEQUENCE_NUMBER", first), "OK");
  Tend(3, 1h);
  EXPECT_EQ(Seek("AT_SEQUENCE_NUMBER", first), "TrimmedDataAccessException");
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", first), "OK");
  EXPECT_EQ(Next(), "MODIFY red>green;");

  memory.Advance(30h);  // without a front
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", first), "TrimmedDataAccessException");
  Paint(a, 1, "blue");
  Seek("TRIM_HORIZON");
  EXPECT_EQ(Next(), "MODIFY green>blue;");
}

TEST_F(DynamoDbStreams, AWalkDeletesExpiredItemsUntilTheStreamIsOffAndHasLeftNoTrace) {
  CreateTable(false);
  a.Ask("UpdateTimeToLive", "'TimeToLiveSpecification':{'AttributeName':'until','Enabled':true}");
  PutExpiring(1, 60);
  EXPECT_THAT(a.Ask("UpdateTable", On()), HasSubstr("UPDATING"));
  Follow();
  Tend(2, 5s);
  EXPECT_EQ(Description().at("StreamStatus"), "ENABLING");
  Tend(2, 10s);
  EXPECT_EQ(Description().at("StreamStatus"), "ENABLED");
  PutExpiring(2, 7200);
  Tend(1, 61min);

  a.Ask("UpdateTable", "'StreamSpecification':{'StreamEnabled':false}");
  EXPECT_EQ(a.Ask("UpdateTable", On()), "ResourceInUseException");
  Tend(5, 8s);
  Tend(1, 15s);
  EXPECT_EQ(Description().at("StreamStatus"), "DISABLED");
  Seek("TRIM_HORIZON");
  EXPECT_EQ(Next(), "INSERT >red;REMOVE red> expired;end");
  const Table table = *a.catalog.Read("things");
  EXPECT_FALSE(table.stream.has_value());
  const std::vector<sdk_v1::Value> rows = RowsOf(table.keyspace());
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows.front().expires_at_ms, table.EndOf(DecodeItem(rows.front().bytes).item));
}

TEST_F(DynamoDbStreams, AStreamOutlivesItsTableByADay) {
  Begin();
  Paint(a, 1, "red");
  a.Ask("DeleteTable");
  Tend(2, 15s);
  Tend(23, 1h);
  Seek("TRIM_HORIZON");
  EXPECT_EQ(Next(), "INSERT >red;end");
  Tend(4, 1h);
  EXPECT_EQ(Seek("TRIM_HORIZON"), "ResourceNotFoundException");
  EXPECT_EQ(RowsOf(kStreamsKeyspace).size() + RowsOf(kCatalogKeyspace).size(), 0U);
}

TEST_F(DynamoDbStreams, ANewStreamTakesThePlaceOfTheOld) {
  Begin();
  Paint(a, 1, "red");
  EXPECT_TRUE(RenewStream(b.cluster, b.catalog, "things"));
  Tend(2, 15s);
  Paint(a, 1, "green");
  EXPECT_EQ(Next(), "INSERT >red;end");
  Follow();
  EXPECT_EQ(Next(), "MODIFY red>green;");
}

}  // namespace
}  // namespace gyre::dynamodb
