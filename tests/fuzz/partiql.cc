// PartiQL statements and their NextToken. The first byte chooses: t(oken), the b(ytes) of a token, or else a
// statement, with as many parameters as the last three bits of that byte say.
#include <absl/strings/escaping.h>
#include <algorithm>
#include <cassert>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/item/value_json.h"
#include "client/gateways/dynamodb/statement/key_plan.h"
#include "client/gateways/dynamodb/statement/next_token.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

// Its attributes are also the parameters.
constexpr char kItem[] =
    R"({"a":{"N":"1"},"b":{"S":"x"},"c":{"S":"xy"},"d":{"N":"2"},"l":{"L":[{"N":"9e125"},{"BOOL":true}]},)"
    R"("m":{"M":{"b":{"B":"AA=="}}},"t":{"SS":["x","y"]}})";

void TryToken(std::string_view token) {
  if (const auto cursor = DecodeNextToken(token, "request")) {
    assert(EncodeNextToken(*cursor, "request") == token);
    assert(!DecodeNextToken(token, "another"));
  }
}

// Nothing that is checked in these two may throw, so they are noexcept.
void CheckStorable(const Item& item) noexcept {  // NOLINT(bugprone-exception-escape)
  assert(DecodeItem(EncodeItem(item, {})).item == item);
}

bool Matches(const Statement& statement, const Item& item) noexcept {  // NOLINT(bugprone-exception-escape)
  std::string text;
  AppendItemJson(Selected(statement.columns, item), text);
  return Holds(statement.where, item);
}

bool Reaches(const KeyPlan& plan, const Item& item) {
  for (const KeyPlan::Partition& partition : plan.partitions) {
    for (const KeyPlan::Range& range : partition.ranges) {
      if (std::ranges::all_of(range, [&](const Condition& each) { return Holds(each, item); })) return true;
    }
  }
  return false;
}

void TryStatement(std::string_view text, int parameters) {
  static const Item item = ItemFromJson(ParseJson(kItem), "item");
  static const KeySchema of_table = {{{"a", Type::kNumber}}, {{"b", Type::kString}}};
  static const KeySchema of_index = {of_table.attributes(), {{"c", Type::kString}, {"d", Type::kNumber}}};
  const Statement statement =
      ParseStatement(text, {item.elements.begin(), item.elements.begin() + parameters});
  const bool matches = Matches(statement, item);
  CheckStorable(statement.item);
  CheckStorable(statement.update.Apply(item));
  const std::optional<KeyPlan> plan = PlanQueries(statement, statement.index.empty() ? of_table : of_index);
  assert(!plan || !matches || Reaches(*plan, item));
  const KeyAndCondition split = SplitWhere(statement, of_table);
  const bool has_key = *split.key.Find("a") == *item.Find("a") && *split.key.Find("b") == *item.Find("b");
  assert(matches == (has_key && (!split.condition || Holds(*split.condition, item))));
}

void Try(char choice, std::string_view input) {
  if (choice == 't') return TryToken(input);
  if (choice == 'b')
    return TryToken(absl::WebSafeBase64Escape(Join(input, Sha256(Join(input, "request")).substr(0, 8))));
  try {
    TryStatement(input, choice & 7);
  } catch (const Error& refusal) {
    assert(refusal.kind() == Error::Kind::kValidation);
  }
}

}  // namespace
}  // namespace gyre::dynamodb

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (!input.empty()) gyre::dynamodb::Try(input[0], input.substr(1));
  return 0;
}
