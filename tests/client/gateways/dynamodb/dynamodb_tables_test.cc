// Tables over a cluster in memory: what queues, indexes and jobs make of faults, of other fronts and of time.
#include "tests/client/gateways/dynamodb/fronts.h"

namespace gyre::dynamodb {
namespace {

TEST_F(DynamoDbTables, ChangesThatWaitShareOnePutAndOneThatFailsChangesNothing) {
  CreateTable(false);
  a.Ask("GetItem", KeyOf(1));
  int puts = 0;
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [&](const Request& request) {
    return (puts += std::holds_alternative<PutRequest>(request) ? 1 : 0) < 0;
  });
  std::vector<std::future<WholeReply>> replies;
  AtOnce([&] {
    for (const char* const more : {"", ",'ConditionExpression':'attribute_not_exists(n)'", ""})
      replies.push_back(a.Start("UpdateItem", add_one + more));
  });
  EXPECT_EQ(Said(replies[0].get()), "{'Attributes':{'n':{'N':'1'}}}");
  EXPECT_EQ(Said(replies[1].get()), "ConditionalCheckFailedException");
  EXPECT_EQ(Said(replies[2].get()), "{'Attributes':{'n':{'N':'2'}}}");
  EXPECT_EQ(puts, 1);
}

TEST_F(DynamoDbTables, AFrontThatIsOutbidBeginsAgain) {
  CreateTable(false);
  for (TestFront* const front : {&a, &b}) front->Ask("GetItem", KeyOf(1));
  std::vector<std::future<WholeReply>> replies;
  AtOnce([&] {
    for (TestFront* const front : {&a, &b}) replies.push_back(front->Start("UpdateItem", add_one));
  });
  EXPECT_EQ(Said(replies[1].get()), "{'Attributes':{'n':{'N':'2'}}}");
  EXPECT_EQ(b.cluster.counts->write_conflicts, 1u);
}

// Another front's put might be acknowledged between that read and the second request.
TEST_F(DynamoDbTables, AReadDoesNotAnswerARequestThatCameAfterIt) {
  CreateTable(false);
  a.Ask("GetItem", KeyOf(1));
  int gets = 0;
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [&](const Request& request) {
    const auto* const get = std::get_if<GetRequest>(&request);
    return (gets += get != nullptr && get->key == "1\xff" ? 1 : 0) < 0;
  });
  std::vector<std::future<WholeReply>> replies;
  AtOnce([&] {
    for (int i = 0; i < 2; ++i)
      replies.push_back(a.Start("DeleteItem", KeyOf(1) + ",'ConditionExpression':'attribute_exists(id)'"));
  });
  EXPECT_EQ(Said(replies[1].get()), "ConditionalCheckFailedException");
  EXPECT_EQ(gets, 2);
}

TEST_F(DynamoDbTables, AnUpdateThatOnlyTakesAwayMakesNoItem) {
  CreateTable(false);
  EXPECT_EQ(a.Ask("UpdateItem", KeyOf(1) + ",'UpdateExpression':'REMOVE a.b'"), "{}");
  EXPECT_EQ(a.Ask("GetItem", KeyOf(1)), "{}");
  a.Ask("UpdateItem", KeyOf(1));
  EXPECT_EQ(a.Ask("GetItem", KeyOf(1)), "{'Item':{'id':{'N':'1'}}}");
}

TEST_F(DynamoDbTables, AnErrorSaysWhetherTheWriteMayHaveHappened) {
  CreateTable(false);
  FailWritesOfItems(Fault::kTooFewReplicas);
  EXPECT_EQ(a.Start("UpdateItem", add_one).get().http_status, 503);
  FailWritesOfItems(Fault::kAnswerLost);
  EXPECT_EQ(a.Start("UpdateItem", add_one).get().http_status, 500);
  EXPECT_EQ(a.Ask("GetItem", KeyOf(1)), "{'Item':{'id':{'N':'1'},'n':{'N':'1'}}}");
}

