// Why a request is refused, as DynamoDB's clients know it.
//
// A request can be wrong at any depth of its JSON or of an expression, and each such place ends the request
// in the same way. So these errors are thrown. They are caught wherever a request enters the front or
// continues on another thread.
#pragma once

#include <absl/strings/str_cat.h>
#include <cstdint>
#include <exception>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace gyre::dynamodb {

class Error : public std::exception {
 public:
  enum class Kind : uint8_t {
    kValidation,
    kSerialization,
    kNotFound,
    kInUse,
    kLimitExceeded,
    kConditionFailed,
    kDuplicateItem,
    kCollectionFull,
    kCancelled,
    kTokenMismatch,
    kTokenInProgress,
    kExpiredIterator,
    kTrimmed,
    kUnknownOperation,
    kNoSignature,
    kBadSignature,
    kUnknownKey,
    kAccessDenied,
    kThrottled,      // nothing was changed, and the client's SDK tries again
    kConflict,       // the same, because others kept the item busy
    kUnavailable,    // the same, for want of a majority
    kNoKeyspace,     // the same; the description of the table may be out of date
    kTooFewMembers,  // the same; a new keyspace would have more replicas than the cluster has members
    kInternal,       // a write may have happened
  };

  // `details_json`: the item that a condition did not hold for, if the client has asked for it.
  Error(Kind kind, std::string message, std::string details_json = {})
      : kind_(kind), message_(std::move(message)), details_json_(std::move(details_json)) {}

  Kind kind() const { return kind_; }
  const char* what() const noexcept override { return message_.c_str(); }
  const std::string& message() const { return message_; }
  const std::string& details_json() const { return details_json_; }

 private:
  Kind kind_;
  std::string message_;
  std::string details_json_;
};

// Debian's Abseil has a string_view of its own, which its StrCat wants.
inline absl::string_view Piece(std::string_view text) { return {text.data(), text.size()}; }
template <typename T, typename = std::enable_if_t<!std::is_convertible_v<T, std::string_view>>>
T Piece(T number) {
  return number;
}

// Texts and numbers, one after the other.
template <typename... Parts>
std::string Join(const Parts&... parts) {
  return absl::StrCat(Piece(parts)...);
}

template <typename... Parts>
Error Invalid(const Parts&... parts) {
  return {Error::Kind::kValidation, Join(parts...)};
}

// What a client sent, for a message: in quotes, and cut between characters if it is long.
inline std::string Quoted(std::string_view text) {
  constexpr size_t kBytesMax = 300;
  if (text.size() <= kBytesMax) return Join("'", text, "'");
  size_t end = kBytesMax;
  while (end > 0 && (text[end] & 0xC0) == 0x80) --end;
  return Join("'", text.substr(0, end), "...'");
}

}  // namespace gyre::dynamodb
