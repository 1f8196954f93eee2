// ListStreams and DescribeStream.
#include <functional>
#include <map>
#include <utility>

#include "client/common/dynamodb/format/position.h"
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/stream_names.h"
#include "client/gateways/dynamodb/api/tables/catalog_calls.h"
#include "client/gateways/dynamodb/api/tables/schema.h"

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

// The shard whose children are asked for, if any.
std::optional<std::string> ReadShardFilter(Fields& request) {
  const json::value* const given = request.Find("ShardFilter");
  if (given == nullptr) return std::nullopt;
  Fields filter(*given, "ShardFilter");
  filter.Need("Type");
  filter.Choice("Type", {"CHILD_SHARDS"});
  const std::string_view id = filter.NeedText("ShardId");
  if (!id.starts_with("shardId-"))
    throw Invalid("ShardFilter.ShardId is ", Quoted(id), ", which is not a shard id");
  filter.End();
  return std::string(id);
}

json::object SequenceRangeJson(const Stream::Generation& generation, const Stream::Note& horizon,
                               uint8_t index) {
  const ShardName shard = {index, generation.number};
  const ShardPosition first = {std::max(horizon.counters[index], generation.start->counters[index]) + 1};
  json::object range;
  range["StartingSequenceNumber"] = SequenceNumberOf(first, shard);
  if (generation.end == nullptr) return range;
  const ShardPosition last = {generation.end->counters[index], ShardPosition::kLastOrdinal};
  // An end just after the last slot need not move when the horizon passes that slot.
  range["EndingSequenceNumber"] =
      SequenceNumberOf(generation.number == 0 ? std::max(first, last) : last.Next(), shard);
  return range;
}

struct ShardQuery {
  std::string_view after;
  size_t limit = 0;
  std::optional<std::string> parent;
};

// Parents come before their children. Shards that ended before the horizon are left out.
void ShowShards(const Stream& stream, const Stream::Note& horizon, const ShardQuery& query,
                json::object& shown) {
  const std::vector<Stream::Generation> generations = stream.Generations();
  json::array shards;
  for (size_t i = 0; i < generations.size() && shards.size() <= query.limit; ++i) {
    if (generations[i].end != nullptr && generations[i].end < &horizon) continue;
    for (uint8_t index = 0; index < stream.shards; ++index) {
      const std::string id = ShardIdOf(stream, generations[i], index);
      const std::string parent = i == 0 ? "" : ShardIdOf(stream, generations[i - 1], index);
      if (id <= query.after || (query.parent && *query.parent != parent)) continue;
      json::object shard = {{"ShardId", id},
                            {"SequenceNumberRange", SequenceRangeJson(generations[i], horizon, index)}};
      if (!parent.empty()) shard["ParentShardId"] = parent;
      shards.push_back(std::move(shard));
    }
  }
  if (shards.size() > query.limit) {
    shards.resize(query.limit);
    shown["LastEvaluatedShardId"] = shards.back().at("ShardId");
  }
  shown["Shards"] = std::move(shards);
}

}  // namespace

void ListStreams(const CallRef& call, Fields& request) {
  const std::optional<std::string_view> given = request.Text("TableName");
  const std::string name = given ? TableNamed(*call, *given, Verb::kAny) : "";
  std::optional<StreamArn> start;
  if (const std::optional<std::string_view> text = request.Text("ExclusiveStartStreamArn"))
    start = ParseStreamArn(*text, "ExclusiveStartStreamArn");
  const size_t limit = ReadListLimit(request);
  request.End();

  // Some consumers follow the first stream that is listed. Labels sort as their times do.
  std::map<std::pair<std::string, std::string>, json::object, std::greater<>> newest_first;
  for (const Stream& stream : call->tables().catalog.streams().Glance()) {
    if ((!given || stream.table_name == name) && call->grants().Allow(Verb::kAny, stream.table_name))
      newest_first[{stream.label(), stream.table_name}] = StreamJson(stream);
  }
  if (given && newest_first.empty()) ReadTable(*call, name);
  json::array listed;
  auto next =
      start ? newest_first.upper_bound(std::pair(start->label, start->table_name)) : newest_first.begin();
  for (; next != newest_first.end() && listed.size() < limit; ++next) listed.push_back(next->second);
  json::object reply;
  if (next != newest_first.end()) reply["LastEvaluatedStreamArn"] = listed.back().at("StreamArn");
  reply["Streams"] = std::move(listed);
  call->Reply(json::serialize(reply));
}

void DescribeStream(const CallRef& call, Fields& request) {
  const std::string id = StreamNamed(*call, request, Verb::kAny);
  const ShardQuery query = {request.Text("ExclusiveStartShardId").value_or(""), ReadListLimit(request),
                            ReadShardFilter(request)};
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
  ShowShards(*stream, horizon != nullptr ? *horizon : stream->notes.back(), query, shown);
  ReplyWith(*call, "StreamDescription", std::move(shown));
}

}  // namespace gyre::dynamodb
