// What PartiQL has beyond the classic calls: its dialect, refusals, tokens, permissions and batches.
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/statement/next_token.h"
#include "tests/client/gateways/dynamodb/statements.h"

namespace gyre::dynamodb {
namespace {

struct DynamoDbPartiql : DynamoDbStatements {
  DynamoDbPartiql() {
    CreateTable(/*with_index=*/false);
    CreateWithIndexes("ours");
    EXPECT_EQ(
        Do("INSERT INTO things VALUE {'id': 1, 'n': 5, 'ok': true, 'a\"b': null, 'm': {'l': [7, <<8>>]}}"),
        "[]");
  }

  static json::object RequestOf(const std::string& statement, const std::string& more) {
    json::object request = JsonOf("{" + more + "}").as_object();
    request["Statement"] = statement;
    return request;
  }
  // The items, or the type of the error.
  std::string Do(const std::string& statement, const std::string& more = "") {
    reply = Post("ExecuteStatement", RequestOf(statement, more));
    return MemberOf(reply, "Error") + MemberOf(reply, "Items");
  }
  void PostList(const std::string& operation, const std::vector<std::string>& statements,
                const std::string& more) {
    json::object request = JsonOf("{" + more + "}").as_object();
    json::array& list =
        request[operation == "ExecuteTransaction" ? "TransactStatements" : "Statements"].emplace_array();
    for (const std::string& statement : statements) list.push_back(RequestOf(statement, ""));
    reply = Post(operation, request);
  }
  std::string Atomically(const std::vector<std::string>& statements, const std::string& more = "") {
    PostList("ExecuteTransaction", statements, more);
    return MemberOf(reply, "Error") + MemberOf(reply, "Responses");
  }
  // The code of each statement, or the type of the error.
  std::vector<std::string> InBatch(const std::vector<std::string>& statements) {
    PostList("BatchExecuteStatement", statements, "");
    if (reply.contains("Error")) return {MemberOf(reply, "Error")};
    std::vector<std::string> codes;
    for (const json::value& response : reply.at("Responses").as_array())
      codes.push_back(response.as_object().contains("Error") ? MemberOf(response.at("Error"), "Code") : "OK");
    return codes;
  }
  std::string Token() { return Join("'NextToken':'", MemberOf(reply, "NextToken"), "'"); }
  static std::string Times(int count, const std::string& text) {
    std::string all;
    for (int i = 0; i < count; ++i) all += text;
    return all;
  }
  static std::string NumbersFrom(int first, int count) {
    std::string list = Join("[", first);
    for (int i = 1; i < count; ++i) list += Join(",", first + i);
    return list + "]";
  }

