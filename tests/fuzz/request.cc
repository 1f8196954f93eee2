// Requests of clients: a call has all that its request says, and a forwarded one says it again.
#include "server/rpc/base/convert_kv.h"
#include "tests/fuzz/fuzz.h"

namespace gyre {
namespace {

std::string Meaning(v1::SessionRequest request) {
  request.DiscardUnknownFields();
  request.clear_id();
  request.clear_level();
  request.clear_timeout_ms();
  if (request.scan().last_token() == UINT64_MAX) request.mutable_scan()->clear_last_token();
  if (request.put().if_absent()) {
    request.mutable_put()->clear_if_absent();
    request.mutable_put()->set_if_version(0);
  }
  // An add with one bound has the widest other one. With both at their widest it has none.
  if (v1::AddRequest* add = request.has_add() ? request.mutable_add() : nullptr) {
    if (add->lowest() == SumBounds{}.lowest) add->clear_lowest();
    if (add->highest() == SumBounds{}.highest) add->clear_highest();
  }
  const std::string no_id(16, '\0');
  if (request.put().write_id() == no_id) request.mutable_put()->clear_write_id();
  if (request.delete_().write_id() == no_id) request.mutable_delete_()->clear_write_id();
  if (request.add().write_id() == no_id) request.mutable_add()->clear_write_id();
  return request.SerializeAsString();
}

void SetCount(const std::optional<ReplicaCount>& count, auto mutable_field) {
  if (count) FromReplicaCount(*count, *mutable_field());
}

// The server never sends these: a client's own conversion is not part of it.
void FromGet(const GetCall& call, v1::GetRequest& request) {
  request.set_keyspace(call.keyspace);
  request.set_key(call.key);
  request.set_strict(call.strict);
  for (const std::string& context : call.contexts) request.add_contexts(context);
  SetCount(call.r, [&] { return request.mutable_r(); });
}
void FromScan(const ScanCall& call, auto& request) {
  request.set_keyspace(call.keyspace);
  request.set_prefix(call.prefix);
  request.set_cursor(call.cursor);
  request.set_limit(call.limit);
  request.set_keys_only(call.keys_only);
  request.set_allow_unsettled(call.allow_unsettled);
  SetCount(call.r, [&] { return request.mutable_r(); });
}

void FromCall(const ScanCall& call, v1::SessionRequest& request) {
  if (!call.range) {
    v1::ScanRequest& scan = *request.mutable_scan();
    scan.set_after_key(call.after_key);
    scan.set_first_token(call.first_token);
    if (call.last_token != UINT64_MAX) scan.set_last_token(call.last_token);
    return FromScan(call, scan);
  }
  v1::RangeRequest& range = *request.mutable_range();
  FromScan(call, range);
  range.set_from(call.range->from);
  range.set_to(call.range->to);
  range.set_reverse(call.range->reverse);
}

}  // namespace
}  // namespace gyre

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace gyre;
  v1::SessionRequest request;
  if (!request.ParseFromArray(data, static_cast<int>(size))) return 0;
  absl::StatusOr<Call> call = ToCall(v1::SessionRequest(request));
  if (!call.ok()) {
    assert(!call.status().message().empty());
    return 0;
  }
  v1::SessionRequest again;
  if (auto* put = std::get_if<PutCall>(&*call)) {
    put->delta ? FromCall(std::move(*put), *again.mutable_add())
               : FromCall(std::move(*put), *again.mutable_put());
  }
  if (auto* get = std::get_if<GetCall>(&*call)) FromGet(*get, *again.mutable_get());
  if (auto* gone = std::get_if<DeleteCall>(&*call)) FromCall(std::move(*gone), *again.mutable_delete_());
  if (auto* scan = std::get_if<ScanCall>(&*call)) FromCall(*scan, again);
  assert(Meaning(again) == Meaning(request));
  return 0;
}
