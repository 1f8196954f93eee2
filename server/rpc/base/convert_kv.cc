// Between the public protocol and the core's calls and results.
#include "server/rpc/base/convert_kv.h"

#include <algorithm>
#include <string>
#include <utility>

#include "ring/features.h"
#include "storage/format/failure_reason.h"
#include "storage/format/register_codec.h"

namespace gyre {
namespace {

uint64_t LoadBigEndian(const std::string& bytes, size_t at) {
  uint64_t value = 0;
  for (size_t i = 0; i < 8; ++i) value = value << 8 | static_cast<uint8_t>(bytes[at + i]);
  return value;
}

void AppendBigEndian(uint64_t value, std::string& bytes) {
  for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(value >> shift));
}

template <typename Reply>
void FromWrite(WriteResult&& result, uint64_t layout_epoch, Reply& reply) {
  reply.set_context(std::move(result.context));
  reply.set_acks(static_cast<uint32_t>(result.acks));
  reply.set_fallbacks(static_cast<uint32_t>(result.fallbacks));
  reply.set_version(result.version);
  reply.set_layout_epoch(layout_epoch);
}

template <typename Reply>
WriteResult ToWrite(Reply& reply, bool is_delete) {
  return {.context = std::move(*reply.mutable_context()),
          .acks = static_cast<int>(reply.acks()),
          .fallbacks = static_cast<int>(reply.fallbacks()),
          .is_delete = is_delete,
          .version = reply.version()};
}

std::optional<uint64_t> ToExpiry(const auto& reply) {
  return reply.has_expires_at_ms() ? std::optional(reply.expires_at_ms()) : std::nullopt;
}

void FromValues(std::vector<ReadValue>&& values, google::protobuf::RepeatedPtrField<v1::Value>& out) {
  out.Reserve(static_cast<int>(values.size()));
  for (ReadValue& value : values) {
    v1::Value& to = *out.Add();
    to.set_value(std::move(value.value));
    to.set_dot(ToString(value.dot));
    to.set_expires_at_ms(value.expires_ms);
    if (value.dot.actor == kRegisterActor) to.set_version(value.dot.counter.bits());
  }
}

// Fills in what scans and ranges have in common.
absl::StatusOr<Call> ToScan(auto& request, ScanCall call) {
  auto r = ToReplicaCount("r", request.has_r(), request.r());
  if (!r.ok()) return r.status();
  call.keyspace = std::move(*request.mutable_keyspace());
  call.prefix = std::move(*request.mutable_prefix());
  call.cursor = std::move(*request.mutable_cursor());
  call.limit = request.limit();
  call.keys_only = request.keys_only();
  call.r = *r;
  call.allow_unsettled = request.allow_unsettled();
  return call;
}

// The fields by which a write is recognised and ordered.
absl::Status ToAttempt(const auto& request, auto& call) {
  const absl::StatusOr<WriteId> write_id = ToWriteId(request.write_id());
  call.write_id = write_id.value_or(WriteId{});
  call.retry = request.retry();
  call.stamp_ms = request.stamp_ms();
  call.timestamp_limit_ms = request.timestamp_limit_ms();
  call.timestamp_floor_ms = request.timestamp_floor_ms();
  return write_id.status();
}

void FromAttempt(const auto& call, auto& request) {
  request.set_write_id(FromWriteId(call.write_id));
  request.set_retry(call.retry);
  request.set_stamp_ms(call.stamp_ms);
  request.set_timestamp_limit_ms(call.timestamp_limit_ms);
  request.set_timestamp_floor_ms(call.timestamp_floor_ms);
}

// Only those of linearizable keys are forwarded.
GetResult ToGet(v1::GetReply& reply) {
  GetResult get = {.context = std::move(*reply.mutable_context()), .now_ms = reply.now_ms()};
  for (v1::Value& value : *reply.mutable_values()) {
    get.values.push_back({std::move(*value.mutable_value()),
                          {kRegisterActor, Timestamp(value.version())},
                          value.expires_at_ms()});
  }
  return get;
}

ChangesResult ToChanges(v1::ChangesReply& reply) {
  ChangesResult result = {.position = std::move(*reply.mutable_position()),
                          .gap = reply.gap(),
                          .overrun = reply.overrun(),
                          .at_end = reply.at_end(),
                          .newest_counter = Timestamp(reply.newest_counter()),
                          .cut_of_all = Timestamp(reply.cut_of_all())};
  for (std::string& key : *reply.mutable_keys()) result.keys.push_back(std::move(key));
  if (!reply.has_sources()) return result;
  const v1::ChangesReply::Sources& sources = reply.sources();
  result.sources = std::make_shared<const ChangesResult::Sources>(
      ChangesResult::Sources{.version = sources.version(),
                             .placement = sources.placement(),
                             .keyspace_id = sources.keyspace_id(),
                             .replicas = sources.replicas(),
                             .nodes = {sources.nodes().begin(), sources.nodes().end()},
                             .given_up = {sources.given_up().begin(), sources.given_up().end()},
                             .first_cluster_id = sources.first_cluster_id(),
                             .region = sources.region()});
  return result;
}

void SetCount(const std::optional<ReplicaCount>& count, auto mutable_field) {
  if (count) FromReplicaCount(*count, *mutable_field());
}

}  // namespace

