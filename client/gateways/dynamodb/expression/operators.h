// The operators and functions that expressions and PartiQL statements share, and their limits.
#pragma once

#include <cstddef>
#include <string_view>

#include "client/gateways/dynamodb/expression/condition.h"

namespace gyre::dynamodb {

inline constexpr size_t kOperatorsMax = 300;
inline constexpr size_t kInOperandsMax = 100;

struct NamedTest {
  std::string_view name;
  Condition::Kind kind;
  size_t operands = 2;
};
inline constexpr NamedTest kComparators[] = {
    {"=", Condition::Kind::kEqual},   {"<>", Condition::Kind::kUnequal},
    {"<", Condition::Kind::kLess},    {"<=", Condition::Kind::kLessOrEqual},
    {">", Condition::Kind::kGreater}, {">=", Condition::Kind::kGreaterOrEqual}};
inline constexpr NamedTest kTestFunctions[] = {{"attribute_exists", Condition::Kind::kExists, 1},
                                               {"attribute_not_exists", Condition::Kind::kNotExists, 1},
                                               {"attribute_type", Condition::Kind::kHasType},
                                               {"begins_with", Condition::Kind::kBeginsWith},
                                               {"contains", Condition::Kind::kContains}};

struct NamedFunction {
  std::string_view name;
  Operand::Kind kind;
  size_t operands;
  bool in_updates;
};
inline constexpr NamedFunction kFunctions[] = {{"size", Operand::Kind::kSize, 1, false},
                                               {"if_not_exists", Operand::Kind::kIfNotExists, 2, true},
                                               {"list_append", Operand::Kind::kListAppend, 2, true}};

}  // namespace gyre::dynamodb
