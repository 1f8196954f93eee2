// Validates the arguments of a call.
#include "server/core/coordinator/call_checks.h"

#include "storage/format/failure_reason.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// NOLINTNEXTLINE(bugprone-throwing-static-initialization): it is too short to allocate.
const std::string kDefaultKeyspace = "default";
static_assert(rules::kKeyBytesMax == kKeyBytesMax && rules::kPageRowsMax == ScanCall::kRowsMax);

absl::Status CheckRetry(bool retry, const WriteId& write_id) {
  if (!retry || !write_id.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "write_id is empty; a retry must carry the write_id of the first attempt");
}

}  // namespace

const KeyspaceSpec* KeyspaceOfCall(const View& view, const std::string& name) {
  return view.Keyspace(name.empty() ? kDefaultKeyspace : name);
}

absl::StatusOr<const KeyspaceSpec*> FindKeyspace(const View& view, const std::string& name) {
  const KeyspaceSpec* keyspace = KeyspaceOfCall(view, name);
  if (keyspace == nullptr) {
    const absl::Status unknown =
        absl::InvalidArgumentError("keyspace \"" + (name.empty() ? kDefaultKeyspace : name) +
                                   "\" does not exist; create it with: gyre keyspace create");
    return WithFailureReason(unknown, FailureReason::kNoSuchKeyspace);
  }
  return keyspace;
}

absl::Status CheckWrite(const PutCall& call, const NodeLimits& limits, uint64_t now_ms) {
  const rules::Put put = {call.key, call.value.size(), call.ttl_ms, call.expires_ms, call.else_expires_ms};
  if (absl::Status status = rules::CheckPut(put, limits.value_bytes, now_ms); !status.ok()) return status;
  return CheckRetry(call.retry, call.write_id);
}

absl::Status CheckWrite(const DeleteCall& call) {
  if (absl::Status status = CheckKey(call.key); !status.ok()) return status;
  return CheckRetry(call.retry, call.write_id);
}

absl::Status CheckMajority(const KeyspaceSpec& keyspace, const std::optional<ReplicaCount>& asked) {
  return keyspace.linearizable() ? rules::CheckMajority(asked, keyspace.name) : absl::OkStatus();
}

Expiry ExpiryOf(const PutCall& call, const KeyspaceSpec& keyspace) {
  if (call.expires_ms) return {.at_ms = *call.expires_ms};
  const uint64_t ttl_ms = call.ttl_ms ? static_cast<uint64_t>(*call.ttl_ms) : keyspace.ttl_ms;
  return {.at_ms = ttl_ms == 0 ? call.else_expires_ms : 0, .ttl_ms = ttl_ms};
}

}  // namespace gyre
