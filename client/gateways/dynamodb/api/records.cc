// GetShardIterator and GetRecords. An iterator holds all that is known of its reader, so any front can take
// it.
#include <utility>

#include "client/gateways/dynamodb/api/json_writer.h"
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/stream_names.h"
#include "client/gateways/dynamodb/item/phrases.h"
#include "client/gateways/dynamodb/protocol/shard_reader.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr uint64_t kIteratorLifeMs = uint64_t{15} * 60'000;
constexpr size_t kSealBytes = 12;
constexpr int64_t kRecordsPerPageMax = 1000;
constexpr size_t kRecordBytesPerPage = 1 << 20;

// The seal grants nothing: permissions are checked for each request. It keeps a damaged iterator from
// silently skipping records.
std::string Sealed(const Stream& stream, ShardIterator iterator) {
  iterator.seal.clear();
  iterator.seal = Sha256(EncodeIterator(iterator) + stream.secret).substr(0, kSealBytes);
  return EncodeIterator(iterator);
}

Error NoIterator() {
  return Invalid(
      "ShardIterator is not one that a gateway of this cluster has made; get one from GetShardIterator");
}

ShardName ShardNamed(const Stream& stream, std::string_view id) {
  for (const Stream::Generation& generation : stream.Generations()) {
    for (uint8_t index = 0; index < stream.shards; ++index) {
      if (ShardIdOf(stream, generation, index) == id) return {index, generation.number};
    }
  }
  throw Error(Error::Kind::kNotFound, Join(phrases::kNotFound, ": the stream has no shard ", Quoted(id),
                                           "; DescribeStream shows those that it has"));
}

std::string ChangeJson(const Stream& stream, ShardName shard, const StreamRecord& record) {
  JsonWriter json;
  size_t bytes = 0;
  for (const auto& [name, encoded] :
       {std::pair("Keys", record.keys), {"OldImage", record.old_image}, {"NewImage", record.new_image}}) {
    if (encoded.empty()) continue;
    const Item item = DecodeItem(encoded).item;
    AppendItemJson(item, json.Member(name));
    bytes += SizeOfItem(item);
  }
  json.Member("ApproximateCreationDateTime") += Join(record.made_ms / 1000);
  AppendJsonString(SequenceNumberOf(record.position, shard), json.Member("SequenceNumber"));
  json.Member("SizeBytes") += Join(bytes);
  AppendJsonString(NameOf(stream.view), json.Member("StreamViewType"));
  return json.Finish();
}

std::string RecordJson(const Stream& stream, ShardName shard, const StreamRecord& record) {
  using enum Slot::Event;
  JsonWriter json;
  AppendJsonString(
      Join(stream.id, "-", int{shard.index}, "-", record.position.slot, "-", record.position.ordinal),
      json.Member("eventID"));
  AppendJsonString(record.event == kInsert   ? "INSERT"
                   : record.event == kModify ? "MODIFY"
                                             : "REMOVE",
                   json.Member("eventName"));
  AppendJsonString("1.1", json.Member("eventVersion"));
  AppendJsonString("aws:dynamodb", json.Member("eventSource"));
  AppendJsonString(kStreamRegion, json.Member("awsRegion"));
  json.Member("dynamodb") += ChangeJson(stream, shard, record);
  if (record.event == kExpire)
    json.Member("userIdentity") += R"({"PrincipalId":"dynamodb.amazonaws.com","Type":"Service"})";
  return json.Finish();
}

struct IteratorRequest {
  std::string stream_id;
  std::string shard_id;
  std::string type;
  std::optional<std::string> sequence_number;
};

std::optional<ShardPosition> PositionAskedFor(const IteratorRequest& request, ShardName shard) {
  if (!request.sequence_number) return std::nullopt;
  const std::optional<ShardPosition> position = ParseSequenceNumber(*request.sequence_number, shard);
  if (!position)
    throw Invalid("SequenceNumber is ", Quoted(*request.sequence_number),
                  "; it must be that of a record of this shard. Begin a child shard with TRIM_HORIZON");
  return request.type.starts_with("AFTER") ? position->Next() : *position;
}

