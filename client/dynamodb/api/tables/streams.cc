// ListStreams and DescribeStream.
#include <map>
#include <utility>

#include "client/dynamodb/api/operations.h"
#include "client/dynamodb/api/stream_names.h"
#include "client/dynamodb/api/tables/catalog_calls.h"
#include "client/dynamodb/api/tables/schema.h"
#include "client/dynamodb/format/position.h"

namespace gyre::dynamodb {
namespace {

constexpr int64_t kListedMax = 100;  // streams or shards

size_t ReadListLimit(Fields& request) {
  return static_cast<size_t>(request.Integer("Limit", 1, kListedMax).value_or(kListedMax));
}

json::object StreamJson(const Stream& stream) {
  return {{"StreamArn", ArnOfStream(stream.table_name, stream.label())},
          {"TableName", stream.table_name},
          {"StreamLabel", stream.label()}};
}

// It is DISABLED only when its table can get a new one.
const char* StatusOfStream(const Stream& stream, const std::optional<Table>& table) {
  if (!table || !table->stream || table->stream->id != stream.id)
    return stream.closed ? "DISABLED" : "DISABLING";
  if (!table->has_stream_on()) return "DISABLING";
  return table->switches_stream() ? "ENABLING" : "ENABLED";
}

bool AsksForChildren(Fields& request) {
  const json::value* const given = request.Find("ShardFilter");
  if (given == nullptr) return false;
  Fields filter(*given, "ShardFilter");
  filter.Need("Type");
  filter.Choice("Type", {"CHILD_SHARDS"});
  if (const std::string_view id = filter.NeedText("ShardId"); !id.starts_with("shardId-"))
    throw Invalid("ShardFilter.ShardId is ", Quoted(id), ", which is not a shard id");
  filter.End();
  return true;
}

json::object ShardJson(const Stream& stream, const Stream::Note& horizon, uint8_t shard) {
  const ShardPosition first = {horizon.counters[shard] + 1};
  const ShardPosition last = {stream.notes.back().counters[shard], ShardPosition::kLastOrdinal};
  json::object range;
  range["StartingSequenceNumber"] = SequenceNumberOf(first);
  if (stream.closed) range["EndingSequenceNumber"] = SequenceNumberOf(std::max(first, last));
  return {{"ShardId", ShardIdOf(stream, shard)}, {"SequenceNumberRange", range}};
}

}  // namespace

void ListStreams(const CallRef& call, Fields& request) {
  const std::optional<std::string_view> given = request.Text("TableName");
  const std::string name = given ? TableNamed(*call, *given, Verb::kAny) : "";
  std::string start;
  if (const std::optional<std::string_view> text = request.Text("ExclusiveStartStreamArn")) {
    const StreamArn arn = ParseStreamArn(*text, "ExclusiveStartStreamArn");
    start = ArnOfStream(arn.table_name, arn.label);
  }
  const size_t limit = ReadListLimit(request);
  request.End();

  std::map<std::string, json::object> by_arn;
  for (const Stream& stream : call->tables().catalog.streams().Glance()) {
    if ((!given || stream.table_name == name) && call->grants().Allow(Verb::kAny, stream.table_name))
      by_arn[ArnOfStream(stream.table_name, stream.label())] = StreamJson(stream);
  }
  if (given && by_arn.empty()) ReadTable(*call, name);
  json::array listed;
  auto next = by_arn.upper_bound(start);
  for (; next != by_arn.end() && listed.size() < limit; ++next) listed.push_back(next->second);
  json::object reply;
  if (next != by_arn.end()) reply["LastEvaluatedStreamArn"] = std::prev(next)->first;
  reply["Streams"] = std::move(listed);
  call->Reply(json::serialize(reply));
}

void DescribeStream(const CallRef& call, Fields& request) {
  const std::string id = StreamNamed(*call, request, Verb::kAny);
  const std::string_view start = request.Text("ExclusiveStartShardId").value_or("");
  const size_t limit = ReadListLimit(request);
  const bool of_children = AsksForChildren(request);  // shards never split, so there are none
  request.End();

  Catalog& catalog = call->tables().catalog;
  const uint64_t now_ms = catalog.NowMs();
  const StreamRef stream = Block(catalog.streams().Read(id));
  if (stream == nullptr) throw NoSuchStream();
  const Stream::Note* const horizon = stream->HorizonAt(now_ms);
  json::object shown = StreamJson(*stream);
  shown["StreamStatus"] = StatusOfStream(*stream, catalog.Read(stream->table_name));
  shown["StreamViewType"] = NameOf(stream->view);
  shown["CreationRequestDateTime"] = static_cast<double>(stream->created_ms) / 1000;
  shown["KeySchema"] = KeySchemaJson(stream->keys);
  json::array shards;
  for (uint8_t shard = 0; shard < stream->shards && !of_children; ++shard) {
    if (shards.size() == limit) {
      shown["LastEvaluatedShardId"] = shards.back().at("ShardId");
    } else if (ShardIdOf(*stream, shard) > start) {
      shards.push_back(ShardJson(*stream, horizon != nullptr ? *horizon : stream->notes.back(), shard));
    }
  }
  shown["Shards"] = std::move(shards);
  ReplyWith(*call, "StreamDescription", std::move(shown));
}

}  // namespace gyre::dynamodb
