// Field by field between values and messages.
#include "client/sdk/transport/wire.h"

#include <charconv>
#include <string>
#include <utility>

#include "client/sdk/transport/node_error.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kRequestOverheadBytes = 64;                  // ids, lengths, options
constexpr size_t kRequestBytesMax = kMessageBytesMax - 4096;  // with room for more of those
constexpr int kCodeMax = 16;                                  // of google.rpc.Code

size_t PayloadBytes(const PutRequest& r) {
  return r.keyspace.size() + r.key.size() + r.value.size() + r.write_id.size() +
         (r.context ? r.context->size() : 0);
}
size_t ContextBytes(const std::vector<std::string>& contexts) {
  size_t bytes = 0;
  for (const std::string& context : contexts) bytes += context.size();
  return bytes;
}
size_t PayloadBytes(const GetRequest& r) {
  return r.keyspace.size() + r.key.size() + ContextBytes(r.contexts);
}
size_t PayloadBytes(const DeleteRequest& r) {
  return r.keyspace.size() + r.key.size() + (r.context ? r.context->size() : 0);
}
size_t PayloadBytes(const ScanRequest& r) {
  return r.keyspace.size() + r.prefix.size() + r.cursor.size() + r.after_key.size() +
         (r.range ? r.range->from.size() + r.range->to.size() : 0);
}

void FillAttempt(const auto& r, auto& write) {
  write.set_write_id(r.write_id);
  write.set_retry(r.retry);
  write.set_stamp_ms(r.stamp_ms);
}

void FillAdd(const PutRequest& r, int64_t delta, v1::AddRequest& add) {
  add.set_keyspace(r.keyspace);
  add.set_key(r.key);
  add.set_delta(delta);
  if (r.ttl) add.set_ttl_ms(r.ttl->count());
  if (r.lowest) add.set_lowest(*r.lowest);
  if (r.highest) add.set_highest(*r.highest);
  FillAttempt(r, add);
}

void Fill(const PutRequest& r, v1::SessionRequest& wire) {
  if (r.delta) return FillAdd(r, *r.delta, *wire.mutable_add());
  v1::PutRequest& put = *wire.mutable_put();
  put.set_keyspace(r.keyspace);
  put.set_key(r.key);
  put.set_value(r.value);
  if (r.w) ToWire(*r.w, *put.mutable_w());
  put.set_strict(r.strict);
  if (r.context) put.set_context(*r.context);
  if (r.ttl) put.set_ttl_ms(r.ttl->count());
  if (r.expires_at_ms) put.set_expires_at_ms(*r.expires_at_ms);
  FillAttempt(r, put);
  put.set_if_absent(r.if_absent);
  if (r.if_version) put.set_if_version(*r.if_version);
  put.set_version_above(r.version_above);
  put.set_keep_expiry(r.keep_expiry);
  put.set_tell_value_found(r.tell_value_found);
  put.set_else_expires_at_ms(r.else_expires_at_ms);
  put.set_not_after_ms(r.not_after_ms);
  put.set_begun_ms(r.begun_ms);
  put.set_counts_as_delete(r.counts_as_delete);
  put.set_beyond_partition_limit(r.beyond_partition_limit);
}

void Fill(const GetRequest& r, v1::SessionRequest& wire) {
  v1::GetRequest& get = *wire.mutable_get();
  get.set_keyspace(r.keyspace);
  get.set_key(r.key);
  if (r.r) ToWire(*r.r, *get.mutable_r());
  get.set_strict(r.strict);
  for (const std::string& context : r.contexts) get.add_contexts(context);
}

void Fill(const DeleteRequest& r, v1::SessionRequest& wire) {
  v1::DeleteRequest& del = *wire.mutable_delete_();
  del.set_keyspace(r.keyspace);
  del.set_key(r.key);
  if (r.w) ToWire(*r.w, *del.mutable_w());
  del.set_strict(r.strict);
  if (r.context) del.set_context(*r.context);
  if (r.if_version) del.set_if_version(*r.if_version);
  del.set_tell_value_found(r.tell_value_found);
  del.set_not_after_ms(r.not_after_ms);
  FillAttempt(r, del);
}

void FillPage(const ScanRequest& r, auto& scan) {
  scan.set_keyspace(r.keyspace);
  scan.set_prefix(r.prefix);
  scan.set_cursor(r.cursor);
  scan.set_limit(r.page_rows);
  scan.set_keys_only(r.keys_only);
  scan.set_allow_unsettled(!r.settled);
  if (r.r) ToWire(*r.r, *scan.mutable_r());
}

