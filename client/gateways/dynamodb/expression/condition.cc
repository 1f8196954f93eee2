// Checks and evaluates conditions.
#include "client/gateways/dynamodb/expression/condition.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/number.h"

namespace gyre::dynamodb {
namespace {

// An operand, evaluated. It has no value where a path leads nowhere.
class Evaluated {
 public:
  Evaluated(const Operand& operand, const Item& item) {
    using enum Operand::Kind;
    if (operand.kind == kPath || operand.kind == kConstant) {
      found_ = operand.kind == kPath ? Follow(item, operand.path) : operand.constant.get();
    } else if (operand.kind == kSize) {
      computed_ = Size(Evaluated(operand.arguments.front(), item).get());
    } else if (operand.kind == kTruth) {
      computed_ = BoolValue(Holds(*operand.condition, item));
    } else {
      computed_ = Arithmetic(Evaluated(operand.arguments[0], item).get(), operand.kind,
                             Evaluated(operand.arguments[1], item).get());
    }
  }

  const Value* get() const { return computed_ ? &*computed_ : found_; }

 private:
  static std::optional<Value> Size(const Value* of) {
    if (of == nullptr || of->type == Type::kNumber || of->type == Type::kBool || of->type == Type::kNull)
      return std::nullopt;
    const size_t size = std::max({of->bytes.size(), of->names.size(), of->elements.size()});
    return Value{.type = Type::kNumber, .bytes = PackNumber(std::to_string(size))};
  }

  static std::optional<Value> Arithmetic(const Value* left, Operand::Kind kind, const Value* right) {
    if (left == nullptr || right == nullptr || left->type != Type::kNumber || right->type != Type::kNumber)
      return std::nullopt;
    const auto compute = kind == Operand::Kind::kPlus ? AddNumbers : SubtractNumbers;
    try {
      return Value{.type = Type::kNumber, .bytes = compute(left->bytes, right->bytes)};
    } catch (const Error&) {
      return std::nullopt;  // one item's overflow must not fail a page
    }
  }

