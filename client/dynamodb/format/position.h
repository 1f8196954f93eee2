// A place in a shard as consumers hold it: sequence numbers and iterators.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

// The records of each slot have the ordinals up to 999. So the place behind its last record is known without
// the slot, which may have expired.
struct ShardPosition {
  static constexpr uint64_t kLastOrdinal = 999;
  uint64_t slot = 1;
  uint64_t ordinal = 0;

  ShardPosition Next() const {
    return ordinal == kLastOrdinal ? ShardPosition{slot + 1} : ShardPosition{slot, ordinal + 1};
  }
  auto operator<=>(const ShardPosition&) const = default;
};

// 23 digits, because the AWS SDKs demand at least 21.
std::string SequenceNumberOf(ShardPosition position);
std::optional<ShardPosition> ParseSequenceNumber(std::string_view text);

struct ShardIterator {
  std::string stream_id;
  uint8_t shard = 0;
  ShardPosition position;  // of the next record
  uint64_t made_ms = 0;    // the cluster's time
  std::string seal = {};   // shows that a front has made it
};

std::string EncodeIterator(const ShardIterator& iterator);
// Does not check the seal.
std::optional<ShardIterator> DecodeIterator(std::string_view text);

}  // namespace gyre::dynamodb
