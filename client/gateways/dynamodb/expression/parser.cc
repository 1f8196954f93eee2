// Recursive descent over this grammar. Keywords may be in any case, and functions are in lower case.
//
//   condition = and {OR and}          and = not {AND not}          not = NOT not | ( condition ) | test
//   test      = function | operand comparator operand | operand BETWEEN operand AND operand
//               | operand IN ( operand {, operand} )
//   update    = {SET set {, set} | REMOVE path {, path} | (ADD | DELETE) path :value {, path :value}}
//   set       = path = sum | path = ( sum )          sum  = operand [(+ | -) operand]
//   operand   = bare | ( bare )                      bare = path | :value | function
//   path      = name {. name | [ digits ]}
#include "client/gateways/dynamodb/expression/parser.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/expression/operators.h"
#include "client/gateways/dynamodb/expression/reserved_words.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/phrases.h"
#include "proto/support/text/utf8.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kExpressionBytesMax = 4096;

struct Clause {
  std::string_view name;
  Action::Kind kind;
};
constexpr Clause kClauses[] = {{"SET", Action::Kind::kSet},
                               {"REMOVE", Action::Kind::kRemove},
                               {"ADD", Action::Kind::kAdd},
                               {"DELETE", Action::Kind::kDelete}};

template <typename Entry, size_t kCount>
const Entry* Named(const Entry (&table)[kCount], std::string_view name) {
  const Entry* const found = std::ranges::find(table, name, &Entry::name);
  return found == std::end(table) ? nullptr : found;
}

