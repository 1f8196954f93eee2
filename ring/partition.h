// Partitions: which beginning of a key is hashed, so that keys with the same one lie together, in order.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ring/token.h"

namespace gyre {

// Of a keyspace, for ever: stored keys cannot change their token. At most one of both fields is set.
struct PartitionRule {
  static constexpr size_t kUntilBytesMax = 16;
  static constexpr uint32_t kBytesMax = 256;

  std::string until;   // up to and including the first occurrence of these bytes
  uint32_t bytes = 0;  // or so many

  explicit operator bool() const { return !until.empty() || bytes != 0; }
  bool operator==(const PartitionRule&) const = default;

  // The beginning of `key` that names its partition, which is all keys that begin so. Empty where it is of
  // none: it lacks the separator, or is too short.
  std::string_view PartitionOf(std::string_view key) const {
    if (until.empty()) return key.substr(0, key.size() < bytes ? 0 : bytes);
    const size_t separator = key.find(until);
    return key.substr(0, separator == std::string_view::npos ? 0 : separator + until.size());
  }

  // That of its partition; a key of none is hashed whole.
  Token TokenOf(std::string_view key) const {
    const std::string_view partition = PartitionOf(key);
    return gyre::TokenOf(partition.empty() ? key : partition);
  }
};

}  // namespace gyre
