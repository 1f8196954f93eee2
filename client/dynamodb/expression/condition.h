// Conditions and filters as trees. Expressions and the old parameters both become these.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "client/dynamodb/expression/path.h"

namespace gyre::dynamodb {

struct Operand {
  enum class Kind : uint8_t {
    kPath,
    kConstant,
    kSize,  // in conditions only
    kIfNotExists,
    kListAppend,
    kPlus,
    kMinus,  // in updates only
  };
  Kind kind = Kind::kPath;
  Path path = {};
  std::shared_ptr<const Value> constant =
      {};  // shared, because an expression may name a large one many times
  std::vector<Operand> arguments = {};
};

struct Condition {
  enum class Kind : uint8_t {
    kAnd,
    kOr,
    kNot,  // of `parts`; all others are of `operands`
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kBetween,
    kIn,
    kExists,
    kNotExists,
    kHasType,
    kBeginsWith,
    kContains,
  };
  Kind kind = Kind::kAnd;
  std::vector<Operand> operands = {};
  std::vector<Condition> parts = {};
};

// A comparison or a function. `name` is how the client wrote it. Throws a ValidationException for constants
// that it can never be true of. REQUIRES: as many operands as the kind takes.
Condition Compare(Condition::Kind kind, std::string_view name, std::vector<Operand> operands);

// An item that does not exist counts as one without attributes.
bool Holds(const Condition& condition, const Item& item);

// All paths that it looks at. They point into `condition`.
std::vector<const Path*> PathsIn(const Condition& condition);

}  // namespace gyre::dynamodb