absl::StatusOr<WriteId> ToWriteId(const std::string& bytes) {
  if (bytes.empty()) return WriteId{};
  if (bytes.size() != 16) {
    return absl::InvalidArgumentError("write_id has " + std::to_string(bytes.size()) +
                                      " bytes; it must have 16 or none");
  }
  return WriteId{LoadBigEndian(bytes, 0), LoadBigEndian(bytes, 8)};
}

std::string FromWriteId(const WriteId& id) {
  std::string bytes;
  if (id.empty()) return bytes;
  AppendBigEndian(id.high, bytes);
  AppendBigEndian(id.low, bytes);
  return bytes;
}

absl::StatusOr<std::optional<ReplicaCount>> ToReplicaCount(const char* field, bool set,
                                                           const v1::Replicas& replicas) {
  using How = ReplicaCount::How;
  if (!set) return std::nullopt;
  if (replicas.how_case() == v1::Replicas::kCount) return ReplicaCount{How::kCount, replicas.count()};
  if (replicas.how_case() == v1::Replicas::kName) {
    switch (replicas.name()) {
      case v1::Replicas::ONE:
        return ReplicaCount{How::kOne};
      case v1::Replicas::QUORUM:
        return ReplicaCount{How::kQuorum};
      case v1::Replicas::ALL:
        return ReplicaCount{How::kAll};
      default:
        break;
    }
  }
  return absl::InvalidArgumentError(std::string(field) +
                                    " names no number of replicas; give one, quorum, all or a count");
}

void FromReplicaCount(const ReplicaCount& count, v1::Replicas& replicas) {
  switch (count.how) {
    case ReplicaCount::How::kOne:
      return replicas.set_name(v1::Replicas::ONE);
    case ReplicaCount::How::kQuorum:
      return replicas.set_name(v1::Replicas::QUORUM);
    case ReplicaCount::How::kAll:
      return replicas.set_name(v1::Replicas::ALL);
    case ReplicaCount::How::kCount:
      return replicas.set_count(count.count);
  }
}

