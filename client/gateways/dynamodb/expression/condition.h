// Conditions and filters as trees. Expressions and the old parameters both become these.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/expression/path.h"

namespace gyre::dynamodb {

struct Condition;

struct Operand {
  enum class Kind : uint8_t {
    kPath,
    kConstant,
    kSize,         // in conditions only
    kTruth,        // in conditions only: whether `condition` holds
    kIfNotExists,  // in updates only
    kListAppend,   // in updates only
    kPlus,
    kMinus,
  };
  Kind kind = Kind::kPath;
  Path path = {};
  std::shared_ptr<const Value> constant =
      {};  // shared, because an expression may name a large one many times
  std::vector<Operand> arguments = {};
  std::shared_ptr<const Condition> condition = {};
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

// Throws a ValidationException for arguments that the function `call` never takes.
void CheckArguments(const Operand& call);

// The comparison that means the same when its two operands are swapped.
Condition::Kind Mirrored(Condition::Kind kind);

inline Value BoolValue(bool truth) { return {.type = Type::kBool, .bytes = {static_cast<char>(truth)}}; }

// An operand as a condition sees it. It has no value if a path leads nowhere, or a sum is no valid number.
std::optional<Value> ValueOfOperand(const Operand& operand, const Item& item);

// An item that does not exist counts as one without attributes.
bool Holds(const Condition& condition, const Item& item);

// All paths that it looks at. They point into `condition`.
std::vector<const Path*> PathsIn(const Condition& condition);

}  // namespace gyre::dynamodb
