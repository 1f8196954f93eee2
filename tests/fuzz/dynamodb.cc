// The parsers of the DynamoDB front. The first byte chooses one: n(umber), s(tored item), j(son item),
// c(ondition), u(pdate), p(rojection), r(ow), t(ransaction's record), (s)l(ot), i(terator), (strea)m,
// (se)q(uence number) or o(utline).
#include <boost/json/serialize.hpp>
#include <cassert>

#include "client/common/dynamodb/description/table_codec.h"
#include "client/common/dynamodb/format/position.h"
#include "client/common/dynamodb/format/slot.h"
#include "client/common/dynamodb/format/transaction_record.h"
#include "client/gateways/dynamodb/expression/parser.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/item/number.h"
#include "client/gateways/dynamodb/item/outline.h"
#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {
namespace {

constexpr char kItem[] =
    R"({"n":{"N":"7"},"s":{"S":"text"},"t":{"SS":["a","b"]},"l":{"L":[{"N":"1"},{"L":[]},{"S":"x"}]},"m":{"M":{"b":{"B":"AA=="}}}})";
constexpr char kDefinitions[] =
    R"({"ExpressionAttributeNames":{"#a":"m","#b":"b"},"ExpressionAttributeValues":)"
    R"({":n":{"N":"9e125"},":s":{"S":"te"},":t":{"SS":["b","c"]},":l":{"L":[{"NULL":true}]},":m":{"M":{}}}})";

// Nothing that is checked here may throw, so it is noexcept.
void CheckNumber(const std::string& packed) noexcept {  // NOLINT(bugprone-exception-escape)
  assert(IsPackedNumber(packed));
  assert(PackNumber(NumberText(packed)) == packed);
  assert(SubtractNumbers(packed, packed) == PackNumber("0"));
  assert(AddNumbers(packed, PackNumber("0")) == packed);
}

void CheckRoundTrips(const Item& item) noexcept {  // NOLINT(bugprone-exception-escape)
  assert(DecodeItem(EncodeItem(item, {})).item == item);
  std::string text;
  AppendItemJson(item, text);
  assert(ItemFromJson(ParseJson(text), "item") == item);
}

void TryFormats(char parser, const std::string& input) {
  if (const auto row = parser == 'r' ? DecodeRow(input) : std::nullopt) {
    const std::string canonical = EncodeRow(*row);
    assert(canonical.size() <= input.size() && EncodeRow(*DecodeRow(canonical)) == canonical);
  }
  if (const auto record = parser == 't' ? DecodeTransactionRecord("t.00", input) : std::nullopt)
    assert(EncodeTransactionRecord(*record) == input);
  if (const auto slot = parser == 'l' ? DecodeSlot(input) : std::nullopt) assert(EncodeSlot(*slot) == input);
  if (const auto iterator = parser == 'i' ? DecodeIterator(input) : std::nullopt)
    assert(EncodeIterator(*iterator) == input);
  if (const auto position = parser == 'q' ? ParseSequenceNumber(input) : std::nullopt)
    assert(*position < position->Next());
  if (const auto position = parser == 'q' ? ParseSequenceNumber(input, {3, 7}) : std::nullopt)
    assert(*position < position->Next() && !ParseSequenceNumber(input, {3, 8}) &&
           !ParseSequenceNumber(input));
}

void TryStream(std::string_view input) {
  absl::StatusOr<Stream> stream = ParseStream(input);
  if (!stream.ok()) return;
  const std::string canonical = EncodeStream(*stream);
  assert(EncodeStream(*ParseStream(canonical)) == canonical);
  stream->AddNote(stream->notes.back().at_ms + kSlotLifeMs, stream->notes.back().counters);
  assert(!stream->Generations().empty() && ParseStream(EncodeStream(*stream)).ok());
}

json::value ParseInParts(std::string_view body) {
  json::value joined = ParseOutline(body);
  if (!joined.is_object()) return ParseJson(body);  // It is no request, and its parts are never read.
  for (json::key_value_pair& member : joined.get_object()) {
    if (!member.value().is_array()) continue;
    for (json::value& element : member.value().get_array()) {
      if (element.is_object()) element = JsonPart(body, element, "part").Parse();
    }
  }
  return joined;
}

// Valid JSON gives the same value in parts as it does whole. For other text, ParseJson throws.
void TryOutline(std::string_view body) {
  std::optional<json::value> joined;
  try {
    joined.emplace(ParseInParts(body));
  } catch (const Error& refusal) {
    if (refusal.message().starts_with("the request has over 1000 actions")) return;
  }
  const json::value whole = ParseJson(body);
  assert(joined && json::serialize(*joined) == json::serialize(whole));  // 0e999 is NaN, which equals nothing
}

void Try(char parser, std::string_view input) {
  static const Item item = ItemFromJson(ParseJson(kItem), "item");
  static const json::value definitions = ParseJson(kDefinitions);
  Fields fields(definitions, "request");
  Placeholders placeholders(fields);
  TryFormats(parser, std::string(input));
  if (parser == 'm') TryStream(input);
  if (parser == 'o') TryOutline(input);
  if (parser == 'n') CheckNumber(PackNumber(input));
  if (parser == 'j') CheckRoundTrips(ItemFromJson(ParseJson(input), "item"));
  if (parser == 'u') CheckRoundTrips(ParseUpdate(input, "u", placeholders).Apply(item));
  if (parser == 'p') CheckRoundTrips(ParseProjection(input, "p", placeholders).Of(item));
  if (parser == 's') {
    const StoredItem stored = DecodeItem(input);
    assert(EncodeItem(stored.item, stored.tags) == input);
    std::string text;
    AppendItemJson(stored.item, text);
  }
  if (parser == 'c') {
    const bool holds = Holds(ParseCondition(input, "c", placeholders), item);
    assert(Holds(ParseCondition(Join("NOT (", input, ")"), "c", placeholders), item) != holds);
  }
}

}  // namespace
}  // namespace gyre::dynamodb

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  try {
    if (!input.empty()) gyre::dynamodb::Try(input[0], input.substr(1));
  } catch (const gyre::dynamodb::Error& refusal) {
    assert(!refusal.message().empty());
  }
  return 0;
}
