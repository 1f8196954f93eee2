// Makes and parses them.
#include "client/gateways/dynamodb/api/stream_names.h"

#include "client/gateways/dynamodb/item/phrases.h"

namespace gyre::dynamodb {

std::string ArnOfStream(std::string_view table_name, std::string_view label) {
  return Join("arn:aws:dynamodb:", kStreamRegion, ":000000000000:table/", table_name, "/stream/", label);
}

std::string ShardIdOf(const StreamShape& stream, const Stream::Generation& generation, uint8_t index) {
  return absl::StrCat("shardId-", absl::Dec(generation.opened_ms, absl::kZeroPad20), "-",
                      stream.id.substr(0, 6), absl::Hex(index, absl::kZeroPad2));
}

StreamArn ParseStreamArn(std::string_view arn, std::string_view parameter) {
  constexpr std::string_view kTable = ":table/";
  constexpr std::string_view kStream = "/stream/";
  const size_t table = arn.find(kTable);
  const std::string_view resource = table == arn.npos ? "" : arn.substr(table + kTable.size());
  const size_t stream = resource.find(kStream);
  if (!arn.starts_with("arn:") || stream == arn.npos)
    throw Invalid(parameter, " is ", Quoted(arn),
                  ", which is not the ARN of a stream; ListStreams shows those");
  return {CheckedName(resource.substr(0, stream), Join("the table of ", parameter)),
          std::string(resource.substr(stream + kStream.size()))};
}

std::string StreamNamed(const Call& call, Fields& request, Verb verb) {
  const StreamArn arn = ParseStreamArn(request.NeedText("StreamArn"), "StreamArn");
  call.grants().Check(verb, arn.table_name);
  return StreamIdOf(arn.table_name, arn.label);
}

Error NoSuchStream() {
  return {
      Error::Kind::kNotFound,
      Join(phrases::kNotFound,
           ": there is no such stream, or it was closed over a day ago; ListStreams shows those that exist")};
}

}  // namespace gyre::dynamodb