bool IsWordCharacter(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_'; }

// The token that `text` begins with, after white space; empty at the end.
std::string_view FirstToken(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  if (text.empty()) return text;
  size_t end = 1;
  if (IsWordCharacter(text[0]) || text[0] == '#' || text[0] == ':') {
    while (end < text.size() && IsWordCharacter(text[end])) ++end;
  } else if (text.starts_with("<>") || text.starts_with("<=") || text.starts_with(">=")) {
    end = 2;
  }
  return text.substr(0, std::max(end, Utf8SequenceBytes(text)));  // A message may quote it.
}

class Parser {
 public:
  Parser(std::string_view text, Placeholders& placeholders)
      : text_(text), token_(FirstToken(text)), placeholders_(placeholders) {
    if (text.size() > kExpressionBytesMax)
      throw Invalid("the expression size is ", text.size(), " bytes; the limit is 4096");
    if (token_.empty()) throw Invalid("the expression is empty; leave the parameter out");
  }

  Condition WholeCondition() {
    Condition condition = Disjunction();
    ExpectEnd();
    return condition;
  }

  Projection WholeProjection() {
    std::vector<Path> paths;
    do paths.push_back(ReadPath());
    while (Accept(","));
    ExpectEnd();
    return Projection(std::move(paths));
  }

  Update WholeUpdate() {
    in_update_ = true;
    std::vector<Action> actions;
    while (!token_.empty()) {
      const Clause* const clause = Named(kClauses, absl::AsciiStrToUpper(Piece(token_)));
      if (clause == nullptr) throw Unexpected("SET, REMOVE, ADD or DELETE");
      if (std::ranges::contains(actions, clause->kind, &Action::kind))
        throw Invalid(clause->name, " may be used only once; separate its actions by commas");
      Take();
      do actions.push_back(ReadAction(clause->kind));
      while (Accept(","));
    }
    return Update(std::move(actions));
  }

 private:
  std::string_view Following() const {
    return FirstToken({token_.data() + token_.size(), text_.data() + text_.size()});
  }
  std::string_view Take() { return std::exchange(token_, Following()); }
  bool Accept(std::string_view token) {
    if (!absl::EqualsIgnoreCase(Piece(token_), Piece(token))) return false;
    Take();
    return true;
  }
  Error Unexpected(std::string_view wanted) const {
    return Invalid("Syntax error at byte ", token_.data() - text_.data(), ": expected ", wanted,
                   ", but found ", token_.empty() ? "the end" : Quoted(token_));
  }
  void Expect(std::string_view token) {
    if (!Accept(token)) throw Unexpected(token);
  }
  void ExpectEnd() const {
    if (!token_.empty()) throw Unexpected("the end");
  }
  // Each level of recursion counts here or in `parentheses_`, so both bound the stack.
  void CountOperator() {
    if (++operators_ > kOperatorsMax) throw Invalid("the expression has over 300 operators and functions");
  }
  bool AtWord() const {
    return !token_.empty() && absl::ascii_isalpha(static_cast<unsigned char>(token_[0]));
  }
  bool AtFunction() const { return AtWord() && Following() == "("; }

  // Takes a "(" that opens a condition or a sum. One that opens an operand, as in "(a) < b", is left. Only
  // the token behind its pair tells them apart.
  bool AcceptGroup() {
    if (token_ != "(") return false;
    std::string_view rest(token_.data() + 1, text_.data() + text_.size());
    for (int open = 1; open > 0 && !rest.empty(); rest.remove_prefix(1))
      open += (rest[0] == '(') - (rest[0] == ')');
    const std::string word = absl::AsciiStrToUpper(Piece(FirstToken(rest)));
    const bool opens_operand = Named(kComparators, word) != nullptr || word == "BETWEEN" || word == "IN" ||
                               word == "+" || word == "-";
    return !opens_operand && Accept("(");
  }

  std::string ReadName() {
    if (token_.starts_with('#') && token_.size() > 1) return placeholders_.Name(Take());
    if (!AtWord()) throw Unexpected("an attribute name");
    if (IsReservedWord(token_)) throw Invalid(phrases::kReservedWord, token_);
    return std::string(Take());
  }

  uint32_t ReadPlace() {
    if (token_.empty() || token_.find_first_not_of("0123456789") != token_.npos ||
        (token_[0] == '0' && token_.size() > 1))
      throw Unexpected("a list index");
    uint32_t place = 0;
    if (!absl::SimpleAtoi(Piece(token_), &place))
      throw Invalid("the list index ", Quoted(token_), " is too large");
    Take();
    Expect("]");
    return place;
  }

  Path ReadPath() {
    Path path;
    path.emplace_back(ReadName());
    while (token_ == "." || token_ == "[") {
      if (path.size() == kLevelsMax) throw Invalid("a path has over 32 nesting levels");
      path.push_back(Take() == "." ? Step(ReadName()) : Step(ReadPlace()));
    }
    return path;
  }

  Operand ReadConstant() {
    if (!token_.starts_with(':') || token_.size() == 1) throw Unexpected("a placeholder such as :value");
    return {.kind = Operand::Kind::kConstant, .constant = placeholders_.Constant(Take())};
  }

  std::vector<Operand> ReadOperandList() {
    std::vector<Operand> operands;
    Expect("(");
    do operands.push_back(ReadOperand());
    while (Accept(","));
    Expect(")");
    return operands;
  }

  std::vector<Operand> ReadArguments(size_t count) {
    CountOperator();
    const std::string_view name = Take();
    std::vector<Operand> arguments = ReadOperandList();
    if (arguments.size() != count)
      throw Invalid("the function ", name, " takes ", count, " operand(s), but got ", arguments.size());
    return arguments;
  }

  Operand ReadOperand() {
    const bool in_parentheses = Accept("(");
    Operand operand = ReadBareOperand();
    if (in_parentheses) Expect(")");
    return operand;
  }

  Operand ReadBareOperand() {
    if (token_.starts_with(':')) return ReadConstant();
    if (!AtWord() && !token_.starts_with('#'))
      throw Unexpected("an attribute name, or a placeholder such as :value");
    if (!AtFunction()) return {.path = ReadPath()};
    const NamedFunction* const function = Named(kFunctions, token_);
    if (function == nullptr && Named(kTestFunctions, token_) == nullptr)
      throw Invalid("there is no function ", Quoted(token_));
    if (function == nullptr || function->in_updates != in_update_)
      throw Invalid("the function ", token_, " is not allowed in this place");
    Operand call = {.kind = function->kind, .arguments = ReadArguments(function->operands)};
    CheckArguments(call);
    return call;
  }

  Action ReadAction(Action::Kind kind) {
    Action action = {.kind = kind, .path = ReadPath()};
    if (kind == Action::Kind::kSet) {
      Expect("=");
      action.operand = ReadSum();
    } else if (kind != Action::Kind::kRemove) {
      action.operand = ReadConstant();
      const Type type = action.operand.constant->type;
      if (kind == Action::Kind::kAdd && type != Type::kNumber && !IsSet(type))
        throw Invalid("ADD cannot take an operand of type ", NameOf(type), "; it takes a number or a set");
    }
    return action;
  }

  Operand ReadSum() {
    const bool in_parentheses = AcceptGroup();
    Operand sum = ReadOperand();
    if (token_ == "+" || token_ == "-") {
      CountOperator();
      Operand left =
          std::exchange(sum, {.kind = Take() == "+" ? Operand::Kind::kPlus : Operand::Kind::kMinus});
      sum.arguments.push_back(std::move(left));
      sum.arguments.push_back(ReadOperand());
    }
    if (in_parentheses) Expect(")");
    return sum;
  }

  Condition ReadTest() {
    if (const NamedTest* const function = AtFunction() ? Named(kTestFunctions, token_) : nullptr)
      return Compare(function->kind, function->name, ReadArguments(function->operands));
    std::vector<Operand> operands;
    operands.push_back(ReadOperand());
    CountOperator();
    if (Accept("BETWEEN")) {
      operands.push_back(ReadOperand());
      Expect("AND");
      operands.push_back(ReadOperand());
      return Compare(Condition::Kind::kBetween, "BETWEEN", std::move(operands));
    }
    if (Accept("IN")) {
      std::ranges::move(ReadOperandList(), std::back_inserter(operands));
      if (operands.size() > 1 + kInOperandsMax)
        throw Invalid("IN has ", operands.size() - 1, " operands; the limit is 100");
      return Compare(Condition::Kind::kIn, "IN", std::move(operands));
    }
    const NamedTest* const comparator = Named(kComparators, token_);
    if (comparator == nullptr) throw Unexpected("a comparison");
    Take();
    operands.push_back(ReadOperand());
    return Compare(comparator->kind, comparator->name, std::move(operands));
  }

  Condition Negation() {
    if (Accept("NOT")) {
      CountOperator();
      Condition negation = {.kind = Condition::Kind::kNot};
      negation.parts.push_back(Negation());
      return negation;
    }
    const char* const opening = token_.data();
    if (!AcceptGroup()) return ReadTest();
    if (++parentheses_ > kOperatorsMax) throw Invalid("the expression has over 300 pairs of parentheses");
    const char* const first = token_.data();
    Condition inner = Disjunction();
    if (last_parentheses_ == std::pair(first, token_.data()))
      throw Invalid("the expression has redundant parentheses, as in ((a = b))");
    Expect(")");
    last_parentheses_ = {opening, token_.data()};
    return inner;
  }

  Condition Chain(Condition::Kind kind, std::string_view word, Condition (Parser::*read_part)()) {
    Condition chain = {.kind = kind};
    chain.parts.push_back((this->*read_part)());
    while (Accept(word)) {
      CountOperator();
      chain.parts.push_back((this->*read_part)());
    }
    return std::move(chain.parts.size() == 1 ? chain.parts.front() : chain);
  }
  Condition Conjunction() { return Chain(Condition::Kind::kAnd, "AND", &Parser::Negation); }
  Condition Disjunction() { return Chain(Condition::Kind::kOr, "OR", &Parser::Conjunction); }

  const std::string_view text_;
  std::string_view token_;  // the next one
  Placeholders& placeholders_;
  bool in_update_ = false;
  size_t operators_ = 0;
  size_t parentheses_ = 0;
  std::pair<const char*, const char*>
      last_parentheses_;  // where the pair that closed last begins, and the token after it
};

template <typename Tree>
Tree ParseWhole(Tree (Parser::*whole)(), std::string_view text, std::string_view parameter,
                Placeholders& placeholders) {
  try {
    return (Parser(text, placeholders).*whole)();
  } catch (const Error& error) {
    throw Invalid("Invalid ", parameter, ": ", error.message());
  }
}

}  // namespace

Condition ParseCondition(std::string_view text, std::string_view parameter, Placeholders& placeholders) {
  return ParseWhole(&Parser::WholeCondition, text, parameter, placeholders);
}

Update ParseUpdate(std::string_view text, std::string_view parameter, Placeholders& placeholders) {
  return ParseWhole(&Parser::WholeUpdate, text, parameter, placeholders);
}

Projection ParseProjection(std::string_view text, std::string_view parameter, Placeholders& placeholders) {
  return ParseWhole(&Parser::WholeProjection, text, parameter, placeholders);
}

}  // namespace gyre::dynamodb
