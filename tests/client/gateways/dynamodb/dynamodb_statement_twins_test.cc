// Random statements go to the table "ours", and the equal classic calls to "twin". Replies and tables must
// agree. STATEMENT_SEEDS in the environment asks for more seeds.
#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>
#include <cstdlib>

#include "tests/client/gateways/dynamodb/statement_twins.h"
#include "tests/client/gateways/dynamodb/statements.h"

namespace gyre::dynamodb {
namespace {

struct DynamoDbStatementTwins : DynamoDbStatements {
  struct OnItem {
    std::string action;  // as TransactItems calls it
    json::object statement;
    json::object classic;
  };

  static std::string CapacityOf(const json::object& reply) {
    return absl::StrReplaceAll(MemberOf(reply, "ConsumedCapacity"), {{"twin", "ours"}});
  }
  // A classic put has no error of its own for an item that exists.
  static std::string OutcomeOf(const OnItem& call, const std::string& classic) {
    return call.action == "Put" ? absl::StrReplaceAll(classic, {{"ConditionalCheckFailed", "DuplicateItem"}})
                                : classic;
  }

  // `key` is below 12.
  OnItem MakeOnItem(const std::string& action, size_t key, bool may_return) {
    const std::string p = {':', "abc"[key % 3]};
    const std::string s = Join(":", 1 + key / 3);
    const Twin condition = maker.Make({{"", "attribute_exists(p)"}, {" AND $C", "$C"}});
    const std::string of_key = maker.Below(2) == 0 ? Join(" WHERE p = ", p, " AND s = ", s)
                                                   : Join(" WHERE (", s, " = s AND p IN [", p, "])");
    const std::string where = of_key + condition.partiql;
    const std::string key_members = Join("'p': ", p, ", 's': ", s);
    const std::string if_present =
        Join(",'ConditionExpression':'attribute_exists(p) AND ", condition.classic, "'");
    Twin twin = {"", Join("'Key':{", key_members, "}")};
    if (action == "Put") {
      const std::string item =
          Join("{", key_members, ", ", maker.Make({"$I", "$I", "$I", "'x': $V"}).partiql, "}");
      twin = {"INSERT INTO ours VALUE " + item,
              Join("'Item':", item, ",'ConditionExpression':'attribute_not_exists(p)'")};
    } else if (action == "Update") {
      const Twin update = maker.Make({"$U"});
      twin = {Join("update \"ours\" ", update.partiql, where),
              Join(twin.classic, if_present, ",'UpdateExpression':'", update.classic, "'")};
    } else if (action == "Delete") {
      twin = {
          "DELETE FROM ours" + where,
          Join(twin.classic, ",'ConditionExpression':'attribute_not_exists(p) OR ", condition.classic, "'")};
    } else if (action == "ConditionCheck") {
      twin = {Join("EXISTS(SELECT * FROM ours", where, ")"), twin.classic + if_present};
    } else {
      const Twin columns = maker.Make({{"*", ""}, {"y, \"x\", s", ",'ProjectionExpression':'s,x,y'"}});
      twin = {Join("SELECT ", columns.partiql, " FROM ours", of_key), twin.classic + columns.classic};
    }
    if (may_return && (action == "Update" || action == "Delete") && maker.Below(3) > 0) {
      const Twin kinds[] = {{"ALL OLD", "ALL_OLD"},
                            {"ALL NEW", "ALL_NEW"},
                            {"MODIFIED OLD", "UPDATED_OLD"},
                            {"MODIFIED NEW", "UPDATED_NEW"}};
      const Twin& kind = kinds[maker.Below(action == "Update" ? 4 : 1)];
      twin = {Join(twin.partiql, " RETURNING ", kind.partiql, " *"),
              Join(twin.classic, ",'ReturnValues':'", kind.classic, "'")};
    }
    OnItem call = {action, maker.StatementOf(twin.partiql),
                   maker.ClassicOf("'TableName':'twin'," + twin.classic)};
    if (action != "Get" && maker.Below(2) == 0)
      SetInBoth(call.statement, call.classic, "ReturnValuesOnConditionCheckFailure", "ALL_OLD");
    return call;
  }