absl::StatusOr<Call> ToCall(v1::PutRequest&& request) {
  auto w = ToReplicaCount("w", request.has_w(), request.w());
  if (!w.ok()) return w.status();
  if (request.if_absent() && request.has_if_version())
    return absl::InvalidArgumentError("if_absent and if_version exclude each other");
  PutCall call = {.keyspace = std::move(*request.mutable_keyspace()),
                  .key = std::move(*request.mutable_key()),
                  .value = std::move(*request.mutable_value()),
                  .w = *w,
                  .strict = request.strict(),
                  .beyond_partition_limit = request.beyond_partition_limit(),
                  .version_above = request.version_above(),
                  .keep_expiry = request.keep_expiry(),
                  .tell_value_found = request.tell_value_found(),
                  .counts_as_delete = request.counts_as_delete(),
                  .else_expires_ms = request.else_expires_at_ms(),
                  .not_after_ms = request.not_after_ms(),
                  .begun_ms = request.begun_ms()};
  if (absl::Status status = ToAttempt(request, call); !status.ok()) return status;
  if (request.if_absent() || request.has_if_version()) call.if_version = request.if_version();
  if (request.has_context()) call.context = std::move(*request.mutable_context());
  if (request.has_ttl_ms()) call.ttl_ms = request.ttl_ms();
  if (request.has_expires_at_ms()) call.expires_ms = request.expires_at_ms();
  return call;
}

absl::StatusOr<Call> ToCall(v1::PutPageRequest&& request) {
  const auto rows = static_cast<size_t>(request.rows_size());
  if (rows > PutPageCall::kRowsMax) return absl::InvalidArgumentError("rows must be at most 1,000");
  PutPageCall call = {.keyspace = std::move(*request.mutable_keyspace())};
  call.puts.reserve(rows);
  for (v1::PutPageRequest::Row& row : *request.mutable_rows()) {
    const absl::StatusOr<WriteId> write_id = ToWriteId(row.write_id());
    if (!write_id.ok()) return write_id.status();
    call.puts.push_back(
        {std::move(*row.mutable_key()), std::move(*row.mutable_value()), row.expires_at_ms(), *write_id});
  }
  return call;
}

absl::StatusOr<Call> ToCall(v1::GetRequest&& request) {
  auto r = ToReplicaCount("r", request.has_r(), request.r());
  if (!r.ok()) return r.status();
  GetCall call = {.keyspace = std::move(*request.mutable_keyspace()),
                  .key = std::move(*request.mutable_key()),
                  .r = *r,
                  .strict = request.strict()};
  call.contexts.assign(request.contexts().begin(), request.contexts().end());
  return call;
}

absl::StatusOr<Call> ToCall(v1::DeleteRequest&& request) {
  auto w = ToReplicaCount("w", request.has_w(), request.w());
  if (!w.ok()) return w.status();
  DeleteCall call = {.keyspace = std::move(*request.mutable_keyspace()),
                     .key = std::move(*request.mutable_key()),
                     .w = *w,
                     .strict = request.strict(),
                     .tell_value_found = request.tell_value_found(),
                     .not_after_ms = request.not_after_ms()};
  if (absl::Status status = ToAttempt(request, call); !status.ok()) return status;
  if (request.has_if_version()) call.if_version = request.if_version();
  if (request.has_context()) call.context = std::move(*request.mutable_context());
  return call;
}

absl::StatusOr<Call> ToCall(v1::AddRequest&& request) {
  PutCall call = {.keyspace = std::move(*request.mutable_keyspace()),
                  .key = std::move(*request.mutable_key()),
                  .delta = request.delta(),
                  .tell_value_found = request.has_lowest() || request.has_highest()};
  if (request.has_lowest()) call.bounds.lowest = request.lowest();
  if (request.has_highest()) call.bounds.highest = request.highest();
  if (absl::Status status = ToAttempt(request, call); !status.ok()) return status;
  if (request.has_ttl_ms()) call.ttl_ms = request.ttl_ms();
  return call;
}

absl::StatusOr<Call> ToCall(v1::ScanRequest&& request) {
  return ToScan(request, {.after_key = std::move(*request.mutable_after_key()),
                          .first_token = request.first_token(),
                          .last_token = request.has_last_token() ? request.last_token() : UINT64_MAX});
}