Task<std::string> MakeIterator(Tables tables, IteratorRequest request) {
  // The cache may lack a shard that another gateway has just listed.
  const StreamRef stream = co_await tables.catalog.streams().Read(request.stream_id);
  if (stream == nullptr) throw NoSuchStream();
  const ShardName shard = ShardNamed(*stream, request.shard_id);
  std::optional<ShardPosition> position = PositionAskedFor(request, shard);
  ShardReader reader(tables, stream, shard);
  co_await reader.Open();
  if (request.type == "LATEST") position = co_await reader.Latest();
  if (!position) position = reader.Horizon();
  reader.CheckHolds(*position);
  if (request.sequence_number) reader.CheckDescendantsAreWhole();
  JsonWriter reply;
  AppendJsonString(Sealed(*stream, {stream->id, shard, *position, reader.NowMs()}),
                   reply.Member("ShardIterator"));
  co_return reply.Finish();
}

Task<std::string> ReadRecords(CallRef call, ShardIterator iterator, uint64_t limit) {
  const StreamRef stream = co_await call->tables().catalog.streams().Cached(iterator.stream_id);
  if (stream == nullptr) throw NoSuchStream();
  if (Sealed(*stream, iterator) != EncodeIterator(iterator) || iterator.shard.index >= stream->shards)
    throw NoIterator();
  call->grants().Check(Verb::kScan, stream->table_name);
  ShardReader reader(call->tables(), stream, iterator.shard);
  co_await reader.Open(iterator.position.slot);
  if (reader.NowMs() > iterator.made_ms + kIteratorLifeMs)
    throw Error(Error::Kind::kExpiredIterator,
                "this iterator is over 15 minutes old; get a new one with AFTER_SEQUENCE_NUMBER and the last "
                "record that you have read from this shard, or with TRIM_HORIZON if there is none");

  std::string records;
  const ShardReader::Visit visit = [&](const StreamRecord& record) {
    NextElement(records) += RecordJson(*stream, iterator.shard, record);
    return records.size() < kRecordBytesPerPage;
  };
  iterator.position = co_await reader.Read(iterator.position, limit, visit);
  iterator.made_ms = reader.NowMs();
  JsonWriter reply;
  reply.List("Records", records);
  if (!reader.EndsBefore(iterator.position))
    AppendJsonString(Sealed(*stream, iterator), reply.Member("NextShardIterator"));
  co_return reply.Finish();
}

}  // namespace

void GetShardIterator(const CallRef& call, Fields& request) {
  const std::string stream_id = StreamNamed(*call, request, Verb::kScan);
  const std::string shard_id(request.NeedText("ShardId"));
  request.Need("ShardIteratorType");
  const std::string_view type = request.Choice(
      "ShardIteratorType", {"TRIM_HORIZON", "LATEST", "AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"});
  const std::optional<std::string_view> number = request.Text("SequenceNumber");
  request.End();
  if (number.has_value() != type.ends_with("NUMBER"))
    throw Invalid(
        "SequenceNumber must be given if, and only if, ShardIteratorType is AT_SEQUENCE_NUMBER or "
        "AFTER_SEQUENCE_NUMBER");
  call->EndWith(MakeIterator(call->tables(),
                             {stream_id, shard_id, std::string(type), std::optional<std::string>(number)}));
}

void GetRecords(const CallRef& call, Fields& request) {
  std::optional<ShardIterator> iterator = DecodeIterator(request.NeedText("ShardIterator"));
  if (!iterator) throw NoIterator();
  const auto limit =
      static_cast<uint64_t>(request.Integer("Limit", 1, kRecordsPerPageMax).value_or(kRecordsPerPageMax));
  request.End();
  call->EndWith(ReadRecords(call, *std::move(iterator), limit));
}

}  // namespace gyre::dynamodb