  // All read or all write, and no two have one key.
  std::vector<OnItem> MakeSeveral(size_t count, bool of_transaction) {
    const char* const writes[] = {"Put", "Put", "Update", "Update", "Update", "Delete", "ConditionCheck"};
    const bool reads = maker.Below(4) == 0;
    const size_t first = maker.Below(12);
    std::vector<OnItem> calls;
    calls.reserve(count);
    for (size_t i = 0; i < count; ++i)
      calls.push_back(MakeOnItem(reads ? "Get" : writes[maker.Below(of_transaction ? 7 : 6)],
                                 (first + i) % 12, !of_transaction));
    return calls;
  }

  template <typename T>
  static void SetInBoth(json::object& one, json::object& other, std::string_view name, const T& value) {
    one[name] = value;
    other[name] = value;
  }

  void OneItem() {
    OnItem call = MakeSeveral(1, false).front();
    if (maker.Below(2) == 0) SetInBoth(call.statement, call.classic, "ReturnConsumedCapacity", "INDEXES");
    SCOPED_TRACE(json::serialize(call.statement));
    const json::object ours = Post("ExecuteStatement", call.statement);
    const json::object twin = Post(call.action + "Item", call.classic);
    ASSERT_EQ(MemberOf(ours, "Error"), OutcomeOf(call, MemberOf(twin, "Error"))) << ours << twin;
    seen.insert(call.action + MemberOf(ours, "Error"));
    const std::string item = MemberOf(twin, "Item") + MemberOf(twin, "Attributes");
    EXPECT_EQ(MemberOf(ours, "Item") + MemberOf(ours, "Items"),
              ours.contains("Error") ? item : "[" + item + "]");
    EXPECT_EQ(CapacityOf(ours), CapacityOf(twin));
  }

  void OneBatch() {
    std::vector<OnItem> calls = MakeSeveral(1 + maker.Below(6), false);
    json::array statements;
    for (const OnItem& call : calls) statements.push_back(call.statement);
    SCOPED_TRACE(json::serialize(statements));
    const json::object ours =
        Post("BatchExecuteStatement", {{"Statements", statements}, {"ReturnConsumedCapacity", "TOTAL"}});
    double units = 0;
    for (size_t i = 0; i < calls.size(); ++i) {
      calls[i].classic["ReturnConsumedCapacity"] = "TOTAL";
      const json::object twin = Post(calls[i].action + "Item", calls[i].classic);
      const json::value& response = ours.at("Responses").at(i);
      const json::value& result = response.as_object().contains("Error") ? response.at("Error") : response;
      const std::string code = absl::StrReplaceAll(
          MemberOf(twin, "Error"), {{"ValidationException", "ValidationError"}, {"Exception", ""}});
      EXPECT_EQ(MemberOf(result, "Code"), OutcomeOf(calls[i], code));
      EXPECT_EQ(MemberOf(result, "Item"), MemberOf(twin, "Item") + MemberOf(twin, "Attributes"));
      if (code.empty()) units += twin.at("ConsumedCapacity").at("CapacityUnits").to_number<double>();
      seen.insert("Batch" + MemberOf(result, "Code"));
    }
    EXPECT_EQ(ours.at("ConsumedCapacity").at(0).at("CapacityUnits").to_number<double>(), units);
  }

  void OneTransaction() {
    const std::vector<OnItem> calls = MakeSeveral(1 + maker.Below(3), true);
    const bool reads = calls.front().action == "Get";
    json::array statements;
    json::array actions;
    for (const OnItem& call : calls) {
      statements.push_back(call.statement);
      actions.emplace_back(nullptr).emplace_object()[call.action] = call.classic;
    }
    SCOPED_TRACE(json::serialize(statements));
    const json::object ours = Post(
        "ExecuteTransaction", {{"TransactStatements", statements}, {"ReturnConsumedCapacity", "INDEXES"}});
    const json::object twin = Post(reads ? "TransactGetItems" : "TransactWriteItems",
                                   {{"TransactItems", actions}, {"ReturnConsumedCapacity", "INDEXES"}});
    ASSERT_EQ(MemberOf(ours, "Error"), MemberOf(twin, "Error")) << ours << twin;
    seen.insert(Join(reads ? "Reads" : "Writes", MemberOf(ours, "Error")));
    EXPECT_EQ(CapacityOf(ours), CapacityOf(twin));
    EXPECT_EQ(MemberOf(ours, "Responses"),
              reads || twin.contains("Error") ? MemberOf(twin, "Responses") : "[]");
    for (size_t i = 0; twin.contains("Error") && i < calls.size(); ++i) {
      const json::value& reason = ours.at("CancellationReasons").at(i);
      const json::value& classic = twin.at("CancellationReasons").at(i);
      EXPECT_EQ(MemberOf(reason, "Code"), OutcomeOf(calls[i], MemberOf(classic, "Code")));
      EXPECT_EQ(MemberOf(reason, "Item"), MemberOf(classic, "Item"));
    }
  }

