// Recursive descent over this grammar. Keywords and functions may be in any case.
//
//   term       = and {OR and}          and = not {AND not}          not = NOT not | comparison
//   comparison = sum [comparator sum | IS [NOT] type | [NOT] BETWEEN sum AND sum | [NOT] IN choices]
//   choices    = "[" sum {, sum} "]" | ( sum {, sum} )
//   sum        = primary {(+ | -) primary}
//   primary    = value | path | ( term ) | function ( term {, term} )
//   path       = name {. name | "[" digits "]" | "[" 'name' "]"}
//   assignment = path = sum | path = (set_add | set_delete) ( path , value )
//
// Within an assignment, a term is only a sum.
#include "client/gateways/dynamodb/statement/terms.h"

#include <absl/strings/numbers.h>
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/expression/operators.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kTermDepthMax = 100;

// A word that has several entries means any of them.
constexpr std::pair<std::string_view, Type> kTypeWords[] = {
    {"NULL", Type::kNull},      {"STRING", Type::kString}, {"DECIMAL", Type::kNumber},
    {"NUMERIC", Type::kNumber}, {"BLOB", Type::kBinary},   {"BOOL", Type::kBool},
    {"BOOLEAN", Type::kBool},   {"LIST", Type::kList},     {"TUPLE", Type::kMap},
    {"STRUCT", Type::kMap},     {"BAG", Type::kStringSet}, {"BAG", Type::kNumberSet},
    {"BAG", Type::kBinarySet}};

// The entry that the next token names; nullptr if there is none.
template <typename Entry, size_t kCount>
const Entry* EntryAt(const Tokens& tokens, const Entry (&table)[kCount]) {
  const Entry* const found =
      std::ranges::find_if(table, [&](const Entry& entry) { return tokens.Is(entry.name); });
  return found == std::end(table) ? nullptr : found;
}

Operand LiteralOperand(Value value) {
  return {.kind = Operand::Kind::kConstant, .constant = std::make_shared<const Value>(std::move(value))};
}

Condition NegatedIf(bool negates, Condition condition) {
  if (!negates) return condition;
  Condition negation = {.kind = Condition::Kind::kNot};
  negation.parts.push_back(std::move(condition));
  return negation;
}

}  // namespace

Path Terms::ReadPath() {
  Path path;
  path.emplace_back(tokens_.TakeName("an attribute"));
  while (tokens_.Is(".") || tokens_.Is("[")) {
    if (path.size() == kLevelsMax)
      throw tokens_.Refusal(tokens_.offset(), "a path has over 32 levels, which no item has");
    path.push_back(tokens_.Take() == "." ? Step(tokens_.TakeName("a name")) : Subscript());
  }
  return path;
}

Condition Terms::ReadCondition() {
  const size_t at = tokens_.offset();
  return AsCondition(Chain(Condition::Kind::kOr), at);
}

Operand Terms::ReadColumn() { return AsOperand(Chain(Condition::Kind::kOr)); }

Action Terms::ReadAssignment() {
  Action action = {.path = ReadPath()};
  tokens_.Expect("=");
  const size_t at = tokens_.offset();
  in_assignment_ = true;
  if (tokens_.IsCall() && (tokens_.Is("set_add") || tokens_.Is("set_delete"))) {
    action.kind = tokens_.Is("set_add") ? Action::Kind::kAdd : Action::Kind::kDelete;
    std::vector<Operand> arguments = Arguments(2);
    if (arguments[0].path != action.path || arguments[1].constant == nullptr ||
        !IsSet(arguments[1].constant->type))
      throw tokens_.Refusal(
          at, "this function takes the path that is assigned and a set, as in SET a = set_add(a, <<1>>)");
    action.operand = std::move(arguments[1]);
  } else {
    action.operand = AsOperand(Sum());
  }
  in_assignment_ = false;
  return action;
}

Operand Terms::AsOperand(Term term) {
  if (Operand* const operand = std::get_if<Operand>(&term)) return std::move(*operand);
  return {.kind = Operand::Kind::kTruth,
          .condition = std::make_shared<const Condition>(std::get<Condition>(std::move(term)))};
}

