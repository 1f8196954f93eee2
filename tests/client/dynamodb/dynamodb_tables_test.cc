// Tables over a cluster in memory: what queues, indexes and jobs make of faults, of other fronts and of time.
#include <boost/json/serialize.hpp>
#include <future>
#include <set>

#include "client/dynamodb/api/api.h"
#include "client/dynamodb/item/item_codec.h"
#include "client/dynamodb/table/jobs.h"
#include "gyre/testing/in_memory.h"
#include "tests/client/dynamodb/helpers.h"

namespace gyre::dynamodb {
namespace {

using namespace std::chrono_literals;
using gyre::testing::Fault;
using gyre::testing::InMemory;

constexpr char kByColor[] =
    "{'IndexName':'by-color','KeySchema':[{'AttributeName':'color','KeyType':'HASH'}],'Projection':{'"
    "ProjectionType':'ALL'}}";
constexpr char kColor[] = "{'AttributeName':'color','AttributeType':'S'}";

struct DynamoDbTables : ::testing::Test {
  // The parts of one front.
  struct TestFront {
    explicit TestFront(DynamoDbTables& test)
        : cluster{.client = test.memory.Connect({.timeout = 100ms}),
                  .create_keyspace = [&test](const KeyspaceInfo& keyspace) { return test.Create(keyspace); },
                  .drop_keyspace =
                      [&test](const std::string& name) {
                        return test.keyspaces.erase(name) == 1 ? absl::OkStatus() : absl::NotFoundError(name);
                      },
                  .keyspaces = [] { return std::vector<KeyspaceInfo>(); },
                  .after = [](std::chrono::microseconds, const std::function<void()>& task) { task(); }} {
      catalog.Open();
    }

    std::future<ApiReply> Start(const std::string& operation, const std::string& parameters,
                                Grants grants = Grants::Everything()) {
      const auto reply = std::make_shared<std::promise<ApiReply>>();
      api.Handle({operation, Requoted(Join("{'TableName':'things',", parameters, "}"), '\'', '"'),
                  std::make_shared<Grants>(std::move(grants))},
                 [reply](ApiReply given) { reply->set_value(std::move(given)); });
      return reply->get_future();
    }
    // The reply, or the type of the error.
    std::string Ask(const std::string& operation, const std::string& parameters = "'Nothing':null") {
      return Said(Start(operation, parameters).get());
    }

    Cluster cluster;
    Catalog catalog{cluster};
    ItemWriter writer{cluster};
    Jobs jobs{cluster, catalog, writer};
    Api api{{cluster, catalog, writer}, [](const std::function<void()>& task) { task(); }, 64 << 20};
  };

  static std::string Said(const ApiReply& reply) {
    if (reply.http_status == 200) return Requoted(reply.body, '"', '\'');
    const std::string type(AsText(ParseJson(reply.body).at("__type"), "type"));
    return type.substr(type.find('#') + 1);
  }

