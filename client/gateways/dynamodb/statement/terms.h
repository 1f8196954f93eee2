// The conditions, operands and paths of a statement.
#pragma once

#include <variant>
#include <vector>

#include "client/gateways/dynamodb/expression/update.h"
#include "client/gateways/dynamodb/statement/literals.h"

namespace gyre::dynamodb {

// All methods throw a ValidationException. Together they read at most 300 operators and functions, and 100
// levels of parentheses.
class Terms {
 public:
  // Both outlive this.
  Terms(Tokens& tokens, Literals& literals) : tokens_(tokens), literals_(literals) {}

  Path ReadPath();
  Condition ReadCondition();
  // One entry of the list of a SELECT.
  Operand ReadColumn();
  // One `path = value` of a SET.
  Action ReadAssignment();

 private:
  // In PartiQL a condition is a value too, as in (a > 1) = b. So a "(" does not tell which of them follows.
  using Term = std::variant<Operand, Condition>;
  static Operand AsOperand(Term term);
  Condition AsCondition(Term term, size_t at) const;

  void CountOperator();
  bool AcceptOperator(std::string_view word);
  Step Subscript();
  Term Nested();
  Term Chain(Condition::Kind kind);
  Term Negation();
  Term Comparison();
  Condition TypeTest(const Operand& operand, size_t at);
  void AddChoices(std::vector<Operand>& operands);
  Term Sum();
  Term Primary();
  Term FunctionCall();
  std::vector<Operand> Arguments(size_t count);

  Tokens& tokens_;
  Literals& literals_;
  bool in_assignment_ = false;
  size_t operators_ = 0;
  size_t depth_ = 0;
};

}  // namespace gyre::dynamodb
