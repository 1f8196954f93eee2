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

// One shard of a stream. Its child has the same index, and the next generation.
struct ShardName {
  uint8_t index = 0;
  uint64_t generation = 0;  // 0: the stream does not roll over
};

// The AWS SDKs demand 21 to 40 digits. Generation 0 has 23, which do not name the shard. All others have 34,
// which are unique in the stream, and ascend from a parent to its child.
std::string SequenceNumberOf(ShardPosition position, ShardName shard = {});
// Nothing if it is no sequence number of that shard.
std::optional<ShardPosition> ParseSequenceNumber(std::string_view text, ShardName shard = {});

struct ShardIterator {
  std::string stream_id;
  ShardName shard;
  ShardPosition position;  // of the next record
  uint64_t made_ms = 0;    // the cluster's time
  std::string seal = {};   // shows that a front has made it
};

std::string EncodeIterator(const ShardIterator& iterator);
// Does not check the seal.
std::optional<ShardIterator> DecodeIterator(std::string_view text);

}  // namespace gyre::dynamodb
