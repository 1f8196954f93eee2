// Turns a WHERE into alternatives, each of which has bounds for the key attributes.
//
// `id IN [1, 2] AND day > 5 AND color = 'red'` has two: id = 1 with day > 5, and id = 2 with day > 5. A test
// that bounds no key counts as true. So each item that matches lies within one of the alternatives.
#include "client/gateways/dynamodb/statement/key_plan.h"

#include <absl/strings/str_join.h>
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/statement/tokens.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kAlternativesMax = 256;
constexpr size_t kBoundBytesMax = 2048;  // no key attribute is longer

struct KeyBound {
  Condition::Kind kind = Condition::Kind::kEqual;
  const Operand* operand = nullptr;  // a constant in the WHERE; nullptr: there is no such bound

  explicit operator bool() const { return operand != nullptr; }
  const Value& value() const { return *operand->constant; }
  bool operator==(const KeyBound&) const = default;
};

struct KeyBounds {
  KeyBound equal;
  KeyBound lower;
  KeyBound upper;
  KeyBound prefix;
  bool operator==(const KeyBounds&) const = default;
};

// One element for each key attribute, the partition key first.
using Alternative = std::vector<KeyBounds>;
using Alternatives = std::vector<Alternative>;

bool IsAttribute(const Operand& operand, const KeyAttribute& attribute) {
  return operand.path.size() == 1 && AttributeOf(operand.path) == attribute.name;
}

// What `left KIND right` says of `attribute`.
KeyBounds BoundsOf(const KeyAttribute& attribute, const Operand& left, Condition::Kind kind,
                   const Operand& right) {
  using enum Condition::Kind;
  const bool mirrored = left.constant != nullptr && kind != kBeginsWith;
  const KeyBound bound = {mirrored ? Mirrored(kind) : kind, mirrored ? &left : &right};
  KeyBounds bounds;
  if (!IsAttribute(mirrored ? right : left, attribute) || bound.operand->constant == nullptr) return bounds;
  if (kind == kUnequal || kind == kContains || kind == kHasType) return bounds;
  // Bounds are compared with each other thousands of times, so they must be small.
  if (!IsOrdered(bound.value().type) || bound.value().bytes.size() > kBoundBytesMax)
    throw Invalid("WHERE compares the key attribute ", Quoted(attribute.name),
                  " with a value that no key can have; give one of type ", NameOf(attribute.type),
                  " within the size limit of keys");
  if (bound.kind == kEqual) bounds.equal = bound;
  if (bound.kind == kGreater || bound.kind == kGreaterOrEqual) bounds.lower = bound;
  if (bound.kind == kLess || bound.kind == kLessOrEqual) bounds.upper = bound;
  if (bound.kind == kBeginsWith) bounds.prefix = bound;
  return bounds;
}

// Keeps the tighter of each two bounds. Returns false if an attribute would need two values.
bool Tighten(Alternative& alternative, const Alternative& other) {
  for (size_t i = 0; i < alternative.size(); ++i) {
    auto& [equal, lower, upper, prefix] = alternative[i];
    const KeyBounds& more = other[i];
    if (equal && more.equal && equal.value() != more.equal.value()) return false;
    if (!equal) equal = more.equal;
    if (!lower || (more.lower && more.lower.value().bytes > lower.value().bytes)) lower = more.lower;
    if (!upper || (more.upper && more.upper.value().bytes < upper.value().bytes)) upper = more.upper;
    if (!prefix || (more.prefix && more.prefix.value().bytes > prefix.value().bytes)) prefix = more.prefix;
  }
  return true;
}

class AlternativeFinder {
 public:
  // Without `heeds_sort_key`, the alternatives are whole partitions.
  AlternativeFinder(const KeySchema& keys, bool heeds_sort_key)
      : attributes_(heeds_sort_key ? keys.attributes() : keys.partition),
        partition_size_(keys.partition.size()),
        unbounded_(keys.size()) {}

  // Nothing if there are too many.
  std::optional<Alternatives> Find(const Condition& where) {
    Alternatives found = Of(where);
    return has_too_many_ ? std::nullopt : std::optional(std::move(found));
  }

