// The values of a statement: its literals, and the parameters that its question marks stand for.
#pragma once

#include <utility>
#include <vector>

#include "client/gateways/dynamodb/item/value.h"
#include "client/gateways/dynamodb/statement/tokens.h"

namespace gyre::dynamodb {

// All methods throw a ValidationException.
class Literals {
 public:
  // `tokens` outlives this.
  Literals(Tokens& tokens, std::vector<Value> parameters)
      : tokens_(tokens), parameters_(std::move(parameters)) {}

  // Whether the next token begins a value.
  bool IsNext() const;
  // `level` is 0 for an item, and 1 for the value of an attribute.
  Value Read(size_t level = 1);
  void CheckAllParametersUsed() const;

 private:
  Value Number();
  Value List(size_t level);
  Value Map(size_t level);
  Value Set();

  Tokens& tokens_;
  std::vector<Value> parameters_;
  size_t parameters_used_ = 0;
};

}  // namespace gyre::dynamodb
