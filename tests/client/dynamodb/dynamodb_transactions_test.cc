// Transactions as clients see them: their costs, reasons, tokens, limits and permissions.

#include <absl/strings/str_join.h>

#include "tests/client/dynamodb/fronts.h"

namespace gyre::dynamodb {
namespace {

struct DynamoDbTransactions : DynamoDbTables {
  DynamoDbTransactions() {
    CreateTable(false);
    for (int id = 1; id <= 3; ++id) Paint(a, id, "red");
  }

  static std::string Act(const char* kind, int id, const std::string& more = "") {
    return Join("{'", kind, "':{'TableName':'things',", KeyOf(id), more, "}}");
  }
  static std::string Raise(int id) {
    return Act("Update", id, ",'UpdateExpression':'ADD n :n','ExpressionAttributeValues':{':n':{'N':'1'}}");
  }
  static std::string Check(int id, const char* condition, const char* more = "") {
    return Act("ConditionCheck", id, Join(",'ConditionExpression':'", condition, "'", more));
  }
  static std::string Listed(const std::vector<std::string>& actions) {
    return Join("'TransactItems':[", absl::StrJoin(actions, ","), "]");
  }
  std::string Write(const std::string& parameters) {
    return Said(a.Send("TransactWriteItems", parameters).get());
  }
  std::string Raised(int id) { return b.Ask("GetItem", KeyOf(id) + ",'ProjectionExpression':'n'"); }
};

TEST_F(DynamoDbTransactions, CostWhatTheDesignSays) {
  EXPECT_EQ(CallsOf("GetItem", "'TableName':'things'," + KeyOf(1)), "g");
  EXPECT_EQ(CallsOf("PutItem", "'TableName':'things','Item':{'id':{'N':'1'}}"), "w");
  EXPECT_EQ(CallsOf("UpdateItem", "'TableName':'things'," + add_one), "gw");
  EXPECT_EQ(CallsOf("TransactGetItems", Listed({Act("Get", 1), Act("Get", 2), Act("Get", 3)})), "gggggg");
  // Four items, of which three change or are absent: begin, read, lock, check, commit, release, finish.
  EXPECT_EQ(CallsOf("TransactWriteItems",
                    Listed({Raise(1), Act("Delete", 2), Check(3, "id = id"), Check(4, "id <> id")})),
            Join("w", "gggg", "www", "gggg", "w", "www", "|w"));
}

TEST_F(DynamoDbTransactions, ACancellationHasAReasonForEachAction) {
  const std::string before = b.Ask("Scan");
  const ApiReply reply =
      a.Send("TransactWriteItems",
             Listed({Raise(1), Check(2, "id <> id", ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"),
                     Act("Update", 3, ",'UpdateExpression':'SET a.b = id'")}))
          .get();
  EXPECT_EQ(Said(reply), "TransactionCanceledException");
  const json::value error = ParseJson(reply.body);
  EXPECT_TRUE(
      error.at("Message").as_string().ends_with("reasons [None, ConditionalCheckFailed, ValidationError]"));
  EXPECT_EQ(error.at("CancellationReasons").at(0), JsonOf("{'Code':'None'}"));
  EXPECT_EQ(error.at("CancellationReasons").at(1).at("Item"), JsonOf("{'id':{'N':'2'},'color':{'S':'red'}}"));
  EXPECT_EQ(CallsOf("Scan", "'TableName':'things'"), "r") << "no lock is left";
  EXPECT_EQ(b.Ask("Scan"), before);
}

TEST_F(DynamoDbTransactions, ATokenCountsOnceForTenMinutes) {
  const std::string token = "'ClientRequestToken':'once',";
  const std::string reordered =
      "{'Update':{'ExpressionAttributeValues':{':n':{'N':'1'}}, 'UpdateExpression':'ADD n :n'," + KeyOf(1) +
      ",'TableName':'things'}}";
  EXPECT_EQ(Write(token + Listed({Raise(1)})), "{}");
  memory.Advance(9min);
  EXPECT_EQ(Write(token + Listed({reordered})), "{}");
  EXPECT_EQ(Write(token + Listed({Raise(2)})), "IdempotentParameterMismatchException");
  EXPECT_EQ(Raised(1) + Raised(2), "{'Item':{'n':{'N':'1'}}}{'Item':{}}");
  memory.Advance(2min);
  EXPECT_EQ(Write(token + Listed({Raise(2)})), "{}");
}

TEST_F(DynamoDbTransactions, AGetAnswersInOrderAndCountsTwice) {
  EXPECT_EQ(Said(a.Send("TransactGetItems",
                        "'ReturnConsumedCapacity':'TOTAL'," +
                            Listed({Act("Get", 9), Act("Get", 1, ",'ProjectionExpression':'id'")}))
                     .get()),
            "{'Responses':[{},{'Item':{'id':{'N':'1'}}}],'ConsumedCapacity':[{'TableName':'things','"
            "CapacityUnits':4}]}");
}

TEST_F(DynamoDbTransactions, WhatIsPastALimitChangesNothing) {
  const auto refusal = [&](const char* operation, const std::string& parameters) {
    return a.Send(operation, parameters).get().body;
  };
  const std::string before = b.Ask("Scan");
  const std::string large(400'000, 'x');
  std::vector<std::string> many;
  std::vector<std::string> heavy;
  std::vector<std::string> gets;
  for (int id = 0; id < 101; ++id) {
    many.push_back(Raise(id));
    if (id > 10) continue;
    heavy.push_back(
        Act("Update", id,
            Join(",'UpdateExpression':'SET v = :v','ExpressionAttributeValues':{':v':{'S':'", large, "'}}")));
    gets.push_back(Act("Get", id));
  }
  EXPECT_THAT(refusal("TransactWriteItems", Listed(many)), HasSubstr("has 101 actions"));
  EXPECT_THAT(refusal("TransactWriteItems", Listed(heavy)), HasSubstr("cannot exceed 4 MB"));
  EXPECT_THAT(refusal("TransactWriteItems", Listed({Raise(1), Check(1, "id = id")})),
              HasSubstr("several actions on one item"));
  EXPECT_THAT(refusal("TransactWriteItems", Listed({Raise(1), Act("Get", 2)})), HasSubstr("exactly one of"));
  EXPECT_THAT(refusal("TransactWriteItems", "'ClientRequestToken':''," + Listed({Raise(1)})),
              HasSubstr("1 to 36"));
  EXPECT_EQ(b.Ask("Scan"), before);

  for (int id = 0; id <= 10; ++id) Paint(a, id, large);
  EXPECT_THAT(refusal("TransactGetItems", Listed(gets)), HasSubstr("cannot exceed 4 MB"));
  EXPECT_EQ(Write(Listed({Raise(1)})), "{}") << "twice 400 KB fit into a lock";
}

TEST_F(DynamoDbTransactions, EveryActionNeedsItsPermission) {
  const auto with = [&](const char* verbs, const std::string& second) {
    return Said(
        a.Send("TransactWriteItems", Listed({Raise(1), second}), {{{"things", ParseVerbs(verbs)}}}).get());
  };
  EXPECT_EQ(with("write+delete+read", "{'Delete':{'TableName':'other'," + KeyOf(1) + "}}"),
            "AccessDeniedException");
  EXPECT_EQ(with("write+read", Act("Delete", 2)), "AccessDeniedException");
  EXPECT_EQ(with("write+delete", Check(2, "id = id")), "AccessDeniedException");
  EXPECT_EQ(with("write+delete", Act("Delete", 2, ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'")),
            "AccessDeniedException");
  EXPECT_EQ(Raised(1), "{'Item':{}}");
  EXPECT_EQ(with("write+read", Check(2, "id = id")), "{}");
}

TEST_F(DynamoDbTransactions, AnotherFrontFinishesWhatIsCommittedAlsoIfItsTableIsGone) {
  for (const bool deletes_table : {false, true}) {
    int writes = 0;  // the record, two locks and the commit get through
    memory.Fail(Fault::kTooFewReplicas, InMemory::kAlways, [&](const Request& request) {
      return !std::holds_alternative<GetRequest>(request) && ++writes > 4;
    });
    EXPECT_EQ(Write(Listed({Raise(1), Act("Delete", 2)})), "{}");
    ASSERT_TRUE(a.cluster.client.Flush(30s).ok()) << "its own front gives up";
    memory.Mend();
    EXPECT_EQ(CallsOf("Scan", "'TableName':'things'"), "rgg") << "it asks the record of both locks";
    EXPECT_EQ(JsonOf(a.Ask("Scan")).at("Count"), 2);
    if (deletes_table) a.Ask("DeleteTable");
    for (int pass = 0; pass < 3; ++pass) {
      memory.Advance(11s);
      EXPECT_THAT(b.jobs.Step().problems, ElementsAre());
    }
    EXPECT_EQ(b.cluster.counts->transactions_recovered.exchange(0), 1U);
  }
}

}  // namespace
}  // namespace gyre::dynamodb