void Fill(const ScanRequest& r, v1::SessionRequest& wire) {
  if (!r.range) {
    v1::ScanRequest& scan = *wire.mutable_scan();
    scan.set_after_key(r.after_key);
    scan.set_first_token(r.first_token);
    scan.set_last_token(r.last_token);
    return FillPage(r, scan);
  }
  v1::RangeRequest& range = *wire.mutable_range();
  FillPage(r, range);
  range.set_from(r.range->from);
  range.set_to(r.range->to);
  range.set_reverse(r.range->reverse);
}

template <typename Wires>
std::vector<Value> ValuesOf(Wires& wires) {
  std::vector<Value> values;
  values.reserve(static_cast<size_t>(wires.size()));
  for (v1::Value& wire : wires) {
    values.push_back({.bytes = std::move(*wire.mutable_value()),
                      .dot = std::move(*wire.mutable_dot()),
                      .expires_at_ms = wire.expires_at_ms(),
                      .version = wire.version()});
  }
  return values;
}

std::optional<uint64_t> ExpiryTold(const auto& reply) {
  return reply.has_expires_at_ms() ? std::optional(reply.expires_at_ms()) : std::nullopt;
}

Reply ReplyOf(v1::SessionReply& wire) {
  switch (wire.result_case()) {
    case v1::SessionReply::kPut: {
      v1::PutReply& put = *wire.mutable_put();
      return PutResult{.context = std::move(*put.mutable_context()),
                       .acks = put.acks(),
                       .fallbacks = put.fallbacks(),
                       .version = put.version(),
                       .expires_at_ms = ExpiryTold(put)};
    }
    case v1::SessionReply::kAdd:
      return PutResult{.context = wire.add().context(),
                       .acks = wire.add().acks(),
                       .version = wire.add().version(),
                       .sum = wire.add().value(),
                       .expires_at_ms = ExpiryTold(wire.add())};
    case v1::SessionReply::kGet:
      return FromWire(*wire.mutable_get());
    case v1::SessionReply::kDelete: {
      v1::DeleteReply& del = *wire.mutable_delete_();
      return DeleteResult{.context = std::move(*del.mutable_context()),
                          .acks = del.acks(),
                          .fallbacks = del.fallbacks(),
                          .version = del.version(),
                          .was_absent = del.was_absent()};
    }
    case v1::SessionReply::kScan: {
      v1::ScanReply& scan = *wire.mutable_scan();
      ScanPage page;
      page.rows.reserve(static_cast<size_t>(scan.rows_size()));
      for (v1::ScanRow& row : *scan.mutable_rows()) {
        page.rows.push_back({.key = std::move(*row.mutable_key()),
                             .values = ValuesOf(*row.mutable_values()),
                             .context = std::move(*row.mutable_context())});
      }
      page.next_cursor = std::move(*scan.mutable_next_cursor());
      return page;
    }
    case v1::SessionReply::kChanges:  // the SDK asks that outside its sessions
    case v1::SessionReply::RESULT_NOT_SET:
      break;
  }
  return std::monostate{};
}

}  // namespace

size_t WireBytes(const Request& request) {
  return kRequestOverheadBytes + std::visit([](const auto& r) { return PayloadBytes(r); }, request);
}

absl::Status CheckLength(const Request& request) {
  const size_t bytes = WireBytes(request);
  if (bytes <= kRequestBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the request has " + std::to_string(bytes) + " bytes with its key, value and context; the limit is " +
      std::to_string(kRequestBytesMax) +
      ", and a value is limited by the nodes' limits.value_bytes: 1 MiB by default, 8 MiB at most");
}

bool RefusedAsTooLong(const Request& request, std::string_view error) {
  // "Received message larger than max (4194400 vs. 4194304)"; gRPC has no other way to say it.
  constexpr std::string_view kTooLong = "message larger than max (";
  constexpr std::string_view kLimit = " vs. ";
  const size_t sentence = error.find(kTooLong);
  const size_t limit = sentence == error.npos ? error.npos : error.find(kLimit, sentence);
  if (limit == error.npos) return false;
  const std::string_view digits = error.substr(limit + kLimit.size());
  size_t taken = 0;
  if (std::from_chars(digits.begin(), digits.end(), taken).ec != std::errc()) return false;
  return WireBytes(request) - kRequestOverheadBytes > taken;
}