absl::StatusOr<Call> ToCall(v1::RangeRequest&& request) {
  return ToScan(request, {.range = ScanCall::Range{std::move(*request.mutable_from()),
                                                   std::move(*request.mutable_to()), request.reverse()}});
}

// The sizes are checked here, because the admission does not charge a question for them.
absl::StatusOr<Call> ToCall(v1::ChangesRequest&& request) {
  if (std::max(request.prefix().size(), request.position().size()) > rules::kKeyBytesMax)
    return absl::InvalidArgumentError(
        "the key or prefix of a watch, and its position, may have at most 4096 bytes");
  return ChangesCall{.keyspace = std::move(*request.mutable_keyspace()),
                     .prefix = std::move(*request.mutable_prefix()),
                     .position = std::move(*request.mutable_position()),
                     .wait_ms = request.wait_ms(),
                     .whole_key = request.whole_key(),
                     .node = NodeId{request.node()},
                     .sources_version = request.sources_version(),
                     .sources_only = request.sources_only(),
                     .relay = request.relay(),
                     .first_cluster_id = request.first_cluster_id()};
}

absl::StatusOr<Call> ToCall(v1::SessionRequest&& request) {
  if (request.level() > kOwnLevel) {
    return absl::InvalidArgumentError(
        "call needs version " + FirstVersionAt(request.level()) +
        ", and this server is older than the client; nothing was changed. Upgrade it");
  }
  switch (request.call_case()) {
    case v1::SessionRequest::kPut:
      return ToCall(std::move(*request.mutable_put()));
    case v1::SessionRequest::kGet:
      return ToCall(std::move(*request.mutable_get()));
    case v1::SessionRequest::kDelete:
      return ToCall(std::move(*request.mutable_delete_()));
    case v1::SessionRequest::kScan:
      return ToCall(std::move(*request.mutable_scan()));
    case v1::SessionRequest::kRange:
      return ToCall(std::move(*request.mutable_range()));
    case v1::SessionRequest::kAdd:
      return ToCall(std::move(*request.mutable_add()));
    case v1::SessionRequest::kChanges:
      return ToCall(std::move(*request.mutable_changes()));
    case v1::SessionRequest::CALL_NOT_SET:
      break;
  }
  return absl::InvalidArgumentError("call is unknown to this server, which may be older than the client");
}

void FromCall(PutCall&& call, v1::PutRequest& request) {
  request.set_keyspace(std::move(call.keyspace));
  request.set_key(std::move(call.key));
  request.set_value(std::move(call.value));
  SetCount(call.w, [&] { return request.mutable_w(); });
  request.set_strict(call.strict);
  if (call.context) request.set_context(*std::move(call.context));
  if (call.ttl_ms) request.set_ttl_ms(*call.ttl_ms);
  if (call.expires_ms) request.set_expires_at_ms(*call.expires_ms);
  FromAttempt(call, request);
  if (call.if_version) request.set_if_version(*call.if_version);
  request.set_version_above(call.version_above);
  request.set_keep_expiry(call.keep_expiry);
  request.set_tell_value_found(call.tell_value_found);
  request.set_else_expires_at_ms(call.else_expires_ms);
  request.set_not_after_ms(call.not_after_ms);
  request.set_begun_ms(call.begun_ms);
  request.set_counts_as_delete(call.counts_as_delete);
  request.set_beyond_partition_limit(call.beyond_partition_limit);
}

void FromCall(DeleteCall&& call, v1::DeleteRequest& request) {
  request.set_keyspace(std::move(call.keyspace));
  request.set_key(std::move(call.key));
  SetCount(call.w, [&] { return request.mutable_w(); });
  request.set_strict(call.strict);
  if (call.context) request.set_context(*std::move(call.context));
  FromAttempt(call, request);
  if (call.if_version) request.set_if_version(*call.if_version);
  request.set_tell_value_found(call.tell_value_found);
  request.set_not_after_ms(call.not_after_ms);
}