TEST_F(DynamoDbTables, AnIndexFollowsItsItemsWhateverBecomesOfAWrite) {
  CreateTable(true);
  Paint(a, 1, "red");
  Paint(a, 1, "green");
  EXPECT_EQ(Entries().size(), 1u);
  FailWritesOfItems(Fault::kRequestLost);
  EXPECT_EQ(Paint(a, 1, "blue"), "InternalServerError");
  EXPECT_EQ(Counted(b, "green") + Counted(b, "blue"), "10");
  FailWritesOfItems(Fault::kAnswerLost);
  EXPECT_EQ(Paint(a, 1, "blue"), "InternalServerError");
  EXPECT_EQ(Counted(b, "green") + Counted(b, "blue"), "01");
  memory.Mend();

  a.jobs.MendWhole("things");
  EXPECT_EQ(Entries().size(), 3u) << "their writes might still arrive";
  WalkAfter(61min);
  EXPECT_EQ(Entries().size(), 1u);
  EXPECT_EQ(Counted(b, "blue"), "1");
}

TEST_F(DynamoDbTables, AnEntryLivesAsLongAsItsItem) {
  CreateTable(true);
  a.Ask("UpdateTimeToLive", "'TimeToLiveSpecification':{'AttributeName':'until','Enabled':true}");
  for (const uint64_t seconds_ahead : {60u, 3600u})
    a.Ask("PutItem", Join("'Item':{'id':{'N':'1'},'color':{'S':'red'},'until':{'N':'",
                          memory.now_ms() / 1000 + seconds_ahead, "'}}"));
  memory.Advance(61min);
  EXPECT_EQ(Counted(a, "red"), "1");
  memory.Advance(12min);
  EXPECT_THAT(Entries(), ElementsAre());
}

TEST_F(DynamoDbTables, AnEntryWithoutAnItemStaysUntilItsPutIsOutbid) {
  CreateTable(true);
  FailWritesOfItems(Fault::kRequestLost);
  Paint(a, 1, "red");
  memory.Advance(11min);
  memory.Fail(Fault::kTooFewReplicas, InMemory::kAlways, [](const Request& request) {
    return std::holds_alternative<DeleteRequest>(request) &&
           std::get<DeleteRequest>(request).if_version == 0u;
  });
  EXPECT_THAT(RefusalOf([&] { a.jobs.MendWhole("things"); }), HasSubstr("cannot serve"));
  EXPECT_EQ(Entries().size(), 1u);
  memory.Mend();
  a.jobs.MendWhole("things");
  EXPECT_THAT(Entries(), ElementsAre());
}

TEST_F(DynamoDbTables, AWriteThatChangesNothingStillIndexesItsItem) {
  CreateTable(true);
  const PutOptions in_table = {.keyspace = a.catalog.Read("things")->keyspace()};
  ASSERT_TRUE(
      a.cluster.client.Put("1\xff", EncodeItem(ItemOf("{'id':{'N':'1'},'color':{'S':'red'}}"), {}), in_table)
          .ok());
  Paint(a, 1, "red");
  EXPECT_EQ(Counted(a, "red"), "1");
  EXPECT_TRUE(a.jobs.MendWhole("things"));
}

TEST_F(DynamoDbTables, AWalkMendsAllOtherRowsAndWaitsAtOneOfAnUnknownFormat) {
  CreateTable(false);
  for (int id = 100; id < 700; ++id) Paint(a, id, "red");
  const std::string keyspace = a.catalog.Read("things")->keyspace();
  ASSERT_TRUE(a.cluster.client.Put("7\xff", "\x09later", {.keyspace = keyspace}).ok());
  a.Ask("UpdateTable", Join("'AttributeDefinitions':[", kColor,
                            "],'GlobalSecondaryIndexUpdates':[{'Create':", kByColor, "}]"));
  a.jobs.Step();
  memory.Advance(15s);
  std::vector<std::string> problems;
  for (int steps = 0; steps < 100 && problems.empty(); ++steps) problems = a.jobs.Step().problems;
  EXPECT_EQ(Entries().size(), 600U);
  EXPECT_THAT(problems, ElementsAre(HasSubstr("run gyre-dynamodb --mend-indexes, which prints")));
  EXPECT_EQ(Counted(a, "red"), "ValidationException");
  ASSERT_TRUE(a.cluster.client.Delete("7\xff", {.keyspace = keyspace}).ok());
  for (int steps = 0; steps < 100 && b.jobs.Step().in_a_hurry;) ++steps;
  EXPECT_EQ(Counted(a, "red"), "600");
}

