// The names of streams, shards and views. Their forms are those that the Kinesis adapter parses.
#pragma once

#include <string>
#include <string_view>

#include "client/gateways/dynamodb/api/call.h"

namespace gyre::dynamodb {

// The adapter refuses a region that AWS does not have.
inline constexpr char kStreamRegion[] = "us-east-1";
// In the order of StreamView.
inline constexpr std::string_view kViewNames[] = {"KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE",
                                                  "NEW_AND_OLD_IMAGES"};
inline std::string_view NameOf(StreamView view) { return kViewNames[static_cast<size_t>(view)]; }

std::string ArnOfStream(std::string_view table_name, std::string_view label);
// Consumers take the age of a shard from its id. Ids ascend by generation, and then by index.
std::string ShardIdOf(const StreamShape& stream, const Stream::Generation& generation, uint8_t index);

struct StreamArn {
  std::string table_name;
  std::string label;
};
// Takes any region and account. Throws a ValidationException that names `parameter`.
StreamArn ParseStreamArn(std::string_view arn, std::string_view parameter);

// The id of the stream that the parameter StreamArn names. It is checked that the caller may do `verb` with
// its table.
std::string StreamNamed(const Call& call, Fields& request, Verb verb);
Error NoSuchStream();

}  // namespace gyre::dynamodb