void FromCall(PutCall&& call, v1::AddRequest& request) {
  request.set_keyspace(std::move(call.keyspace));
  request.set_key(std::move(call.key));
  request.set_delta(call.delta.value_or(0));
  if (call.bounds != SumBounds{}) {
    request.set_lowest(call.bounds.lowest);
    request.set_highest(call.bounds.highest);
  }
  if (call.ttl_ms) request.set_ttl_ms(*call.ttl_ms);
  FromAttempt(call, request);
}

void FromCall(ChangesCall&& call, v1::ChangesRequest& request) {
  request.set_keyspace(std::move(call.keyspace));
  request.set_prefix(std::move(call.prefix));
  request.set_position(std::move(call.position));
  request.set_wait_ms(call.wait_ms);
  request.set_whole_key(call.whole_key);
  request.set_node(call.node.value);
  request.set_sources_version(call.sources_version);
  request.set_sources_only(call.sources_only);
  request.set_first_cluster_id(call.first_cluster_id);
}

void FromCall(GetCall&& call, v1::GetRequest& request) {
  request.set_keyspace(std::move(call.keyspace));
  request.set_key(std::move(call.key));
}

void FromResult(WriteResult&& result, uint64_t layout_epoch, v1::AddReply& reply) {
  reply.set_value(result.sum.value_or(0));
  if (result.expires_ms) reply.set_expires_at_ms(*result.expires_ms);
  reply.set_acks(static_cast<uint32_t>(result.acks));
  reply.set_version(result.version);
  reply.set_context(std::move(result.context));
  reply.set_layout_epoch(layout_epoch);
}

void FromResult(WriteResult&& result, uint64_t layout_epoch, v1::PutReply& reply) {
  if (result.expires_ms) reply.set_expires_at_ms(*result.expires_ms);
  FromWrite(std::move(result), layout_epoch, reply);
}

void FromResult(WriteResult&& result, uint64_t layout_epoch, v1::DeleteReply& reply) {
  reply.set_was_absent(result.was_absent);
  FromWrite(std::move(result), layout_epoch, reply);
}

void FromResult(GetResult&& result, uint64_t layout_epoch, v1::GetReply& reply) {
  FromValues(std::move(result.values), *reply.mutable_values());
  reply.set_now_ms(result.now_ms);
  reply.set_context(std::move(result.context));
  reply.set_layout_epoch(layout_epoch);
}

void FromResult(ScanResult&& result, uint64_t layout_epoch, v1::ScanReply& reply) {
  reply.mutable_rows()->Reserve(static_cast<int>(result.rows.size()));
  for (ScanRow& row : result.rows) {
    v1::ScanRow& to = *reply.add_rows();
    to.set_key(std::move(row.key));
    FromValues(std::move(row.values), *to.mutable_values());
    to.set_context(std::move(row.context));
  }
  reply.set_next_cursor(std::move(result.next_cursor));
  reply.set_layout_epoch(layout_epoch);
}

void FromResult(ChangesResult&& result, uint64_t layout_epoch, v1::ChangesReply& reply) {
  for (std::string& key : result.keys) reply.add_keys(std::move(key));
  reply.set_position(std::move(result.position));
  reply.set_gap(result.gap);
  reply.set_overrun(result.overrun);
  reply.set_at_end(result.at_end);
  reply.set_newest_counter(result.newest_counter.bits());
  reply.set_cut_of_all(result.cut_of_all.bits());
  reply.set_layout_epoch(layout_epoch);
  if (result.sources == nullptr) return;
  v1::ChangesReply::Sources& sources = *reply.mutable_sources();
  sources.set_version(result.sources->version);
  sources.set_placement(result.sources->placement);
  sources.set_keyspace_id(result.sources->keyspace_id);
  sources.set_first_cluster_id(result.sources->first_cluster_id);
  sources.set_region(result.sources->region);
  sources.set_replicas(result.sources->replicas);
  for (const uint64_t node : result.sources->nodes) sources.add_nodes(node);
  for (const uint64_t node : result.sources->given_up) sources.add_given_up(node);
}

