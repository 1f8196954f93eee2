// Takes a key condition apart, and turns it into bounds.
#include "client/gateways/dynamodb/api/spans.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace gyre::dynamodb {
namespace {

// One comparison of a key attribute with constants.
struct KeyTest {
  Condition::Kind kind;
  std::string attribute;
  std::vector<const Value*> values;
};

void AddKeyTests(const Condition& condition, std::vector<KeyTest>& tests) {
  using enum Condition::Kind;
  if (condition.kind == kAnd) {
    for (const Condition& part : condition.parts) AddKeyTests(part, tests);
    return;
  }
  if (condition.kind != kEqual && condition.kind != kBeginsWith &&
      (condition.kind < kLess || condition.kind > kBetween))
    throw Invalid(
        "KeyConditionExpression and KeyConditions take only AND and the comparisons =, <, <=, >, >=, BETWEEN "
        "and begins_with; this operator is not supported");
  const std::vector<Operand>& operands = condition.operands;
  const bool mirrored =
      operands.front().constant != nullptr && condition.kind != kBetween && condition.kind != kBeginsWith;
  const Operand& key = operands[mirrored ? 1 : 0];
  KeyTest test = {.kind = mirrored ? Mirrored(condition.kind) : condition.kind};
  for (const Operand& operand : operands) {
    if (operand.kind != (&operand == &key ? Operand::Kind::kPath : Operand::Kind::kConstant))
      throw Invalid("each comparison of a KeyConditionExpression must be of one key attribute with values");
    if (&operand != &key) test.values.push_back(operand.constant.get());
  }
  if (key.path.size() > 1)
    throw Invalid("a key condition cannot be on the nested attribute ", ToString(key.path));
  test.attribute = AttributeOf(key.path);
  if (std::ranges::contains(tests, test.attribute, &KeyTest::attribute))
    throw Invalid("a key condition may have only one comparison for ", Quoted(test.attribute));
  tests.push_back(std::move(test));
}

// nullptr if there is none for that attribute.
const KeyTest* TestOf(const std::vector<KeyTest>& tests, const KeySchema& keys,
                      const KeyAttribute& attribute) {
  const auto found = std::ranges::find(tests, attribute.name, &KeyTest::attribute);
  if (found == tests.end()) return nullptr;
  for (const Value* const value : found->values) {
    if (const std::string why = WhyNoKey(keys, attribute, *value); !why.empty())
      throw Invalid("in the key condition, ", why);
  }
  return &*found;
}

std::vector<const Value*> PartitionKeyIn(const std::vector<KeyTest>& tests, const KeySchema& keys) {
  constexpr std::string_view kRule = "; each HASH attribute needs a test of equality (=)";
  std::vector<const Value*> values;
  for (const KeyAttribute& attribute : keys.partition) {
    const KeyTest* const test = TestOf(tests, keys, attribute);
    if (test == nullptr)
      throw Invalid("the key condition is missing a comparison of the partition key ", Quoted(attribute.name),
                    kRule);
    if (test->kind != Condition::Kind::kEqual)
      throw Invalid("this key condition on the partition key ", Quoted(attribute.name), " is not supported",
                    kRule);
    values.push_back(test->values.front());
  }
  return values;
}

// In the order of the key. Only the last may be an inequality, or the matching rows would not be adjacent.
std::vector<const KeyTest*> SortTestsIn(const std::vector<KeyTest>& tests, const KeySchema& keys) {
  std::vector<const KeyTest*> ordered;
  const KeyAttribute* first_unfixed = nullptr;
  for (const KeyAttribute& attribute : keys.sort) {
    const KeyTest* const test = TestOf(tests, keys, attribute);
    if (test != nullptr && first_unfixed != nullptr)
      throw Invalid("the key condition names ", Quoted(attribute.name), ", so the earlier RANGE attribute ",
                    Quoted(first_unfixed->name), " needs a test of equality (=)");
    if (test != nullptr) ordered.push_back(test);
    if (first_unfixed == nullptr && (test == nullptr || test->kind != Condition::Kind::kEqual))
      first_unfixed = &attribute;
  }
  return ordered;
}

// The first bytes that sort behind all that begin with `prefix`; empty if there are none.
std::string BehindPrefix(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (!prefix.empty()) ++prefix.back();
  return prefix;
}

// The first key behind the rows at `place`, which is the key of a row of a table, or the beginning of the
// keys of entries.
std::string BehindPlace(const Index* index, std::string place) {
  return index == nullptr ? place + '\0' : BehindEntries(std::move(place));
}

// REQUIRES: `span` is a whole partition, or only equalities of all earlier sort attributes have narrowed it.
void Narrow(PartitionSpan& span, const Index* index, const KeyTest& test) {
  using enum Condition::Kind;
  const std::string fixed = span.from.empty() ? span.prefix : span.from;
  const auto at = [&](const std::string& sort_key) {
    return fixed + (index == nullptr ? sort_key : InGroups(sort_key));
  };
  const std::string& first = test.values.front()->bytes;
  if (test.kind == kGreater) span.from = BehindPlace(index, at(first));
  if (test.kind == kEqual || test.kind == kGreaterOrEqual || test.kind == kBetween ||
      test.kind == kBeginsWith)
    span.from = at(first);
  if (test.kind == kLess) span.to = at(first);
  if (test.kind == kEqual || test.kind == kLessOrEqual || test.kind == kBetween)
    span.to = BehindPlace(index, at(test.values.back()->bytes));
  if (test.kind == kBeginsWith && !BehindPrefix(first).empty()) span.to = at(BehindPrefix(first));
}

std::string PlaceOfStart(const Table& table, const Index* index, const Item& start) {
  const auto unfit = [&](std::string_view why) {
    return Invalid("the starting key (ExclusiveStartKey) must be a LastEvaluatedKey, but ", why);
  };
  if (PlaceOfItem(table, index, start).names.size() != start.names.size())
    throw unfit("it has attributes that are not keys");
  std::string row_key;
  if (const Failure failure = Caught([&] {
        row_key = RowKeyOfItem(table.keys, start);
        if (index == nullptr) return;
        CheckKeyAttributes(index->keys, start);
        CheckSortKeyBytes(index->name, SortKeyBytes(index->keys, start));
      })) {
    throw unfit(failure->message());
  }
  return index == nullptr ? row_key : *EntryPrefix(index->keys, start, row_key);
}

}  // namespace