std::optional<Replicas> ReplicasOf(const v1::Replicas& wire) {
  if (wire.how_case() == v1::Replicas::kCount) return Replicas::Count(wire.count());
  switch (wire.name()) {
    case v1::Replicas::ONE:
      return Replicas::One();
    case v1::Replicas::QUORUM:
      return Replicas::Quorum();
    case v1::Replicas::ALL:
      return Replicas::All();
    default:
      return std::nullopt;
  }
}

void ToWire(const Replicas& replicas, v1::Replicas& wire) {
  switch (replicas.kind()) {
    case Replicas::Kind::kCount:
      return wire.set_count(replicas.count());
    case Replicas::Kind::kOne:
      return wire.set_name(v1::Replicas::ONE);
    case Replicas::Kind::kQuorum:
      return wire.set_name(v1::Replicas::QUORUM);
    case Replicas::Kind::kAll:
      return wire.set_name(v1::Replicas::ALL);
  }
}

void ToWire(const Request& request, v1::SessionRequest& wire) {
  std::visit([&](const auto& r) { Fill(r, wire); }, request);
}

GetResult FromWire(v1::GetReply& wire) {
  return {.values = ValuesOf(*wire.mutable_values()),
          .context = std::move(*wire.mutable_context()),
          .now_ms = wire.now_ms()};
}

AttemptResult FromWire(v1::SessionReply& wire) {
  if (wire.code() == 0) return {.reply = ReplyOf(wire), .slow_request = wire.slow_request()};
  const int code =
      wire.code() <= kCodeMax ? static_cast<int>(wire.code()) : static_cast<int>(absl::StatusCode::kUnknown);
  absl::Status status = WithWireReason({static_cast<absl::StatusCode>(code), wire.message()}, wire.reason());
  if (wire.has_acknowledgements()) {
    status = WithAcknowledgements(std::move(status),
                                  {wire.acknowledgements().got(), wire.acknowledgements().needed()});
  }
  AttemptResult failed = {.status = std::move(status), .slow_request = wire.slow_request()};
  if (wire.has_refusal()) failed.refusal = {wire.refusal().version(), wire.refusal().stamp_ms()};
  if (wire.refusal().has_found()) failed.reply = FromWire(*wire.mutable_refusal()->mutable_found());
  return failed;
}

void ToWire(const ChangesRequest& request, v1::ChangesRequest& wire) {
  wire.set_keyspace(request.keyspace);
  wire.set_prefix(request.prefix);
  wire.set_whole_key(request.whole_key);
  wire.set_node(request.node);
  wire.set_relay(true);
  wire.set_first_cluster_id(request.first_cluster_id);
  wire.set_sources_only(request.node == 0);
  wire.set_sources_version(request.sources_version);
  wire.set_position(request.position);
  wire.set_wait_ms(static_cast<uint32_t>(request.wait.count()));
}

ChangesReply FromWire(v1::ChangesReply& wire) {
  ChangesReply reply = {.position = std::move(*wire.mutable_position()),
                        .gap = wire.gap(),
                        .overrun = wire.overrun(),
                        .at_end = wire.at_end(),
                        .newest_counter = wire.newest_counter(),
                        .cut_of_all = wire.cut_of_all()};
  for (std::string& key : *wire.mutable_keys()) reply.keys.push_back(std::move(key));
  if (const v1::ChangesReply::Sources& sources = wire.sources(); wire.has_sources()) {
    reply.sources = {.version = sources.version(),
                     .placement = sources.placement(),
                     .keyspace_id = sources.keyspace_id(),
                     .replicas = sources.replicas(),
                     .nodes = {sources.nodes().begin(), sources.nodes().end()},
                     .given_up = {sources.given_up().begin(), sources.given_up().end()},
                     .first_cluster_id = sources.first_cluster_id()};
  }
  return reply;
}

uint64_t LayoutEpochOf(const v1::SessionReply& wire) {
  switch (wire.result_case()) {
    case v1::SessionReply::kPut:
      return wire.put().layout_epoch();
    case v1::SessionReply::kAdd:
      return wire.add().layout_epoch();
    case v1::SessionReply::kGet:
      return wire.get().layout_epoch();
    case v1::SessionReply::kDelete:
      return wire.delete_().layout_epoch();
    case v1::SessionReply::kScan:
      return wire.scan().layout_epoch();
    case v1::SessionReply::kChanges:  // the SDK asks that outside its sessions
    case v1::SessionReply::RESULT_NOT_SET:
      break;
  }
  return 0;
}

}  // namespace sdk_v1
}  // namespace gyre