 private:
  Alternatives Of(const Condition& condition) {
    using enum Condition::Kind;
    const std::vector<Operand>& operands = condition.operands;
    Alternatives found;
    if (condition.kind == kAnd) {
      found.push_back(unbounded_);
      for (const Condition& part : condition.parts) found = Product(found, Of(part));
    } else if (condition.kind == kOr) {
      for (const Condition& part : condition.parts) std::ranges::move(Of(part), std::back_inserter(found));
    } else if (PathsIn(condition).empty()) {  // tools ask for WHERE 1 = 0, which must not scan
      if (Holds(condition, {})) found.push_back(unbounded_);
    } else if (condition.kind == kIn) {
      for (size_t i = 1; i < operands.size(); ++i) found.push_back(OfTest(operands[0], kEqual, operands[i]));
    } else if (condition.kind == kBetween) {
      found.push_back(OfTest(operands[0], kGreaterOrEqual, operands[1]));
      Tighten(found.front(), OfTest(operands[0], kLessOrEqual, operands[2]));
    } else {
      found.push_back(operands.size() == 2 ? OfTest(operands[0], condition.kind, operands[1]) : unbounded_);
    }
    if (std::ranges::contains(found, unbounded_)) return Alternatives(1, unbounded_);
    has_too_many_ |= found.size() > kAlternativesMax;
    return found;
  }

  Alternative OfTest(const Operand& left, Condition::Kind kind, const Operand& right) const {
    Alternative alternative = unbounded_;
    for (size_t i = kind == Condition::Kind::kEqual ? 0 : partition_size_; i < attributes_.size(); ++i)
      alternative[i] = BoundsOf(attributes_[i], left, kind, right);
    return alternative;
  }

  Alternatives Product(const Alternatives& left, const Alternatives& right) {
    Alternatives product;
    Alternative both;
    for (size_t i = 0; i < left.size() * right.size() && !has_too_many_; ++i) {
      both = left[i / right.size()];
      if (Tighten(both, right[i % right.size()])) product.push_back(both);
      has_too_many_ = product.size() > kAlternativesMax;
    }
    return product;
  }

  const std::vector<KeyAttribute> attributes_;
  const size_t partition_size_;
  const Alternative unbounded_;
  bool has_too_many_ = false;
};

// How many of the first key attributes have one value.
size_t FixedIn(const Alternative& alternative) {
  size_t fixed = 0;
  while (fixed < alternative.size() && alternative[fixed].equal) ++fixed;
  return fixed;
}

Condition ConditionOfBound(const KeyAttribute& attribute, const KeyBound& bound) {
  return {.kind = bound.kind, .operands = {Operand{.path = {attribute.name}}, *bound.operand}};
}

Condition FirstEqualities(const std::vector<KeyAttribute>& attributes, const Alternative& alternative,
                          size_t count) {
  Condition all;
  for (size_t i = 0; i < count; ++i)
    all.parts.push_back(ConditionOfBound(attributes[i], alternative[i].equal));
  return all;
}

KeyPlan::Range RangeOfAlternative(const std::vector<KeyAttribute>& attributes,
                                  const Alternative& alternative) {
  const size_t fixed = FixedIn(alternative);
  const Condition equalities = FirstEqualities(attributes, alternative, fixed);
  const KeyBounds next = fixed < alternative.size() ? alternative[fixed] : KeyBounds();
  KeyPlan::Range range;
  for (const KeyBound& bound : {next.lower, next.upper, next.prefix}) {
    if (bound) range.emplace_back(equalities).parts.push_back(ConditionOfBound(attributes[fixed], bound));
  }
  if (range.empty()) range.push_back(equalities);
  return range;
}

std::string ListOfNames(const std::vector<KeyAttribute>& attributes) {
  return absl::StrJoin(attributes, ", ",
                       [](std::string* out, const KeyAttribute& each) { *out += Quoted(each.name); });
}

struct KeyOrder {
  std::vector<bool> descends;  // for each attribute of the partition key
  bool reverse = false;
};