  // A SELECT that is one Query or one Scan has the same pages. Both read "ours", for the order of a scan.
  // No WHERE here contradicts itself on a key, because such a SELECT reads nothing. OneUnion has those.
  void OnePaging() {
    const Twin twin = maker.Make(
        {{"* FROM ours", ""},
         {"s, x FROM ours WHERE $K OR $T", ",'ProjectionExpression':'s,x','FilterExpression':'$K OR $T'"},
         {"* FROM ours WHERE p = $S OR $C", ",'FilterExpression':'p = $S OR $C'"},
         {"* FROM ours.wide WHERE g = $G AND $q", ",'IndexName':'wide','FilterExpression':'g = $G AND $q'"},
         {"* FROM ours WHERE p = $S AND s > $N AND $C",
          ",'KeyConditionExpression':'p = $S AND s > $N','FilterExpression':'$C'"},
         {"* FROM ours WHERE p = $S AND s <= $N ORDER BY s DESC",
          ",'KeyConditionExpression':'p = $S AND s <= $N','ScanIndexForward': false"},
         {"* FROM ours.near WHERE p = $S AND q $= $S",
          ",'IndexName':'near','KeyConditionExpression':'p = $S AND q $= $S'"},
         {"x, s FROM ours.near WHERE p = $S",
          ",'IndexName':'near','KeyConditionExpression':'p = $S','ProjectionExpression':'s,x'"},
         {"* FROM ours.wide WHERE g = $G AND h = $H AND q = $S AND r $= $N ORDER BY r DESC",
          ",'IndexName':'wide','KeyConditionExpression':'g = $G AND h = $H AND q = $S AND r $= "
          "$N','ScanIndexForward': false"}});
    json::object statement = maker.StatementOf("SELECT " + twin.partiql);
    json::object classic = maker.ClassicOf("'TableName':'ours'" + twin.classic);
    SetInBoth(statement, classic, "Limit", 1 + maker.Below(5));
    SetInBoth(statement, classic, "ReturnConsumedCapacity", "INDEXES");
    SetInBoth(statement, classic, "ConsistentRead",
              MemberOf(classic, "IndexName") != "wide" && maker.Below(2) == 0);
    SCOPED_TRACE(json::serialize(statement));
    for (int pages = 0; pages < 20; ++pages) {
      const json::object ours = Post("ExecuteStatement", statement);
      const json::object page = Post(classic.contains("KeyConditionExpression") ? "Query" : "Scan", classic);
      ASSERT_TRUE(ours.contains("Items")) << ours;
      for (const char* const member : {"Items", "LastEvaluatedKey", "ConsumedCapacity"})
        ASSERT_EQ(MemberOf(ours, member), MemberOf(page, member)) << page;
      if (!page.contains("LastEvaluatedKey")) return;
      statement["NextToken"] = ours.at("NextToken");
      classic["ExclusiveStartKey"] = page.at("LastEvaluatedKey");
    }
    FAIL() << "the pages do not end";
  }

  static void AddItems(const json::object& reply, std::vector<Item>& items) {
    ASSERT_TRUE(reply.contains("Items")) << reply;
    for (const json::value& item : reply.at("Items").as_array()) items.push_back(ItemFromJson(item, "item"));
  }
  static std::multiset<std::string> TextsOf(const std::vector<Item>& items) {
    std::multiset<std::string> texts;
    for (const Item& item : items) texts.insert(TextOf(item));
    return texts;
  }
  std::multiset<std::string> Scanned(const std::string& members) {
    std::vector<Item> items;
    AddItems(Post("Scan", maker.ClassicOf(members)), items);
    return TextsOf(items);
  }