void FromRefusal(CallResult&& refused, v1::Refusal& wire) {
  wire.set_version(refused.refusal->version);
  wire.set_stamp_ms(refused.refusal->stamp_ms);
  if (auto* const found = std::get_if<GetResult>(&refused.result))
    FromResult(std::move(*found), refused.layout_epoch, *wire.mutable_found());
}

void FromAcks(const Acks& acks, v1::Acknowledgements& wire) {
  wire.set_got(static_cast<uint32_t>(acks.got));
  wire.set_needed(static_cast<uint32_t>(acks.needed));
}

void FromResult(CallResult&& result, v1::SessionReply& reply) {
  const uint64_t epoch = result.layout_epoch;
  if (result.slow.op != 0) reply.set_slow_request(ToString(result.slow));
  reply.set_forwarded(result.forwarded);
  if (!result.status.ok()) {
    reply.set_code(static_cast<uint32_t>(result.status.code()));
    reply.set_message(std::string(result.status.message()));
    reply.set_reason(static_cast<v1::Reason>(FailureReasonOf(result.status)));
    if (const std::optional<Acks> acks = AcksOf(result.status))
      FromAcks(*acks, *reply.mutable_acknowledgements());
    if (result.refusal) FromRefusal(std::move(result), *reply.mutable_refusal());
  } else if (auto* write = std::get_if<WriteResult>(&result.result)) {
    if (write->sum) return FromResult(std::move(*write), epoch, *reply.mutable_add());
    if (write->is_delete) return FromResult(std::move(*write), epoch, *reply.mutable_delete_());
    FromResult(std::move(*write), epoch, *reply.mutable_put());
  } else if (auto* get = std::get_if<GetResult>(&result.result)) {
    FromResult(std::move(*get), epoch, *reply.mutable_get());
  } else if (auto* changes = std::get_if<ChangesResult>(&result.result)) {
    FromResult(std::move(*changes), epoch, *reply.mutable_changes());
  } else {
    FromResult(std::get<ScanResult>(std::move(result.result)), epoch, *reply.mutable_scan());
  }
}

CallResult ToResult(v1::SessionReply&& reply) {
  if (reply.code() != 0) {
    CallResult failed = {.status =
                             absl::Status(static_cast<absl::StatusCode>(reply.code()), reply.message())};
    failed.status = WithFailureReason(std::move(failed.status), static_cast<FailureReason>(reply.reason()));
    if (reply.has_refusal()) failed.refusal = {reply.refusal().version(), reply.refusal().stamp_ms()};
    if (reply.refusal().has_found()) failed.result = ToGet(*reply.mutable_refusal()->mutable_found());
    if (!reply.has_acknowledgements()) return failed;
    const v1::Acknowledgements& acks = reply.acknowledgements();
    failed.status =
        WithAcks(std::move(failed.status), {static_cast<int>(acks.got()), static_cast<int>(acks.needed())});
    return failed;
  }
  if (reply.has_changes()) return {.result = ToChanges(*reply.mutable_changes())};
  if (reply.has_get()) return {.result = ToGet(*reply.mutable_get())};
  if (const v1::AddReply& add = reply.add(); reply.has_add()) {
    return {.result = WriteResult{.context = add.context(),
                                  .acks = static_cast<int>(add.acks()),
                                  .version = add.version(),
                                  .sum = add.value(),
                                  .expires_ms = ToExpiry(add)}};
  }
  if (reply.has_delete_()) {
    WriteResult deleted = ToWrite(*reply.mutable_delete_(), true);
    deleted.was_absent = reply.delete_().was_absent();
    return {.result = std::move(deleted)};
  }
  WriteResult put = ToWrite(*reply.mutable_put(), false);
  put.expires_ms = ToExpiry(reply.put());
  return {.result = std::move(put)};
}

}  // namespace gyre