TEST_F(DynamoDbTables, DeadEntriesDoNotShortenAPage) {
  CreateTable(true);
  memory.Fail(Fault::kUnreachable, InMemory::kAlways,
              [](const Request& request) { return std::holds_alternative<DeleteRequest>(request); });
  for (int id = 0; id < 60; ++id) Paint(a, id, "red");
  for (int id = 3; id < 60; ++id) Paint(a, id, "green");
  EXPECT_EQ(Entries().size(), 117u);
  EXPECT_EQ(Counted(a, "red", "'Limit':3"), "3");
  EXPECT_TRUE(a.cluster.client.Flush(10s).ok());
}

TEST_F(DynamoDbTables, MendingPutsBackEntriesThatARestoreLacks) {
  CreateTable(true);
  Paint(a, 1, "red");
  ASSERT_TRUE(a.cluster.client.DeleteMany(Entries(), {.keyspace = IndexKeyspace()}).ok());
  EXPECT_EQ(Counted(a, "red"), "0");
  b.jobs.MendWhole("things");
  EXPECT_EQ(Counted(a, "red"), "1");
}

TEST_F(DynamoDbTables, ANewIndexWaitsForWritesThatDoNotKnowIt) {
  CreateTable(false);
  for (int id = 0; id < 300; ++id) Paint(a, id, "red");
  const auto before_index = std::make_shared<const Table>(*b.catalog.Read("things"));
  const auto write_by_old_description = [&](int id) {
    Failure outcome;
    Item item = ItemOf(Join("{'id':{'N':'", id, "'},'color':{'S':'red'}}"));
    b.writer.Submit({.table = before_index,
                     .row_key = Join(id, "\xff"),
                     .apply = [&](const Item*) { return item; },
                     .done = [&](Failure failure) { outcome = std::move(failure); }});
    return !outcome;
  };
  a.Ask("UpdateTable", Join("'AttributeDefinitions':[", kColor,
                            "],'GlobalSecondaryIndexUpdates':[{'Create':", kByColor, "}]"));
  EXPECT_EQ(a.jobs.Step().tables_pending, 1u);
  memory.Advance(5s);
  a.jobs.Step();
  EXPECT_EQ(Counted(b, "red"), "ValidationException");
  EXPECT_TRUE(write_by_old_description(1000));
  WalkAfter(10s);
  EXPECT_FALSE(write_by_old_description(1001));
  EXPECT_EQ(Counted(b, "red"), "301") << "although its cached description says that the index fills";
}

TEST_F(DynamoDbTables, ExpiryReachesOldItemsAndLeavesThemWhenItIsSwitchedOff) {
  CreateTable(false);
  const auto put = [&](int id, int64_t seconds_ahead) {
    a.Ask("PutItem", Join("'Item':{'id':{'N':'", id, "'},'until':{'N':'",
                          static_cast<int64_t>(memory.now_ms() / 1000) + seconds_ahead, "'}}"));
  };
  const auto left = [&] { return JsonOf(a.Ask("Scan")).at("Count").as_int64(); };
  put(1, 60);
  put(2, 3600);
  put(3, int64_t{-6} * 365 * 24 * 3600);
  a.Ask("UpdateTimeToLive", "'TimeToLiveSpecification':{'AttributeName':'until','Enabled':true}");
  WalkAfter(15s);
  memory.Advance(2min);
  EXPECT_EQ(left(), 3);
  memory.Advance(1min);
  EXPECT_EQ(left(), 2);
  a.Ask("UpdateTimeToLive", "'TimeToLiveSpecification':{'AttributeName':'until','Enabled':false}");
  EXPECT_THAT(a.Ask("DescribeTimeToLive"), HasSubstr("DISABLING"));
  WalkAfter(15s);
  EXPECT_THAT(a.Ask("DescribeTimeToLive"), HasSubstr("DISABLED"));
  memory.Advance(2h);
  EXPECT_EQ(left(), 2);
}