  // A SELECT of several ranges finds what a filtered Scan finds, in order, and without the right to scan.
  void OneUnion() {
    const bool of_index = maker.Below(2) == 0;
    const Twin where = of_index ? maker.Make({"g IN ($G, $G) AND $Q AND (h = $H OR h = $H)",
                                              "h = $H AND (g = $G AND $Q OR g = $G AND $Q)"})
                                : maker.Make({"p IN ($S, $S, $S) AND $K", "p = $S AND $K OR $K AND $S = p",
                                              "p IN ($S, $S) AND p IN ($S, $S)"});
    const std::string keys = of_index ? "ghqr" : "ps";
    std::vector<bool> descends;
    std::string order;
    for (const char key : keys) {
      descends.push_back(key == 'r' ? descends.back() : maker.Below(2) == 0);
      order += Join(order.empty() ? " ORDER BY " : ", ", std::string(1, key), descends.back() ? " DESC" : "");
    }
    json::object statement = maker.StatementOf(
        Join("SELECT * FROM ours", of_index ? ".\"wide\"" : "", " WHERE ", where.partiql, order));
    const size_t limit = 1 + maker.Below(4);
    statement["Limit"] = limit;
    SCOPED_TRACE(json::serialize(statement));
    std::vector<Item> items;
    grants = {{{"ours", ParseVerbs("read")}}};
    for (size_t pages = 1; pages == 1 || !statement["NextToken"].is_null(); ++pages) {
      ASSERT_LT(pages, 20u);
      json::object page = Post("ExecuteStatement", statement);
      AddItems(page, items);
      EXPECT_LE(page.at("Items").as_array().size(), limit);
      statement["NextToken"] = page["NextToken"];
    }
    grants = Grants::Everything();
    EXPECT_EQ(TextsOf(items), Scanned(Join("'TableName':'twin',", of_index ? "'IndexName':'wide'," : "",
                                           "'FilterExpression':'", where.classic, "'")));
    EXPECT_TRUE(std::ranges::is_sorted(items, [&](const Item& left, const Item& right) {
      for (size_t i = 0; i < keys.size(); ++i) {
        const int sign = left.Find(keys.substr(i, 1))->bytes.compare(right.Find(keys.substr(i, 1))->bytes);
        if (sign != 0) return (sign > 0) == descends[i];
      }
      return false;
    }));
    if (items.size() > limit) seen.insert(of_index ? "PagesOfIndex" : "PagesOfTable");
  }

  TwinMaker maker;
  std::set<std::string> seen;
};

TEST_F(DynamoDbStatementTwins, RandomStatementsEqualTheirClassicCalls) {
  CreateWithIndexes("ours");
  CreateWithIndexes("twin");
  uint64_t seeds = 8;
  const char* const wanted = std::getenv("STATEMENT_SEEDS");
  ASSERT_TRUE(wanted == nullptr || absl::SimpleAtoi(wanted, &seeds));
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    SCOPED_TRACE(Join("seed ", seed));
    maker.Seed(seed);
    for (int round = 0; round < 40 && !HasFailure(); ++round) {
      OneItem();
      OneBatch();
      OneTransaction();
      ASSERT_EQ(Scanned("'TableName':'ours'"), Scanned("'TableName':'twin'"));
      OnePaging();
      OneUnion();
    }
  }
  EXPECT_THAT(
      seen, ::testing::UnorderedElementsAre(
                "Get", "Put", "PutDuplicateItemException", "Update", "UpdateValidationException",
                "UpdateConditionalCheckFailedException", "Delete", "DeleteConditionalCheckFailedException",
                "Batch", "BatchDuplicateItem", "BatchValidationError", "BatchConditionalCheckFailed", "Reads",
                "Writes", "WritesTransactionCanceledException", "PagesOfIndex", "PagesOfTable"));
}

}  // namespace
}  // namespace gyre::dynamodb
