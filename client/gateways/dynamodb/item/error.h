// Why a request is refused, as DynamoDB's clients know it.
//
// A request can be wrong at any depth of its JSON or of an expression, and each such place ends the request
// in the same way. So these errors are thrown. They are caught wherever a request enters the front or
// continues on another thread.
#pragma once

#include <absl/strings/str_cat.h>
#include <chrono>
#include <cstdint>
#include <exception>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/gateways/base/strings.h"

namespace gyre::dynamodb {

using gateway::Join;
using gateway::Piece;
using gateway::Quoted;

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

  // For a write whose outcome is unknown: the fields of the SDK's LateAttempts.
  Error WithLateAttempts(uint64_t limit_ms, std::chrono::milliseconds time_left) && {
    late_limit_ms_ = limit_ms;
    late_time_left_ = time_left;
    return std::move(*this);
  }
  uint64_t late_limit_ms() const { return late_limit_ms_; }
  std::chrono::milliseconds late_time_left() const { return late_time_left_; }

 private:
  Kind kind_;
  std::string message_;
  std::string details_json_;
  uint64_t late_limit_ms_ = 0;
  std::chrono::milliseconds late_time_left_{0};
};

template <typename... Parts>
Error Invalid(const Parts&... parts) {
  return {Error::Kind::kValidation, Join(parts...)};
}

}  // namespace gyre::dynamodb
