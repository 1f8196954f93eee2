// Writes and reads the bytes of a NextToken.
#include "client/gateways/dynamodb/statement/next_token.h"

#include <absl/strings/escaping.h>
#include <utility>

#include "client/common/dynamodb/format/bytes.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/item_codec.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

// It must also change if a statement comes to have other ranges, because a token counts them.
constexpr char kNextTokenFormat = 1;
constexpr size_t kNextTokenBytesMax = 32768;
constexpr size_t kNextTokenChecksumBytes = 8;

}  // namespace

std::string EncodeNextToken(const SelectCursor& cursor, std::string_view request) {
  std::string bytes = {kNextTokenFormat};
  AppendCount(cursor.range, bytes);
  AppendBytes(cursor.after ? EncodeItem(*cursor.after, {}) : "", bytes);
  return absl::WebSafeBase64Escape(bytes + Sha256(Join(bytes, request)).substr(0, kNextTokenChecksumBytes));
}

std::optional<SelectCursor> DecodeNextToken(std::string_view token, std::string_view request) {
  std::string bytes;
  if (token.size() > kNextTokenBytesMax || !absl::WebSafeBase64Unescape(Piece(token), &bytes))
    return std::nullopt;
  ByteReader in(bytes);
  if (in.Byte() != kNextTokenFormat) return std::nullopt;
  SelectCursor cursor = {.range = in.Varint()};
  try {
    if (const std::string_view key = in.LengthPrefixed(); !key.empty()) cursor.after = DecodeItem(key).item;
  } catch (const Error&) {
    return std::nullopt;
  }
  return EncodeNextToken(cursor, request) == token ? std::optional(std::move(cursor)) : std::nullopt;
}

}  // namespace gyre::dynamodb