Condition Terms::AsCondition(Term term, size_t at) const {
  if (Condition* const condition = std::get_if<Condition>(&term)) return std::move(*condition);
  const Operand& operand = std::get<Operand>(term);
  if (operand.path.empty() && (operand.constant == nullptr || operand.constant->type != Type::kBool))
    throw tokens_.Refusal(at, "this is neither true nor false; compare it with something");
  return {.kind = Condition::Kind::kEqual, .operands = {operand, LiteralOperand(BoolValue(true))}};
}

// Each level of recursion, and of the tree, counts here or in Nested. So both bound the stack.
void Terms::CountOperator() {
  if (++operators_ > kOperatorsMax)
    throw tokens_.Refusal(tokens_.offset(),
                          "there are over 300 operators and functions; use IN, or several statements");
}

bool Terms::AcceptOperator(std::string_view word) {
  if (tokens_.Is(word)) CountOperator();
  return tokens_.Accept(word);
}

Step Terms::Subscript() {
  const size_t at = tokens_.offset();
  const bool is_name = tokens_.kind() == Tokens::Kind::kString;
  if (!is_name && tokens_.kind() != Tokens::Kind::kNumber) throw tokens_.Unexpected("a list index");
  std::string text = tokens_.Take();
  uint32_t index = 0;
  if (is_name ? text.empty() : !absl::SimpleAtoi(text, &index))
    throw tokens_.Refusal(at, "brackets take a name, or a whole number from 0 to 4294967295");
  tokens_.Expect("]");
  return is_name ? Step(std::move(text)) : Step(index);
}

Terms::Term Terms::Nested() {
  if (++depth_ > kTermDepthMax)
    throw tokens_.Refusal(tokens_.offset(), "parentheses are nested over 100 levels deep; leave some out");
  Term term = in_assignment_ ? Sum() : Chain(Condition::Kind::kOr);
  --depth_;
  return term;
}

Terms::Term Terms::Chain(Condition::Kind kind) {
  const bool is_or = kind == Condition::Kind::kOr;
  const std::string_view word = is_or ? "OR" : "AND";
  Condition chain = {.kind = kind};
  do {
    const size_t at = tokens_.offset();
    Term part = is_or ? Chain(Condition::Kind::kAnd) : Negation();
    if (chain.parts.empty() && !tokens_.Is(word)) return part;
    chain.parts.push_back(AsCondition(std::move(part), at));
  } while (AcceptOperator(word));
  return chain;
}

Terms::Term Terms::Negation() {
  if (!AcceptOperator("NOT")) return Comparison();
  const size_t at = tokens_.offset();
  return NegatedIf(true, AsCondition(Negation(), at));
}

Terms::Term Terms::Comparison() {
  constexpr NamedTest kOthers[] = {{"!=", Condition::Kind::kUnequal},
                                   {"BETWEEN", Condition::Kind::kBetween},
                                   {"IN", Condition::Kind::kIn}};
  Term left = Sum();
  const size_t at = tokens_.offset();
  if (AcceptOperator("IS")) return TypeTest(AsOperand(std::move(left)), at);
  const bool negates = AcceptOperator("NOT");
  if (negates && !tokens_.Is("BETWEEN") && !tokens_.Is("IN")) throw tokens_.Unexpected("BETWEEN or IN");
  const NamedTest* test = EntryAt(tokens_, kComparators);
  if (test == nullptr) test = EntryAt(tokens_, kOthers);
  if (test == nullptr) return left;
  AcceptOperator(test->name);

  std::vector<Operand> operands;
  operands.push_back(AsOperand(std::move(left)));
  if (test->kind == Condition::Kind::kIn) {
    AddChoices(operands);
  } else {
    operands.push_back(AsOperand(tokens_.Is("NOT") ? Negation() : Sum()));
  }
  if (test->kind == Condition::Kind::kBetween) {
    tokens_.Expect("AND");
    operands.push_back(AsOperand(Sum()));
  }
  return NegatedIf(negates,
                   tokens_.At(at, [&] { return Compare(test->kind, test->name, std::move(operands)); }));
}