const Index& IndexToRead(const Table& table, std::string_view name, bool consistent) {
  const Index* const index = table.IndexNamed(name);
  if (index == nullptr || index->state == State::kDeleting)
    throw Invalid("the table ", Quoted(table.name), " has no index ", Quoted(name));
  if (index->state != State::kActive)
    throw Invalid("the index ", Quoted(name),
                  " is still backfilling; wait until DescribeTable shows it as ACTIVE");
  if (index->global && consistent)
    throw Invalid("ConsistentRead is not allowed on a global index; leave it out");
  return *index;
}

void CheckProjected(const Table& table, const Index& index, const Path& path) {
  if (index.global && !table.Projects(index, AttributeOf(path)))
    throw Invalid("the global index ", Quoted(index.name), " does not project the attribute ",
                  ToString(path));
}

PartitionSpan SpanOfQuery(const Table& table, const Index* index, const Condition& key_condition,
                          const std::optional<Item>& start, bool reverse) {
  const KeySchema& keys = index == nullptr ? table.keys : index->keys;
  std::vector<KeyTest> tests;
  AddKeyTests(key_condition, tests);
  PartitionSpan span = {.prefix = PartitionPrefix(keys, PartitionKeyIn(tests, keys)), .reverse = reverse};
  for (const KeyTest& test : tests) {
    if (!keys.Has(test.attribute))
      throw Invalid("the key condition names ", Quoted(test.attribute),
                    ", which is not a key here; use a filter for it");
  }
  size_t sort_bytes = 0;
  for (const KeyTest* const test : SortTestsIn(tests, keys)) {
    sort_bytes += std::max(test->values.front()->bytes.size(), test->values.back()->bytes.size());
    Narrow(span, index, *test);
  }
  if (index != nullptr) CheckSortKeyBytes(index->name, sort_bytes);
  if (!start) return span;
  std::string place = PlaceOfStart(table, index, *start);
  if (!place.starts_with(span.prefix) || place < span.from || (!span.to.empty() && place >= span.to))
    throw Invalid(
        "the starting key (ExclusiveStartKey) does not meet the key condition; give the LastEvaluatedKey of "
        "the same query");
  (reverse ? span.to : span.from) = reverse ? std::move(place) : BehindPlace(index, std::move(place));
  return span;
}

RingSpan SpanOfScan(const Table& table, const Index* index, const std::optional<Item>& start,
                    uint64_t segment, uint64_t segments) {
  const uint64_t share = UINT64_MAX / segments;
  RingSpan span = {.first_token = segment * share,
                   .last_token = segment + 1 == segments ? UINT64_MAX : (segment + 1) * share - 1};
  if (start) span.after_key = PlaceOfStart(table, index, *start);
  if (start && index != nullptr) span.after_key = BehindEntries(std::move(span.after_key));
  return span;
}

Item PlaceOfItem(const Table& table, const Index* index, const Item& item) {
  Item place;
  for (size_t i = 0; i < item.names.size(); ++i) {
    if (table.keys.Has(item.names[i]) || (index != nullptr && index->keys.Has(item.names[i])))
      place.Set(item.names[i], item.elements[i]);
  }
  return place;
}

}  // namespace gyre::dynamodb
