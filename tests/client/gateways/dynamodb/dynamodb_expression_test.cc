// Conditions, updates and projections, from their text to their effect on one item.
#include <random>

#include "client/gateways/dynamodb/expression/old_parameters.h"
#include "client/gateways/dynamodb/expression/parser.h"
#include "tests/client/gateways/dynamodb/helpers.h"

namespace gyre::dynamodb {
namespace {

struct DynamoDbExpressions : ::testing::Test {
  bool Is(const std::string& text) { return Holds(ParseCondition(text, "C", placeholders), item); }
  std::string NoCondition(const std::string& text) {
    return RefusalOf([&] { Is(text); });
  }
  // What `paths` select after the update, or why it is refused.
  std::string After(const std::string& update, const std::string& paths) {
    try {
      return TextOf(
          ParseProjection(paths, "P", placeholders).Of(ParseUpdate(update, "U", placeholders).Apply(item)));
    } catch (const Error& error) {
      return error.message();
    }
  }

  const Item item = ItemOf(
      "{'n':{'N':'10'},'s':{'S':'hello'},'t':{'SS':['a','b']},'l':{'L':[{'N':'0'},{'N':'1'},{'N':'2'}]},'m':{"
      "'M':{'size':{'N':'2'}}}}");
  const json::value request = JsonOf(
      "{'ExpressionAttributeNames':{'#size':'size'},'ExpressionAttributeValues':{':two':{'N':'2.0'},':he':{'"
      "S':'he'},':a':{'S':'a'},"
      "':ab':{'SS':['b','a']},':bc':{'SS':['b','c']},':l':{'L':[{'NULL':true}]},':SS':{'S':'SS'}}}");
  Fields fields{request, "request"};
  Placeholders placeholders{fields};
};

TEST_F(DynamoDbExpressions, ConditionsThatHold) {
  for (const char* const text :
       {"n > :two", "m.#size = :two", "l[2] between :two and n", "t = :ab", "begins_with(s, :he)",
        "contains(t, :a)", "contains(l, :two)", "size(t) = :two", "attribute_type(t, :SS)",
        "attribute_not_exists(l[3])", "q <> :two", ":two IN (n, l[2])", "n = :two AND n = :two OR n <> :two",
        "NOT n = :two AND n > :two"})
    EXPECT_TRUE(Is(text)) << text;
}

TEST_F(DynamoDbExpressions, ConditionsThatDoNot) {
  for (const char* const text :
       {"s > :two", "s <= :two", "q = r", "t < t", "begins_with(n, :he)", "contains(t, :ab)",
        "size(n) = :two", "attribute_exists(s.x)", "attribute_exists(m[0])"})
    EXPECT_FALSE(Is(text)) << text;
}

TEST_F(DynamoDbExpressions, AnOperandMayStandInOnePairOfParentheses) {
  for (const char* const text : {"(n) > (:two)", "((n) > :two)", "(size(t)) = :two", "NOT (n) in ((:two))",
                                 "(l[2]) between (:two) and (n)", "contains((t), (:a))"})
    EXPECT_TRUE(Is(text)) << text;
  for (const char* const sum :
       {"(n) + :two", "n + (:two)", "((n) + (:two))", "(if_not_exists(n, :two)) + :two"})
    EXPECT_EQ(After(Join("SET n = ", sum), "n"), "{'n':{'N':'12'}}") << sum;
  for (const char* const text : {"((n)) > :two", "n > ((:two))", "(n > :two) = :two", "(n)"})
    EXPECT_THAT(NoCondition(text), HasSubstr("Syntax error")) << text;
}

TEST_F(DynamoDbExpressions, WhatIsWrongWithAConditionIsSaid) {
  EXPECT_EQ(NoCondition("n = :two AND"),
            "Invalid C: Syntax error at byte 12: expected an attribute name, or a placeholder such as "
            ":value, but found the end");
  EXPECT_EQ(NoCondition("m.size = :two"),
            "Invalid C: Attribute name is a reserved keyword; reserved keyword: size");
  EXPECT_THAT(NoCondition("n = :three"), HasSubstr("':three' is not defined"));
  EXPECT_THAT(NoCondition("n < :l"), HasSubstr("< cannot take an operand of type L"));
  EXPECT_THAT(NoCondition("s BETWEEN :he AND :a"), HasSubstr("lower bound"));
  EXPECT_THAT(NoCondition("(( n = :two ))"), HasSubstr("redundant parentheses"));
  EXPECT_THAT(NoCondition("n = if_not_exists(n, n)"), HasSubstr("not allowed"));
  EXPECT_THAT(NoCondition(std::string(4096, '(')), HasSubstr("over 300"));
  EXPECT_THAT(NoCondition(std::string(4097, '(')), HasSubstr("4097 bytes"));
  EXPECT_THAT(RefusalOf([&] { placeholders.CheckAllUsed(); }), HasSubstr("has the unused entry"));
}

// A random formula with only the parentheses that it needs. `binds`: 0 within OR, 1 within AND, 2 within NOT.
std::pair<std::string, bool> RandomFormula(std::mt19937_64& random, int levels, int binds) {
  const uint64_t kind = levels == 0 ? 3 + random() % 2 : random() % 5;
  if (kind >= 3) return {kind == 3 ? "n > :two" : "n < :two", kind == 3};
  const auto [left, is_left] = RandomFormula(random, levels - 1, static_cast<int>(kind));
  if (kind == 2) return {"not " + left, !is_left};
  const auto [right, is_right] = RandomFormula(random, levels - 1, static_cast<int>(kind));
  const std::string text = Join(left, kind == 0 ? " Or " : " AND ", right);
  return {static_cast<int>(kind) < binds ? Join("(", text, ")") : text,
          kind == 0 ? is_left || is_right : is_left && is_right};
}

TEST_F(DynamoDbExpressions, NotBindsTighterThanAndAndThatThanOr) {
  std::mt19937_64 random(4);
  for (int i = 0; i < 5000; ++i) {
    const auto [text, holds] = RandomFormula(random, 5, 0);
    ASSERT_EQ(Is(text), holds) << text;
  }
}

TEST_F(DynamoDbExpressions, Updates) {
  EXPECT_EQ(After("SET n = s, s = n", "n, s"), "{'n':{'S':'hello'},'s':{'N':'10'}}");
  EXPECT_EQ(After("SET q = if_not_exists(q, n) - :two ADD n :two, r :two", "n, q, r"),
            "{'n':{'N':'12'},'q':{'N':'8'},'r':{'N':'2'}}");
  EXPECT_EQ(After("REMOVE l[0], l[2], l[3] SET l[9] = :he, l[8] = :a", "l"),
            "{'l':{'L':[{'N':'1'},{'S':'a'},{'S':'he'}]}}");
  EXPECT_EQ(After("SET m.x = list_append(:l, l)", "m.x[0], m.x[3], m.y"),
            "{'m':{'M':{'x':{'L':[{'NULL':true},{'N':'2'}]}}}}");
  EXPECT_EQ(After("ADD t :bc", "t"), "{'t':{'SS':['a','b','c']}}");
  EXPECT_EQ(After("DELETE t :bc", "t"), "{'t':{'SS':['a']}}");
  EXPECT_EQ(After("DELETE t :ab, q :ab", "t, q"), "{}");
}

TEST_F(DynamoDbExpressions, UpdatesThatAreRefused) {
  EXPECT_THAT(After("SET m = :two REMOVE m.x", "n"), HasSubstr("'m' and 'm.x' overlap"));
  EXPECT_THAT(After("REMOVE m[0], m.x", "n"), HasSubstr("conflict"));
  EXPECT_THAT(After("SET q.x = :two", "n"), HasSubstr("is invalid for update"));
  EXPECT_THAT(After("SET n = q + :two", "n"), HasSubstr("does not exist"));
  EXPECT_THAT(After("ADD s :two", "n"), HasSubstr("type mismatch"));
  EXPECT_THAT(After("SET q = :two SET r = :two", "n"), HasSubstr("only once"));
}

TEST_F(DynamoDbExpressions, ALargeValueThatIsNamedOftenIsNotCopiedOften) {
  const Item large = ItemOf(Join("{'v':{'S':'", std::string(300'000, 'x'), "'}}"));
  EXPECT_THAT(
      RefusalOf([&] { ParseUpdate("SET a = v, b = v, c = v, d = q", "U", placeholders).Apply(large); }),
      HasSubstr("over the limit"));
}

TEST_F(DynamoDbExpressions, TheOldParametersMeanTheSame) {
  const auto expected = [&](const std::string& conditions, bool any = false) {
    return Holds(ReadOldConditions(JsonOf(conditions), "Expected", any), item);
  };
  EXPECT_TRUE(expected("{'n':{'Value':{'N':'10'}},'q':{'Exists':false}}"));
  EXPECT_FALSE(expected("{'n':{'Value':{'N':'9'}},'q':{'Exists':false}}"));
  EXPECT_TRUE(expected("{'n':{'Value':{'N':'9'}},'q':{'Exists':false}}", /*any=*/true));
  EXPECT_TRUE(expected("{'t':{'ComparisonOperator':'NOT_CONTAINS','AttributeValueList':[{'S':'c'}]}}"));
  EXPECT_FALSE(expected("{'q':{'ComparisonOperator':'NOT_CONTAINS','AttributeValueList':[{'S':'c'}]}}"));
  const Update update = ReadAttributeUpdates(
      JsonOf("{'n':{'Action':'ADD','Value':{'N':'1'}},'s':{'Action':'DELETE'},'q':{'Value':{'S':'x'}}}"));
  EXPECT_EQ(TextOf(ReadAttributesToGet(JsonOf("['n','s','q']")).Of(update.Apply(item))),
            "{'n':{'N':'11'},'q':{'S':'x'}}");
}

}  // namespace
}  // namespace gyre::dynamodb