// Partitions are read one after the other, and each forwards or backwards. So ORDER BY must follow the key.
// It may leave out an attribute that has the same value in all results.
KeyOrder CheckedOrder(const Statement& select, const KeySchema& keys, const Alternatives& alternatives) {
  const std::vector<KeyAttribute> attributes = keys.attributes();
  const auto unfit = [&] {
    return InvalidStatement(select.positions.order,
                            Join("ORDER BY must follow the key (", ListOfNames(attributes),
                                 "), with one direction for the sort key, and may skip only what WHERE sets "
                                 "to one value; sort in the application, or read an index"));
  };
  const auto is_constant = [&](size_t i) {
    return std::ranges::all_of(alternatives, [&](const Alternative& each) {
      return each[i].equal && each[i].equal.value() == alternatives.front()[i].equal.value();
    });
  };
  KeyOrder order = {std::vector<bool>(keys.partition.size())};
  bool has_direction = false;
  size_t next = 0;
  for (const Statement::OrderKey& key : select.order) {
    const auto i = static_cast<size_t>(std::ranges::find(attributes, key.attribute, &KeyAttribute::name) -
                                       attributes.begin());
    if (i == attributes.size()) throw unfit();
    const bool is_of_sort_key = i >= keys.partition.size();
    if (is_of_sort_key && !has_direction) order.reverse = key.descends;
    if (is_constant(i)) continue;
    while (next < i && is_constant(next)) ++next;
    if (i != next || (is_of_sort_key && order.reverse != key.descends)) throw unfit();
    if (!is_of_sort_key) order.descends[i] = key.descends;
    has_direction = is_of_sort_key;
    ++next;
  }
  return order;
}

void SplitInto(const Condition& condition, const std::vector<KeyAttribute>& attributes,
               KeyAndCondition& split) {
  using enum Condition::Kind;
  if (condition.kind == kAnd) {
    for (const Condition& part : condition.parts) SplitInto(part, attributes, split);
    return;
  }
  if ((condition.kind == kEqual || condition.kind == kIn) && condition.operands.size() == 2) {
    for (const KeyAttribute& attribute : attributes) {
      const KeyBound equal = BoundsOf(attribute, condition.operands[0], kEqual, condition.operands[1]).equal;
      if (equal && split.key.Find(attribute.name) == nullptr)
        return split.key.Set(attribute.name, equal.value());
    }
  }
  if (!split.condition) split.condition.emplace();
  split.condition->parts.push_back(condition);
}

}  // namespace

KeyAndCondition SplitWhere(const Statement& statement, const KeySchema& keys) {
  KeyAndCondition split;
  SplitInto(statement.where, keys.attributes(), split);
  if (split.key.names.size() == keys.size() && statement.index.empty()) return split;
  throw InvalidStatement(statement.positions.where,
                         Join("WHERE must pick one item of the table by an = for each key attribute (",
                              ListOfNames(keys.attributes()),
                              "), joined by AND; find the keys first, by a SELECT in ExecuteStatement"));
}

std::optional<KeyPlan> PlanQueries(const Statement& select, const KeySchema& keys) {
  std::optional<Alternatives> found = AlternativeFinder(keys, /*heeds_sort_key=*/true).Find(select.where);
  if (!found) found = AlternativeFinder(keys, /*heeds_sort_key=*/false).Find(select.where);
  if (!found)
    throw InvalidStatement(select.positions.where,
                           "WHERE names over 256 partition keys; send several statements");
  Alternatives& alternatives = *found;
  const size_t partition_size = keys.partition.size();
  if (std::ranges::any_of(alternatives,
                          [&](const Alternative& each) { return FixedIn(each) < partition_size; })) {
    if (select.order.empty()) return std::nullopt;
    throw InvalidStatement(select.positions.order,
                           Join("a scan has no order; give the partition key (", ListOfNames(keys.partition),
                                ") by = or IN, or leave ORDER BY out"));
  }

  const KeyOrder order = CheckedOrder(select, keys, alternatives);
  const auto comes_before = [&](const Alternative& left, const Alternative& right) {
    for (size_t i = 0; i < partition_size; ++i) {
      const int sign = left[i].equal.value().bytes.compare(right[i].equal.value().bytes);
      if (sign != 0) return (sign > 0) == order.descends[i];
    }
    return false;
  };
  std::ranges::sort(alternatives, comes_before);
  const std::vector<KeyAttribute> attributes = keys.attributes();
  KeyPlan plan = {.partitions = {}, .reverse = order.reverse};
  for (size_t i = 0; i < alternatives.size(); ++i) {
    if (i == 0 || comes_before(alternatives[i - 1], alternatives[i]))
      plan.partitions.push_back({FirstEqualities(attributes, alternatives[i], partition_size), {}});
    plan.partitions.back().ranges.push_back(RangeOfAlternative(attributes, alternatives[i]));
  }
  return plan;
}

}  // namespace gyre::dynamodb