TEST_F(DynamoDbTables, AnotherFrontFinishesATableThatCouldNotBeMadeAtOnce) {
  rebalances = true;
  EXPECT_THAT(CreateTable(true), HasSubstr("'TableStatus':'CREATING'"));
  EXPECT_EQ(Paint(a, 1, "red"), "ResourceNotFoundException");
  EXPECT_THAT(b.jobs.Step().problems, ElementsAre(HasSubstr("data moves")));
  rebalances = false;
  b.cluster.replicas = 1;  // the table keeps what it was created with
  b.jobs.Step();
  EXPECT_EQ(Paint(a, 1, "red"), "{}");
  EXPECT_EQ(keyspaces.size(), 3u);
  b.Ask("DeleteTable");
  EXPECT_THAT(keyspaces, ElementsAre("dynamodb"));
}

TEST_F(DynamoDbTables, ATableItsIndexAndTheStreamsGetTheCatalogsCopies) {
  const std::vector<CopiesInRegion> copies = {{"west", 2}, {"east", 2}, {"north", 1}};
  a.cluster.keyspaces = [&] {
    return std::vector<KeyspaceInfo>{{.name = kCatalogKeyspace, .copies = copies}};
  };
  int created = 0;
  a.cluster.create_keyspace = [&](const KeyspaceInfo& keyspace) {
    created += keyspace.copies == copies && !keyspace.local_quorums ? 1 : 0;
    return Create(keyspace);
  };
  CreateTable(true);
  a.catalog.Open(kStreamsKeyspace);
  EXPECT_EQ(created, 3);
}

TEST_F(DynamoDbTables, WhatIsNotSupportedIsRefused) {
  CreateTable(false);
  EXPECT_THAT(a.Start("UpdateTable", "'SSESpecification':{'SSEType':'KMS'}").get().body,
              HasSubstr("--store-settings-without-effect"));
  EXPECT_THAT(a.Start("CreateGlobalTable", "'A':1").get().body, HasSubstr("does not support global tables"));
  EXPECT_THAT(a.Start("GetItem", KeyOf(1) + ",'Tomorrows':1").get().body,
              HasSubstr("the parameter 'Tomorrows'"));
}

TEST_F(DynamoDbTables, AWriteThatReturnsTheItemNeedsTheRightToRead) {
  CreateTable(false);
  const Grants writes = {{{"thi*", ParseVerbs("write")}, {"other", ParseVerbs("read")}}};
  EXPECT_EQ(Said(a.Start("UpdateItem", KeyOf(1), writes).get()), "{}");
  for (const auto& [operation, parameters] :
       {std::pair("UpdateItem", add_one),
        {"UpdateItem", KeyOf(1) + ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"},
        {"GetItem", KeyOf(1)},
        {"DeleteItem", KeyOf(1)}})
    EXPECT_EQ(Said(a.Start(operation, parameters, writes).get()), "AccessDeniedException") << operation;
}

TEST(DynamoDbTurnstile, LetsRequestsBeginInTheirOrderAsRoomIsFreed) {
  Turnstile turnstile(10);
  std::string begun;
  for (const auto& [name, bytes] : {std::pair('a', size_t{6}), {'b', 20}, {'c', 1}})
    turnstile.Enter(bytes, [&begun, each = name] { begun += each; });
  EXPECT_EQ(begun, "a");
  turnstile.Leave(6);
  EXPECT_EQ(begun, "ab");
  turnstile.Leave(20);
  EXPECT_EQ(begun, "abc");
  turnstile.Enter(10, [&] { begun += 'd'; });
  turnstile.Overrun(std::chrono::steady_clock::now() - 1h);
  EXPECT_EQ(begun, "abc");
  turnstile.Overrun(std::chrono::steady_clock::now() + 1h);
  EXPECT_EQ(begun, "abcd");
}

}  // namespace
}  // namespace gyre::dynamodb