  json::object reply;
  const std::string raise = "UPDATE things SET n = n + 1 WHERE id = 1";
  const std::string read_n = "SELECT n FROM things WHERE id = 1";
};

TEST_F(DynamoDbPartiql, TakesWhatBrowsersAndOrmsSend) {
  for (const std::string where :
       {"", ";", "WHERE 1 = 1", "WHERE TRUE; -- all", "WHERE ok", "WHERE ((\"id\"=1))AND(n>-1)",
        "WHERE ok = (n > 1)", "WHERE NOT (ok = TRUE) = NOT (n = 5)", "WHERE attribute_exists(n) = true",
        "WHERE NULL IS NULL", "WHERE \"a\"\"b\" IS NULL AND gone IS NOT NULL",
        "WHERE m.l[1] IS BAG AND m IS TUPLE", "WHERE n-1 = id + 3",
        "WHERE size IS MISSING AND name IS MISSING", "WHERE id IN (1, 1.0, 2) ORDER BY id ASC",
        "WHERE 5 IN [id, n]"})
    EXPECT_EQ(Do("select \"n\"\r\nfrom \"things\" " + where), "[{'n':{'N':'5'}}]") << where << reply;
  EXPECT_EQ(Do("SELECT n FROM things WHERE n + 9e125 > 0"), "[]");
  EXPECT_EQ(Do("SELECT m.l[0], size(m.l), n + 1, n > 9, gone FROM things"),
            "[{'_2':{'N':'2'},'_3':{'N':'6'},'_4':{'BOOL':false},'l[0]':{'N':'7'}}]");
  EXPECT_EQ(Do(Join("SELECT gone FROM \"", ArnOfTable("things"), "\"")), "[{}]");
  EXPECT_EQ(Do(raise + " RETURNING MODIFIED NEW *", "'Limit':100,'ConsistentRead':false"),
            "[{'n':{'N':'6'}}]");
}

TEST_F(DynamoDbPartiql, RefusesTheRestWithAPositionAndAdvice) {
  // The ^ marks the position.
  const std::pair<std::string, std::string> cases[] = {
      {"^", "expected SELECT"},
      {"^DROP TABLE things", "CreateTable"},
      {"SELECT * FROM things ^LIMIT 5", "Limit and NextToken"},
      {"SELECT ^COUNT(*) FROM things", "in the application"},
      {"SELECT ^DISTINCT n FROM things", "in the application"},
      {"SELECT n ^AS x FROM things", "aliases"},
      {"SELECT * FROM things ^t WHERE id = 1", "docs/using/partiql.md"},
      {"SELECT * FROM things ^JOIN ours", "one statement for each table"},
      {"SELECT * FROM my^-things", "double quotes"},
      {"SELECT * FROM ^'things'", "double quotes"},
      {"SELECT * FROM ^?", "only stand for one value"},
      {"SELECT ^m.n, n FROM things", "two results would be called 'n'"},
      {"SELECT n ^+ ' ' FROM things", "only numbers"},
      {"SELECT ^m, m.l FROM things", "overlap"},
      {"SELECT * FROM things WHERE user^-id = 1", "double quotes"},
      {"SELECT * FROM things WHERE n NOT ^LIKE 'a%'", "begins_with"},
      {"SELECT * FROM things WHERE n = ^MISSING", "IS MISSING"},
      {"SELECT * FROM things WHERE n = ^:n", "write ?"},
      {"SELECT * FROM things WHERE n = ^?", "one for each ?"},
      {"SELECT * FROM things WHERE n = ^'it", "never closed"},
      {"SELECT * FROM things WHERE n = ^1e999", "overflow"},
      {"SELECT * FROM things WHERE n ^< true", "BOOL"},
      {"SELECT * FROM things WHERE ^size(m)", "compare it"},
      {"SELECT * FROM things ^/* WHERE id = 1", "close it"},
      {"SELECT * FROM things; ^DELETE FROM things WHERE id = 1", "BatchExecuteStatement"},
      {"SELECT * FROM things ^ORDER BY id", "a scan has no order"},
      {"SELECT * FROM things WHERE id = 1 ^ORDER BY n", "must follow the key ('id')"},
      {"SELECT * FROM ours WHERE p IN ['a', 'b'] ^ORDER BY s", "must follow the key ('p', 's')"},
      {"SELECT * FROM ours.wide WHERE g = 1 AND h = 'a' ^ORDER BY q, r DESC", "one direction"},
      {"INSERT INTO things ^(id) VALUES (2)", "VALUE {'id': 7}"},
      {"INSERT INTO things VALUE {^\"id\": 2}", "single quotes"},
      {"INSERT INTO things VALUE {'id': 2, ^'id': 3}", "twice"},
      {"INSERT INTO things VALUE {'id': 2, 's': ^<<1, 'a'>>}", "use a list"},
      {"INSERT INTO things VALUE {'id': 2, 's': ^<<1, 1.0>>}", "duplicates"},
      {"INSERT INTO things VALUE {'id': 2} ^ON CONFLICT DO NOTHING", "PutItem"},
      {"UPDATE things SET n = ^set_add(m, <<1>>) WHERE id = 1", "the path that is assigned"},
      {"UPDATE things SET n = ^set_add(n, 1) WHERE id = 1", "a set"},
      {"UPDATE things SET n = ^size(m) WHERE id = 1", "list_append"},
      {"UPDATE things SET n = (n ^> 1) WHERE id = 1", "expected )"},
      {"UPDATE things SET n = 1 WHERE id = 1 ^RETURNING *", "ALL NEW *"},
      {"UPDATE ours^.wide SET n = 1", "only a SELECT"},
      {"DELETE FROM things^", "pick one item"},
      {"DELETE FROM things ^WHERE id = 1 OR id = 2", "pick one item"},
      {"DELETE FROM things ^WHERE id IN [1, 2]", "pick one item"},
      {"DELETE FROM things ^WHERE NOT id = 1", "pick one item"},
      {"DELETE FROM things WHERE id = 1 ^RETURNING ALL NEW *", "ALL OLD *"},
      {"^EXISTS(SELECT * FROM things WHERE id = 1)", "ExecuteTransaction"}};
  for (auto [statement, advice] : cases) {
    const size_t at = statement.find('^');
    EXPECT_EQ(Do(statement.erase(at, 1)), "ValidationException") << statement;
    EXPECT_THAT(MemberOf(reply, "message"),
                AllOf(HasSubstr(Join("line 1, column ", at + 1, ":")), HasSubstr(advice)))
        << statement;
  }
  Do("SELECT\n\"é\", é FROM things");
  EXPECT_THAT(last.body, HasSubstr("line 2, column 6: expected an attribute, but found 'é'"));
  EXPECT_EQ(Do("DELETE FROM things WHERE id = 1 AND id = 2"), "ConditionalCheckFailedException");
  EXPECT_EQ(Do("INSERT INTO things VALUE {'id': 1}"), "DuplicateItemException");
  EXPECT_EQ(Do("UPDATE things SET id = 2 WHERE id = 1"), "ValidationException");
  EXPECT_EQ(Do("SELECT * FROM things WHERE id = '1'"), "ValidationException");
  EXPECT_EQ(Do("SELECT * FROM ours.wide", "'ConsistentRead':true"), "ValidationException");
  EXPECT_EQ(Do(raise, "'NextToken':'x'"), "ValidationException");
  EXPECT_EQ(Do("SELECT n FROM things"), "[{'n':{'N':'5'}}]");
}

TEST_F(DynamoDbPartiql, RefusesWhatIsTooLongOrTooDeep) {
  const std::string start = "SELECT n FROM things WHERE ";
  const std::pair<std::string, std::string> cases[] = {
      {Times(100'000, "("), "over 8192 characters"},
      {Times(8000, "("), "over 100 levels"},
      {Times(1500, "size("), "over 100 levels"},
      {Times(2000, "NOT "), "over 300 operators"},
      {Times(4000, "1+"), "over 300 operators"},
      {Times(1000, "n=NOT "), "over 300 operators"},
      {Times(8000, "["), "over 32 levels"},
      {Times(1500, "{'a':"), "over 32 levels"},
      {Times(2000, "<<["), "a set needs"},
      {Times(4000, "a."), "over 32 levels"},
      {"n IN " + NumbersFrom(0, 101), "over 100 values"},
      {Join("id IN ", NumbersFrom(0, 100), " OR id IN ", NumbersFrom(100, 100), " OR id IN ",
            NumbersFrom(200, 57)),
       "over 256 partition keys"}};
  for (const auto& [where, why] : cases) {
    Do(start + where);
    EXPECT_THAT(last.body, HasSubstr(why));
  }
  const std::string longest = Join(start, "n <> '", Times(8192 - 34, "é"), "'");
  EXPECT_EQ(Do(longest), "[{'n':{'N':'5'}}]");
  EXPECT_EQ(Do(longest + " "), "ValidationException");
  EXPECT_EQ(Do(Join(start, Times(100, "("), "ok", Times(100, ")"))), "[{'n':{'N':'5'}}]");
  // Multiplied out, this has 2^70 alternatives.
  Do("INSERT INTO ours VALUE {'p': 'a', 's': 3}");
  EXPECT_EQ(Do("SELECT s FROM ours WHERE p = 'a'" + Times(70, " AND (s > 1 OR s < 0)")), "[{'s':{'N':'3'}}]");
}

TEST_F(DynamoDbPartiql, ParametersStayValues) {
  const std::string text = "'Parameters':[{'S':'n'}]";
  EXPECT_EQ(Do("SELECT n FROM things WHERE ? = 5", text), "[]");
  EXPECT_EQ(Do("SELECT n FROM things WHERE n = ?", "'Parameters':[{'S':'5 OR 1 = 1'}]"), "[]");
  for (const char* const statement :
       {"SELECT m[?] FROM things", "UPDATE things SET ? = 1 WHERE id = 1",
        "INSERT INTO things VALUE {'id': 2, ?: 1}", "SELECT n FROM things WHERE n = '?'"})
    EXPECT_EQ(Do(statement, text), "ValidationException") << statement;
  EXPECT_EQ(Do("UPDATE things SET b = [<<?>>] WHERE id = ? RETURNING MODIFIED NEW *",
               "'Parameters':[{'B':'AA=='},{'N':'1'}]"),
            "[{'b':{'L':[{'BS':['AA==']}]}}]");
}

TEST_F(DynamoDbPartiql, EachStatementNeedsTheVerbsOfItsClassicCall) {
  const std::pair<std::string, std::string> cases[] = {{read_n, "read"},
                                                       {"INSERT INTO things VALUE {'id': 1}", "write"},
                                                       {raise, "write"},
                                                       {"DELETE FROM things WHERE id = 2", "delete"}};
  for (uint8_t verbs = 0; verbs < 32; ++verbs) {
    grants = {{{"things", verbs}, {"ours", static_cast<uint8_t>(Verb::kAny)}}};
    const auto expect = [&](const std::string& outcome, const std::string& needs) {
      EXPECT_EQ(outcome.starts_with("AccessDenied"), (ParseVerbs(needs) & ~verbs) != 0)
          << needs << int{verbs} << reply;
    };
    for (const auto& [statement, needs] : cases) {
      expect(Do(statement), needs);
      expect(InBatch({statement}).front(), needs);
      expect(Atomically({statement}), needs);
      expect(Do(statement, "'ReturnValuesOnConditionCheckFailure':'ALL_OLD'"), needs + "+read");
    }
    expect(Do(raise + " RETURNING ALL OLD *"), "write+read");
    expect(InBatch({"DELETE FROM things WHERE id = 2 RETURNING ALL OLD *"}).front(), "delete+read");
    expect(Atomically({"DELETE FROM ours WHERE p = 'a' AND s = 1", Join("EXISTS(", read_n, ")")}), "read");
    expect(Do("SELECT * FROM things WHERE id IN [1, 2] OR id = 3"), "read");
    for (const std::string where :
         {"", "WHERE id > 0", "WHERE id = 1 OR n = 5", "WHERE id = id", "WHERE id NOT IN [2]"})
      expect(Do("SELECT * FROM things " + where), "scan");
    EXPECT_EQ(Do("SELECT * FROM nowhere"), "AccessDeniedException");
  }
}

TEST_F(DynamoDbPartiql, ReadsOnlyTheKeysThatWhereNames) {
  const auto calls = [&](const std::string& where) {
    return CallsOf("ExecuteStatement", Join("'Statement':'SELECT * FROM things WHERE ", where, "'"));
  };
  EXPECT_EQ(calls("id IN [1, 2, 2] OR id = 3"), "ggg");
  EXPECT_EQ(calls("1 = 0"), "");
  for (int s = 0; s < 9; ++s) Do(Join("INSERT INTO ours VALUE {'p': 'a', 's': ", s, "}"));
  EXPECT_EQ(Do("SELECT s FROM ours WHERE p = 'a' AND (s = 8 OR s > 1 AND s > 3 AND s < 5)", "'Limit':2"),
            "[{'s':{'N':'4'}},{'s':{'N':'8'}}]");
  EXPECT_FALSE(reply.contains("NextToken"));
}

TEST_F(DynamoDbPartiql, APageHasOneMegabyteOfAllItsRanges) {
  const std::string large = Join("'Parameters':[{'S':'", std::string(300'000, 'x'), "'}]");
  for (int s = 0; s < 6; ++s)
    Do(Join("INSERT INTO ours VALUE {'p': '", s / 3, "', 's': ", s, ", 'x': ?}"), large);
  for (const std::string where : {"", " AND s IN [0, 1, 2, 3, 4, 5]"}) {
    const std::string select = "SELECT s FROM ours WHERE p IN ['0', '1']" + where;
    Do(select);
    EXPECT_EQ(Do(select, Token()), "[{'s':{'N':'4'}},{'s':{'N':'5'}}]");
  }
  for (int id = 2; id < 9; ++id) Paint(a, id, "red");
  Do("SELECT ? FROM things", large);
  EXPECT_EQ(reply.at("Items").as_array().size(), 4u);
}

TEST_F(DynamoDbPartiql, ASlowPageEndsEvenIfItIsEmpty) {
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [&](const Request&) {
    a.paused += 3'000'000;
    return false;
  });
  const std::string select = "SELECT n FROM things WHERE id IN [0, 1]";
  EXPECT_EQ(Do(select), "[]");
  EXPECT_EQ(Do(select, Token()), "[{'n':{'N':'5'}}]");
}

TEST_F(DynamoDbPartiql, ABatchRereadsAnOutdatedDescriptionBeforeItWrites) {
  Do("SELECT * FROM ours");
  b.catalog.Change("ours", [](std::optional<Table>& table) { table->keys.sort.front().name = "day"; });
  EXPECT_THAT(InBatch({raise, "DELETE FROM ours WHERE p = 'a' AND day = 1"}), ElementsAre("OK", "OK"));
  EXPECT_EQ(Do(read_n), "[{'n':{'N':'6'}}]");
}

TEST_F(DynamoDbPartiql, ATokenIsGoodAtAnyGatewayForItsOwnRequest) {
  Paint(a, 2, "red");
  const std::string select = "SELECT id FROM things WHERE id IN [1, 2] AND n <> ?";
  Do(select, "'Limit':1,'Parameters':[{'SS':['a','b']}]");
  const std::string token = Token();
  gateway = &b;
  EXPECT_EQ(Do(select, token + ",'Parameters':[{'SS':['b','a']}]"), "[{'id':{'N':'2'}}]");
  EXPECT_EQ(Do(select, token + ",'Parameters':[{'SS':['a']}]"), "ValidationException");
  EXPECT_EQ(Do(select + " ORDER BY id DESC", token + ",'Parameters':[{'SS':['a','b']}]"),
            "ValidationException");
  EXPECT_EQ(Do(read_n, "'NextToken':''"), "ValidationException");
}

TEST(DynamoDbNextToken, HasTheseBytes) {
  const std::pair<SelectCursor, std::string> vectors[] = {
      {{2}, "AQIAzxgO11dQJRM"}, {{300, ItemOf("{'p':{'S':'a'}}")}, "AawCCAEAAQFwAQFhJqwMpEcecuw"}};
  for (const auto& [cursor, token] : vectors) {
    EXPECT_EQ(EncodeNextToken(cursor, "request"), token);
    EXPECT_TRUE(DecodeNextToken(token, "request") == cursor);
    for (size_t i = 0; i < token.size(); ++i) {
      EXPECT_FALSE(DecodeNextToken(token.substr(0, i), "request"));
      EXPECT_FALSE(DecodeNextToken(std::string(token).replace(i, 1, token[i] == 'A' ? "B" : "A"), "request"));
    }
  }
  Item deep;
  for (int level = 0; level < 40; ++level) deep = {.names = {"a"}, .elements = {deep}};
  for (const Item& key : {deep, ItemOf(Join("{'p':{'S':'", std::string(25'000, 'a'), "'}}"))})
    EXPECT_FALSE(DecodeNextToken(EncodeNextToken({0, key}, "request"), "request"));
}

TEST_F(DynamoDbPartiql, EachStatementOfABatchFailsByItself) {
  EXPECT_THAT(
      InBatch({raise, "UPDAET", "DELETE FROM nowhere WHERE id = 1", "DELETE FROM ours WHERE p = 'a'",
               "UPDATE things REMOVE n WHERE id = 2"}),
      ElementsAre("OK", "ValidationError", "ResourceNotFound", "ValidationError", "ConditionalCheckFailed"));
  EXPECT_THAT(InBatch({read_n + " AND n = 0", "SELECT * FROM things",
                       "SELECT * FROM ours.near WHERE p = 'a' AND s = 1"}),
              ElementsAre("OK", "ValidationError", "ValidationError"));
  EXPECT_EQ(reply.at("Responses").at(0), JsonOf("{'TableName':'things'}"));
  for (const std::vector<std::string>& statements : std::vector<std::vector<std::string>>{
           {}, {raise, raise}, {raise, "SELECT * FROM things WHERE id = 2"}}) {
    EXPECT_THAT(InBatch(statements), ElementsAre("ValidationException"));
    EXPECT_EQ(Atomically(statements), "ValidationException");
  }
  EXPECT_THAT(InBatch(std::vector<std::string>(26, "x")), ElementsAre("ValidationException"));
  EXPECT_EQ(Do(read_n), "[{'n':{'N':'6'}}]");
}

TEST_F(DynamoDbPartiql, ABatchThatMayHaveWrittenIsNotRepeated) {
  FailWritesOfItems(Fault::kTooFewReplicas);
  EXPECT_THAT(InBatch({raise}), ElementsAre("ServiceUnavailable"));
  EXPECT_THAT(InBatch({raise, "INSERT INTO ours VALUE {'p': 'a', 's': 1}"}),
              ElementsAre("ThrottlingError", "OK"));
  memory.Mend();
  FailWritesOfItems(Fault::kAnswerLost);
  EXPECT_THAT(InBatch({raise}), ElementsAre("InternalServerError"));
}

TEST_F(DynamoDbPartiql, TheReplyToABatchIsBounded) {
  std::vector<std::string> deletes;
  const std::string escapes =
      Join("'Parameters':[{'S':'", Times(400'000, "\\n"), "'}]");  // 2.4 MB in a reply
  for (int id = 2; id < 10; ++id) {
    Do(Join("INSERT INTO things VALUE {'id': ", id, ", 'x': ?}"), escapes);
    deletes.push_back(Join("DELETE FROM things WHERE id = ", id, " RETURNING ALL OLD *"));
  }
  EXPECT_THAT(InBatch(deletes), ElementsAre("OK", "OK", "OK", "OK", "OK", "OK", "OK", "ThrottlingError"));
  EXPECT_EQ(Do("SELECT id FROM things WHERE id > 1"), "[{'id':{'N':'9'}}]");
}

TEST_F(DynamoDbPartiql, ATransactionWithATokenHappensOnce) {
  const std::string token = "'ClientRequestToken':'once'";
  for (TestFront* const each : {&a, &b}) {
    gateway = each;
    EXPECT_EQ(Atomically({raise, "INSERT INTO things VALUE {'id': 2}"}, token), "[]");
    EXPECT_EQ(Atomically({read_n, "SELECT * FROM things WHERE id = 2 AND ok"}, "'ClientRequestToken':'read'"),
              "[{'Item':{'n':{'N':'6'}}},{}]");
  }
  EXPECT_EQ(Atomically({raise}, token), "IdempotentParameterMismatchException");
  Atomically({"DELETE FROM things WHERE id = 2", raise + " RETURNING ALL NEW *"});
  EXPECT_THAT(last.body, HasSubstr("TransactStatements[1]: Invalid statement at line 1, column 42"));
}

TEST_F(DynamoDbPartiql, IsAdmittedLikeItsClassicCall) {
  EXPECT_EQ(AdmittedAs("ExecuteStatement", raise + " AND x = \\u0027a\\u0027"), "UpdateItem");
  EXPECT_EQ(AdmittedAs("ExecuteStatement", "/* UPDATE */ sElEcT"), "Query");
  EXPECT_EQ(AdmittedAs("ExecuteStatement", "selec\\u0074"), "Query");
  EXPECT_EQ(AdmittedAs("BatchExecuteStatement", raise), "BatchWriteItem");
  for (const std::string& body : {read_n, raise + " RETURNING", raise + "ALL_OLD"})
    EXPECT_EQ(AdmittedAs("BatchExecuteStatement", body), "BatchGetItem");
  EXPECT_EQ(LiteralBytesIn(R"({"Statement":"\"a\" IN [1,1,?]","Parameters":[{"S":",,,"}],"\)"), 512u);
  // The reply to a write must not be dropped for lack of memory.
  for (const std::string& statement : {read_n, raise + " -- SELECT"}) {
    Do(statement);
    EXPECT_EQ(last.changed_nothing, statement == read_n);
    InBatch({statement});
    EXPECT_EQ(last.changed_nothing, statement == read_n);
    Atomically({statement});
    EXPECT_EQ(last.changed_nothing, statement == read_n);
  }
}

}  // namespace
}  // namespace gyre::dynamodb
