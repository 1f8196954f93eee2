// Digits and base64.
#include "client/dynamodb/format/position.h"

#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <utility>

#include "client/dynamodb/format/bytes.h"

namespace gyre::dynamodb {
namespace {

constexpr char kIteratorFormat = 1;
constexpr size_t kIteratorBytesMax = 256;
constexpr size_t kSlotDigits = 19;
constexpr size_t kOrdinalDigits = 3;

}  // namespace

std::string SequenceNumberOf(ShardPosition position) {
  return absl::StrCat("1", absl::Dec(position.slot, absl::kZeroPad19),
                      absl::Dec(position.ordinal, absl::kZeroPad3));
}

std::optional<ShardPosition> ParseSequenceNumber(std::string_view text) {
  ShardPosition position;
  const bool is_one = text.size() == 1 + kSlotDigits + kOrdinalDigits &&
                      absl::SimpleAtoi({&text[1], kSlotDigits}, &position.slot) &&
                      absl::SimpleAtoi({&text[1 + kSlotDigits], kOrdinalDigits}, &position.ordinal) &&
                      SequenceNumberOf(position) == text;
  return is_one ? std::optional(position) : std::nullopt;
}

std::string EncodeIterator(const ShardIterator& iterator) {
  std::string out = {kIteratorFormat};
  AppendBytes(iterator.stream_id, out);
  out += static_cast<char>(iterator.shard);
  for (const uint64_t number : {iterator.position.slot, iterator.position.ordinal, iterator.made_ms})
    AppendCount(number, out);
  return absl::WebSafeBase64Escape(out + iterator.seal);
}

std::optional<ShardIterator> DecodeIterator(std::string_view text) {
  std::string bytes;
  if (text.size() > kIteratorBytesMax || !absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes))
    return std::nullopt;
  ByteReader in(bytes);
  in.Expect(in.Byte() == kIteratorFormat);
  ShardIterator iterator = {std::string(in.LengthPrefixed()),
                            in.Byte(),
                            {in.Varint(), in.Varint()},
                            in.Varint(),
                            std::string(in.Rest())};
  return in.Expect(EncodeIterator(iterator) == text) ? std::optional(std::move(iterator)) : std::nullopt;
}

}  // namespace gyre::dynamodb