Condition Terms::TypeTest(const Operand& operand, size_t at) {
  if (operand.path.empty() && operand.constant == nullptr)
    throw tokens_.Refusal(at, "IS needs a path or a value before it");
  const bool negates = tokens_.Accept("NOT");
  if (tokens_.Accept("MISSING"))
    return {.kind = negates ? Condition::Kind::kExists : Condition::Kind::kNotExists, .operands = {operand}};
  Condition any = {.kind = Condition::Kind::kOr};
  for (const auto& [word, type] : kTypeWords) {
    if (!tokens_.Is(word)) continue;
    const Operand name = LiteralOperand({.type = Type::kString, .bytes = std::string(NameOf(type))});
    any.parts.push_back({.kind = Condition::Kind::kHasType, .operands = {operand, name}});
  }
  if (any.parts.empty())
    throw tokens_.Unexpected("MISSING, NULL, STRING, DECIMAL, BLOB, BOOL, LIST, TUPLE or BAG");
  tokens_.Take();
  return NegatedIf(negates, std::move(any));
}

void Terms::AddChoices(std::vector<Operand>& operands) {
  if (!tokens_.Is("[") && !tokens_.Is("(")) throw tokens_.Unexpected("a list such as [?, ?]");
  const std::string_view close = tokens_.Take() == "[" ? "]" : ")";
  if (tokens_.Is(close)) throw tokens_.Unexpected("at least one value");
  do {
    if (operands.size() > kInOperandsMax)
      throw tokens_.Refusal(tokens_.offset(), "IN has over 100 values; send several statements");
    operands.push_back(AsOperand(Sum()));
  } while (tokens_.Accept(","));
  tokens_.Expect(close);
}

Terms::Term Terms::Sum() {
  Term left = Primary();
  while (tokens_.Is("+") || tokens_.Is("-")) {
    const size_t at = tokens_.offset();
    CountOperator();
    Operand sum = {.kind = tokens_.Take() == "+" ? Operand::Kind::kPlus : Operand::Kind::kMinus};
    sum.arguments.push_back(AsOperand(std::move(left)));
    // As a difference, `WHERE user-id = 7` would scan the table and silently find nothing.
    const bool is_hyphen = sum.kind == Operand::Kind::kMinus && tokens_.kind() == Tokens::Kind::kWord &&
                           tokens_.offset() == at + 1 && !sum.arguments.front().path.empty();
    if (is_hyphen && !in_assignment_)
      throw tokens_.Refusal(at, "put a name with a hyphen in double quotes, or spaces around a minus");
    sum.arguments.push_back(AsOperand(Primary()));
    for (const Operand& each : sum.arguments) {
      if (each.constant != nullptr && each.constant->type != Type::kNumber)
        throw tokens_.Refusal(
            at, "+ and - take only numbers; join strings in the application, and lists by list_append");
    }
    left = std::move(sum);
  }
  return left;
}

Terms::Term Terms::Primary() {
  if (literals_.IsNext()) return LiteralOperand(literals_.Read());
  if (tokens_.IsCall()) return FunctionCall();
  if (!tokens_.Accept("(")) return Operand{.path = ReadPath()};
  Term inner = Nested();
  tokens_.Expect(")");
  return inner;
}

Terms::Term Terms::FunctionCall() {
  const size_t at = tokens_.offset();
  if (const NamedTest* const test = in_assignment_ ? nullptr : EntryAt(tokens_, kTestFunctions)) {
    std::vector<Operand> arguments = Arguments(test->operands);
    if (test->kind == Condition::Kind::kHasType && arguments[1].constant == nullptr)
      throw tokens_.Refusal(at, "attribute_type needs a type in single quotes, such as 'S'");
    return tokens_.At(at, [&] { return Compare(test->kind, test->name, std::move(arguments)); });
  }
  const NamedFunction* const function = EntryAt(tokens_, kFunctions);
  if (function == nullptr || function->in_updates != in_assignment_) {
    throw tokens_.Refusal(at,
                          Join("the function ", Quoted(tokens_.Take()), " is not supported here; use ",
                               in_assignment_ ? "list_append or if_not_exists, or set_add or set_delete alone"
                                              : "begins_with, contains, attribute_type or size",
                               ", or compute it in the application"));
  }
  Operand call = {.kind = function->kind, .arguments = Arguments(function->operands)};
  tokens_.At(at, [&] { CheckArguments(call); });
  return call;
}

std::vector<Operand> Terms::Arguments(size_t count) {
  CountOperator();
  tokens_.Take();
  std::vector<Operand> arguments;
  while (arguments.size() < count) {
    tokens_.Expect(arguments.empty() ? "(" : ",");
    arguments.push_back(AsOperand(Nested()));
  }
  tokens_.Expect(")");
  return arguments;
}

}  // namespace gyre::dynamodb