  const Value* found_ = nullptr;
  std::optional<Value> computed_;
};

bool AreEqual(const Value* left, const Value* right) {
  return left != nullptr && right != nullptr && *left == *right;
}

// Unordered where they cannot be compared, so that <, <=, > and >= are all false.
std::partial_ordering OrderOf(const Value* left, const Value* right) {
  if (left == nullptr || right == nullptr || left->type != right->type || !IsOrdered(left->type))
    return std::partial_ordering::unordered;
  return left->bytes <=> right->bytes;
}

bool AreTexts(const Value& left, const Value& right) {
  return left.type == right.type && (left.type == Type::kString || left.type == Type::kBinary);
}

bool Contains(const Value& whole, const Value& part) {
  // memmem takes linear time, and std::string::find does not.
  if (AreTexts(whole, part))
    return memmem(whole.bytes.data(), whole.bytes.size(), part.bytes.data(), part.bytes.size()) != nullptr;
  if (IsSet(whole.type))
    return MemberTypeOf(whole.type) == part.type && std::ranges::binary_search(whole.names, part.bytes);
  return whole.type == Type::kList && std::ranges::contains(whole.elements, part);
}

bool ComparisonHolds(const Condition& condition, const Item& item) {
  using enum Condition::Kind;
  const Evaluated first(condition.operands.front(), item);
  const Value* const left = first.get();
  if (condition.kind == kExists || condition.kind == kNotExists)
    return (left != nullptr) == (condition.kind == kExists);
  const Evaluated second(condition.operands[1], item);
  const Value* const right = second.get();
  const bool both = left != nullptr && right != nullptr;
  switch (condition.kind) {
    case kEqual:
      return AreEqual(left, right);
    case kUnequal:
      return !AreEqual(left, right);
    case kLess:
      return std::is_lt(OrderOf(left, right));
    case kLessOrEqual:
      return std::is_lteq(OrderOf(left, right));
    case kGreater:
      return std::is_gt(OrderOf(left, right));
    case kGreaterOrEqual:
      return std::is_gteq(OrderOf(left, right));
    case kBetween:
      return std::is_gteq(OrderOf(left, right)) &&
             std::is_lteq(OrderOf(left, Evaluated(condition.operands[2], item).get()));
    case kIn:
      return std::any_of(condition.operands.begin() + 1, condition.operands.end(),
                         [&](const Operand& each) { return AreEqual(left, Evaluated(each, item).get()); });
    case kHasType:
      return both && right->bytes == NameOf(left->type);
    case kBeginsWith:
      return both && AreTexts(*left, *right) && left->bytes.starts_with(right->bytes);
    default:
      return both && Contains(*left, *right);
  }
}

void AddPaths(const std::vector<Operand>& operands, std::vector<const Path*>& paths) {
  for (const Operand& operand : operands) {
    if (operand.kind == Operand::Kind::kPath) paths.push_back(&operand.path);
    AddPaths(operand.arguments, paths);
    if (operand.condition) std::ranges::copy(PathsIn(*operand.condition), std::back_inserter(paths));
  }
}

}  // namespace

Condition Compare(Condition::Kind kind, std::string_view name, std::vector<Operand> operands) {
  using enum Condition::Kind;
  for (const Operand& operand : operands) {
    if (operand.constant == nullptr) continue;
    const Type type = operand.constant->type;
    const bool unfit = (kind >= kLess && kind <= kBetween && !IsOrdered(type)) ||
                       (kind == kBeginsWith && type != Type::kString && type != Type::kBinary) ||
                       (kind == kHasType && &operand == &operands[1] && type != Type::kString);
    if (unfit) throw Invalid(name, " cannot take an operand of type ", NameOf(type));
  }
  if ((kind == kExists || kind == kNotExists) && operands[0].kind != Operand::Kind::kPath)
    throw Invalid(name, " needs a document path as its operand");
  if (kind == kHasType && operands[1].constant == nullptr)
    throw Invalid(name, " needs a placeholder such as :type as its second operand");
  if (kind == kContains && !operands[0].path.empty() && operands[0].path == operands[1].path)
    throw Invalid(name, " needs two different operands");
  if (kind == kHasType && !TypeNamed(operands[1].constant->bytes))
    throw Invalid(name, " got ", Quoted(operands[1].constant->bytes),
                  ", which is none of S, N, B, BOOL, NULL, SS, NS, BS, L and M");
  if (kind == kBetween && operands[1].constant != nullptr && operands[2].constant != nullptr) {
    if (operands[1].constant->type != operands[2].constant->type)
      throw Invalid("the bounds of BETWEEN must have the same type");
    if (operands[1].constant->bytes > operands[2].constant->bytes)
      throw Invalid("the lower bound of BETWEEN is above its upper bound");
  }
  return {.kind = kind, .operands = std::move(operands)};
}

void CheckArguments(const Operand& call) {
  using enum Operand::Kind;
  const Operand& first = call.arguments.front();
  if (call.kind == kIfNotExists && first.kind != kPath)
    throw Invalid("if_not_exists needs a document path as its first operand");
  if (call.kind == kListAppend && std::ranges::count(call.arguments, kListAppend, &Operand::kind) > 0)
    throw Invalid("list_append is not allowed within list_append");
  const Type type = first.kind == kConstant ? first.constant->type
                    : first.kind == kSize   ? Type::kNumber
                                            : Type::kMap;
  if (call.kind == kSize && (type == Type::kNumber || type == Type::kBool || type == Type::kNull))
    throw Invalid("size cannot take an operand of type ", NameOf(type));
}

Condition::Kind Mirrored(Condition::Kind kind) {
  using enum Condition::Kind;
  return kind == kLess             ? kGreater
         : kind == kGreater        ? kLess
         : kind == kLessOrEqual    ? kGreaterOrEqual
         : kind == kGreaterOrEqual ? kLessOrEqual
                                   : kind;
}

std::optional<Value> ValueOfOperand(const Operand& operand, const Item& item) {
  const Evaluated evaluated(operand, item);
  return evaluated.get() == nullptr ? std::nullopt : std::optional(*evaluated.get());
}

bool Holds(const Condition& condition, const Item& item) {
  const auto holds = [&](const Condition& part) { return Holds(part, item); };
  if (condition.kind == Condition::Kind::kAnd) return std::ranges::all_of(condition.parts, holds);
  if (condition.kind == Condition::Kind::kOr) return std::ranges::any_of(condition.parts, holds);
  if (condition.kind == Condition::Kind::kNot) return !holds(condition.parts.front());
  return ComparisonHolds(condition, item);
}

std::vector<const Path*> PathsIn(const Condition& condition) {
  std::vector<const Path*> paths;
  AddPaths(condition.operands, paths);
  for (const Condition& part : condition.parts) std::ranges::copy(PathsIn(part), std::back_inserter(paths));
  return paths;
}

}  // namespace gyre::dynamodb
