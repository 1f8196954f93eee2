// Transactions as clients see them: their costs, reasons, tokens, limits and permissions.

#include <absl/strings/str_join.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/gateways/dynamodb/item/outline.h"
#include "tests/client/gateways/dynamodb/fronts.h"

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
  // Four items, of which two change and one gets a stub: begin, read, lock, check, commit, release, finish.
  EXPECT_EQ(CallsOf("TransactWriteItems",
                    Listed({Raise(1), Act("Delete", 2), Check(3, "id = id"), Check(4, "id <> id")})),
            Join("w", "gggg", "www", "gggg", "w", "ww", "|w"));
  EXPECT_EQ(CallsOf("TransactGetItems", Listed({Act("Get", 1), Act("Get", 4)})), "gggg");
  EXPECT_EQ(JsonOf(b.Ask("Scan")).at("Count"), 2);
  memory.Advance(61s);
  EXPECT_EQ(CallsOf("TransactGetItems", Listed({Act("Get", 1), Act("Get", 4)})), "ggwgg");
}

TEST_F(DynamoDbTransactions, ACancellationReturnsAllItemsAlsoBeyondFourMegabytes) {
  std::vector<std::string> checks;
  for (int id = 0; id < 13; ++id) {
    Paint(a, id, std::string(400'000, 'x'));
    checks.push_back(Check(id, "id <> id", ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"));
  }
  const json::value error = ParseJson(a.Send("TransactWriteItems", Listed(checks)).get().body);
  int items = 0;
  for (const json::value& reason : error.at("CancellationReasons").as_array()) {
    EXPECT_EQ(reason.at("Code"), "ConditionalCheckFailed");
    items += reason.at("Item").at("color").at("S").as_string().size() == 400'000 ? 1 : 0;
  }
  EXPECT_EQ(items, 13);
}

TEST_F(DynamoDbTransactions, AGetThatAConflictCancelsReturnsNoItems) {
  std::future<WholeReply> reply;
  Paint(b, 2, "red");  // so that both gateways know the table
  AtOnce([&] {
    reply = a.Send("TransactGetItems", Listed({Act("Get", 1), Act("Get", 2)}));
    b.Start("PutItem", "'Item':{'id':{'N':'2'}}");        // between the two reads of that item
    a.paused += std::chrono::microseconds(1min).count();  // too late for another attempt
  });
  const json::value reasons = ParseJson(reply.get().body).at("CancellationReasons");
  EXPECT_EQ(reasons.at(0), JsonOf("{'Code':'None'}"));
  EXPECT_EQ(reasons.at(1).at("Code"), "TransactionConflict");
}

TEST_F(DynamoDbTransactions, LargeRequestsWaitForTheirTurnsLikeSmallOnes) {
  const std::string put = Join("{'Put':{'TableName':'things','Item':{'id':{'N':'2'},'color':{'S':'",
                               std::string(300'000, 'x'), "'}}}}");
  std::vector<std::future<WholeReply>> replies(12);
  AtOnce([&] {
    for (auto& reply : replies) reply = a.Send("TransactWriteItems", Listed({Raise(1), put}));
  });
  for (auto& reply : replies) EXPECT_EQ(Said(reply.get()), "{}");
  EXPECT_EQ(Raised(1), "{'Item':{'n':{'N':'12'}}}");
}

TEST(DynamoDbOutline, ItsPartsMakeUpWhatParseJsonGivesAlsoForDamagedText) {
  const auto joined = [](std::string_view body) {
    json::value whole = ParseOutline(body);
    for (json::key_value_pair& member : whole.as_object()) {
      if (!member.value().is_array()) continue;
      for (json::value& element : member.value().get_array()) {
        if (element.is_object()) element = JsonPart(body, element, "it").Parse();
      }
    }
    return whole;
  };
  const auto outcome = [](const auto& parse, std::string_view body) {
    std::string text;
    const Failure failure = Caught([&] { text = json::serialize(parse(body)); });
    return failure ? failure->message() : text;
  };
  const std::string body = R"({"a":[{"b":"}\"]\\"}, 7,[{}],{"at":[{}]}],"c[":{"d":{}},"e":[ {} ]})";
  EXPECT_EQ(joined(body), ParseJson(body));
  for (size_t at = 0; at < body.size(); ++at) {
    for (const char* const other : {"", "{", "}", "[", "]", "\"", "\\", ",", "{}"}) {
      const std::string damaged = std::string(body).replace(at, 1, other);
      EXPECT_EQ(outcome(joined, damaged), outcome(ParseJson, damaged)) << damaged;
    }
  }
  EXPECT_THAT(
      outcome(joined, Join("{\"a\":[", absl::StrJoin(std::vector<std::string>(1001, "{}"), ","), "]}")),
      HasSubstr("over 1000 actions"));
}

TEST_F(DynamoDbTransactions, ACancellationHasAReasonForEachAction) {
  const std::string before = b.Ask("Scan");
  const WholeReply reply =
      a.Send("TransactWriteItems",
             Listed({Raise(1), Check(2, "id <> id", ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"),
                     Act("Update", 3, ",'UpdateExpression':'SET a.b = id'")}))
          .get();
  EXPECT_EQ(Said(reply), "TransactionCanceledException");
  EXPECT_TRUE(reply.changed_nothing);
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

TEST_F(DynamoDbTransactions, ACancelledOneDoesNotCommitWhenItArrivesAgain) {
  const std::string actions = Listed({Raise(1), Check(4, "attribute_exists(id)")});
  const auto reasons = [&] {
    const json::value error =
        ParseJson(b.Send("TransactWriteItems", "'ClientRequestToken':'once'," + actions).get().body);
    const std::string message(error.at("Message").as_string());
    return message.substr(message.find('['));
  };
  EXPECT_EQ(reasons(), "[None, ConditionalCheckFailed]");
  EXPECT_EQ(reasons(), "[None, ConditionalCheckFailed]");
  Paint(a, 4, "red");
  memory.Advance(9min);
  EXPECT_EQ(reasons(), "[TransactionConflict, None]");
  EXPECT_EQ(Raised(1), "{'Item':{}}");
  EXPECT_EQ(Write("'ClientRequestToken':'another'," + actions), "{}");
}

TEST_F(DynamoDbTransactions, OneWhoseClientLeavesBeforeTheCommitChangesNothing) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  a.caller = {ends[0]};
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [&](const Request& request) {
    if (std::holds_alternative<PutRequest>(request)) shutdown(ends[1], SHUT_RDWR);
    return false;
  });
  EXPECT_EQ(Write(Listed({Raise(1), Raise(2)})), "ServiceUnavailable");
  EXPECT_EQ(a.Ask("UpdateItem", add_one), "ServiceUnavailable");
  EXPECT_EQ(a.Ask("DeleteTable"), "ServiceUnavailable");
  memory.Mend();
  EXPECT_EQ(Raised(1) + Raised(2), "{'Item':{}}{'Item':{}}");
  EXPECT_EQ(a.cluster.counts->abandoned_writes, 3U);
  for (const int end : ends) close(end);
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
    Paint(a, 2, "red");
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
