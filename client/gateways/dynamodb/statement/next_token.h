// NextToken: where a SELECT goes on. It holds all that is needed, so any gateway can take it.
//
// It is the web-safe base64 of the byte 1, the range as a varint, the key as a stored item after its length
// (0: none), and a checksum. That is the first 8 bytes of the SHA-256 of those bytes and the request.
//
// The checksum finds mistakes, and is no secret. A forged token can only skip a part of what its statement
// reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

struct SelectCursor {
  uint64_t range = 0;              // how many ranges of keys have been read to their end
  std::optional<Item> after = {};  // the last key that was read of the next range
  bool operator==(const SelectCursor&) const = default;
};

// `request` is all that must be the same for the token to be valid.
std::string EncodeNextToken(const SelectCursor& cursor, std::string_view request);
// Nothing for a text that EncodeNextToken does not make for `request`. Over 32,768 bytes are not looked at.
std::optional<SelectCursor> DecodeNextToken(std::string_view token, std::string_view request);

}  // namespace gyre::dynamodb
