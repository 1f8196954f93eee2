// Digits and base64.
#include "client/common/dynamodb/format/position.h"

#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <utility>

#include "client/common/dynamodb/format/bytes.h"

namespace gyre::dynamodb {
namespace {

constexpr char kIteratorFormat = 1;
constexpr char kIteratorWithGenerationFormat = 2;
constexpr size_t kIteratorBytesMax = 256;
constexpr size_t kSlotDigits = 19;
constexpr size_t kOrdinalDigits = 3;

}  // namespace

std::string SequenceNumberOf(ShardPosition position, ShardName shard) {
  const std::string prefix = shard.generation == 0
                                 ? "1"
                                 : absl::StrCat("2", absl::Dec(shard.generation, absl::kZeroPad9),
                                                absl::Dec(shard.index, absl::kZeroPad2));
  return absl::StrCat(prefix, absl::Dec(position.slot, absl::kZeroPad19),
                      absl::Dec(position.ordinal, absl::kZeroPad3));
}

std::optional<ShardPosition> ParseSequenceNumber(std::string_view text, ShardName shard) {
  if (text.size() <= kSlotDigits + kOrdinalDigits) return std::nullopt;
  const size_t ordinal_at = text.size() - kOrdinalDigits;
  ShardPosition position;
  const bool is_one = absl::SimpleAtoi({&text[ordinal_at - kSlotDigits], kSlotDigits}, &position.slot) &&
                      absl::SimpleAtoi({&text[ordinal_at], kOrdinalDigits}, &position.ordinal) &&
                      SequenceNumberOf(position, shard) == text;
  return is_one ? std::optional(position) : std::nullopt;
}

std::string EncodeIterator(const ShardIterator& iterator) {
  const bool has_generation = iterator.shard.generation != 0;
  std::string out = {has_generation ? kIteratorWithGenerationFormat : kIteratorFormat};
  AppendBytes(iterator.stream_id, out);
  out += static_cast<char>(iterator.shard.index);
  if (has_generation) AppendCount(iterator.shard.generation, out);
  for (const uint64_t number : {iterator.position.slot, iterator.position.ordinal, iterator.made_ms})
    AppendCount(number, out);
  return absl::WebSafeBase64Escape(out + iterator.seal);
}

std::optional<ShardIterator> DecodeIterator(std::string_view text) {
  std::string bytes;
  if (text.size() > kIteratorBytesMax || !absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes))
    return std::nullopt;
  ByteReader in(bytes);
  const bool has_generation = in.Byte() == kIteratorWithGenerationFormat;  // an unknown format fails below
  ShardIterator iterator = {std::string(in.LengthPrefixed()),
                            {in.Byte(), has_generation ? in.Varint() : 0},
                            {in.Varint(), in.Varint()},
                            in.Varint(),
                            std::string(in.Rest())};
  return in.Expect(EncodeIterator(iterator) == text) ? std::optional(std::move(iterator)) : std::nullopt;
}

}  // namespace gyre::dynamodb