  absl::Status Create(const KeyspaceInfo& keyspace) {
    if (rebalances) return absl::FailedPreconditionError("data moves");
    keyspaces.insert(keyspace.name);
    EXPECT_EQ(keyspace.n, 3u);
    return memory.CreateKeyspace(
        {.name = keyspace.name,
         .conflict = keyspace.strict ? InMemory::Conflict::kLastWriteWins : InMemory::Conflict::kLinearizable,
         .partition_until = keyspace.partition_until});
  }
  std::string CreateTable(bool with_index) {
    return a.Ask("CreateTable",
                 Join("'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'id','KeyType':'HASH'}],"
                      "'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'N'}",
                      with_index ? Join(",", kColor, "],'GlobalSecondaryIndexes':[", kByColor) : "", "]"));
  }
  static std::string KeyOf(int id) { return Join("'Key':{'id':{'N':'", id, "'}}"); }
  static std::string Paint(TestFront& front, int id, const std::string& color) {
    return front.Ask("PutItem", Join("'Item':{'id':{'N':'", id, "'},'color':{'S':'", color, "'}}"));
  }
  static std::string Counted(TestFront& front, const std::string& color,
                             const std::string& more = "'Select':'COUNT'") {
    const std::string reply = front.Ask("Query", Join("'IndexName':'by-color','KeyConditionExpression':'"
                                                      "color = :c','ExpressionAttributeValues':{':c':{'S':'",
                                                      color, "'}},", more));
    return reply.starts_with('{') ? json::serialize(JsonOf(reply).at("Count")) : reply;
  }
  std::string IndexKeyspace() {
    const Table table = *a.catalog.Read("things");
    return table.KeyspaceOf(table.indexes.front());
  }
  std::vector<std::string> Entries() {
    std::vector<std::string> keys;
    for (const auto& row : a.cluster.client.Rows(ScanOptions{.keyspace = IndexKeyspace()}))
      keys.push_back(row->key);
    return keys;
  }
  void FailWritesOfItems(Fault fault) {
    memory.Fail(fault, InMemory::kAlways,
                [keyspace = a.catalog.Read("things")->keyspace()](const Request& request) {
                  return std::holds_alternative<PutRequest>(request) &&
                         std::get<PutRequest>(request).keyspace == keyspace;
                });
  }
  // A front sees the walk, its time comes, and the front does it.
  void WalkAfter(std::chrono::milliseconds time) {
    EXPECT_THAT(a.jobs.Step().problems, ElementsAre());
    memory.Advance(time);
    EXPECT_THAT(a.jobs.Step().problems, ElementsAre());
    for (int steps = 0; steps < 100 && a.catalog.Read("things")->walk.value_or(Walk()).start_ms != 0; ++steps)
      a.jobs.Step();
  }
  // Runs `start` within a callback of the cluster. Calls that it makes wait until it has returned, and then
  // take turns.
  void AtOnce(const std::function<void()>& start) {
    a.cluster.client.AsyncGet("any", {}, [&](const absl::StatusOr<GetResult>&) { start(); });
  }

  InMemory memory;
  std::set<std::string> keyspaces;
  bool rebalances = false;
  TestFront a{*this};
  TestFront b{*this};
  const std::string add_one =
      KeyOf(1) +
      ",'UpdateExpression':'ADD n "
      ":one','ExpressionAttributeValues':{':one':{'N':'1'}},'ReturnValues':'UPDATED_NEW'";
};

TEST_F(DynamoDbTables, ChangesThatWaitShareOnePutAndOneThatFailsChangesNothing) {
  CreateTable(false);
  a.Ask("GetItem", KeyOf(1));
  int puts = 0;
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [&](const Request& request) {
    return (puts += std::holds_alternative<PutRequest>(request) ? 1 : 0) < 0;
  });
  std::vector<std::future<ApiReply>> replies;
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
  std::vector<std::future<ApiReply>> replies;
  AtOnce([&] {
    for (TestFront* const front : {&a, &b}) replies.push_back(front->Start("UpdateItem", add_one));
  });
  EXPECT_EQ(Said(replies[1].get()), "{'Attributes':{'n':{'N':'2'}}}");
  EXPECT_EQ(b.writer.conflicts(), 1u);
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
  std::vector<std::future<ApiReply>> replies;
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

TEST_F(DynamoDbTables, AWriteThatChangesNothingStillIndexesItsItemAndAForeignRowStopsNoWalk) {
  CreateTable(true);
  const PutOptions in_table = {.keyspace = a.catalog.Read("things")->keyspace()};
  ASSERT_TRUE(
      a.cluster.client.Put("1\xff", EncodeItem(ItemOf("{'id':{'N':'1'},'color':{'S':'red'}}"), {}), in_table)
          .ok());
  ASSERT_TRUE(a.cluster.client.Put("foreign", "row", in_table).ok());
  Paint(a, 1, "red");
  EXPECT_EQ(Counted(a, "red"), "1");
  EXPECT_TRUE(a.jobs.MendWhole("things"));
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

TEST_F(DynamoDbTables, WhatIsNotSupportedIsRefused) {
  CreateTable(false);
  EXPECT_THAT(a.Start("UpdateTable", "'SSESpecification':{'SSEType':'KMS'}").get().body,
              HasSubstr("does not encrypt"));
  EXPECT_THAT(a.Start("TransactWriteItems", "'A':1").get().body, HasSubstr("does not support transactions"));
  EXPECT_THAT(a.Start("UpdateTable", "'StreamSpecification':{'StreamEnabled':true}").get().body,
              HasSubstr("does not support streams"));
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
