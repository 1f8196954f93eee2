// Validates a put or delete.
#include "server/core/coordinator/write_request.h"

#include "server/core/coordinator/call_checks.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

absl::Status ConditionsUnsupported(const KeyspaceSpec& keyspace) {
  return absl::InvalidArgumentError("keyspace \"" + keyspace.name +
                                    "\" does not support conditional writes or add; create one that does: "
                                    "gyre keyspace create NAME --conflict linearizable");
}

absl::Status SetContext(WriteRequest& request, const std::optional<std::string>& encoded) {
  if (!encoded) return absl::OkStatus();
  absl::StatusOr<CausalContext> context = DecodeContext(*encoded, request.keyspace->id, request.key());
  if (!context.ok()) return context.status();
  request.context = *std::move(context);
  return absl::OkStatus();
}

absl::Status ValidateRestore(WriteRequest& request) {
  request.strict = true;  // A restored value has so low a timestamp that a fallback may refuse it.
  if (!request.put()->write_id.empty() && !request.put()->keep_expiry) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a put with the context \"restore\" needs a write_id, and takes no keep_expiry");
}

absl::Status ValidatePut(WriteRequest& request, const NodeLimits& limits, uint64_t now_ms) {
  PutCall& put = *request.put();
  if (absl::Status status = CheckWrite(put, limits, now_ms); !status.ok()) return status;
  if (put.if_version || put.delta || put.version_above != 0 || put.not_after_ms != 0)
    return ConditionsUnsupported(*request.keyspace);
  const Expiry expiry = ExpiryOf(put, *request.keyspace);
  request.expires_ms = expiry.ttl_ms == 0 ? expiry.at_ms : now_ms + expiry.ttl_ms;
  if (put.context == kRestoreContext) return ValidateRestore(request);
  if (absl::Status status = SetContext(request, put.context); !status.ok()) return status;

  // If the context names this very put, the client is sending it again. It must not supersede itself.
  std::optional<CausalContext>& context = request.context;
  if (context && context->own && !put.write_id.empty() && context->own->write_id == put.write_id) {
    context->own.reset();
    put.retry = true;
  }
  // An earlier process may have sent this put long ago, so it must not replace what was written since.
  if (put.retry && !context && put.begun_ms == 0) context.emplace();
  return absl::OkStatus();
}

absl::Status ValidateDelete(WriteRequest& request) {
  const auto& del = std::get<DeleteCall>(request.call);
  if (absl::Status status = CheckWrite(del); !status.ok()) return status;
  if (del.if_version || del.not_after_ms != 0) return ConditionsUnsupported(*request.keyspace);
  return SetContext(request, del.context);
}

WriteKind KindOfWrite(const WriteRequest& request) {
  using enum WriteKind;
  if (!request.is_delete() && request.put()->context == kRestoreContext) return kRestore;
  if (!request.context || request.keyspace->conflict == ConflictRule::kLastWriteWins) return kPlain;
  return request.is_delete() ? kDeleteWithContext : kPutWithContext;
}

}  // namespace

absl::Status WriteRequest::Validate(const Turn& turn, const NodeLimits& limits) {
  absl::Status status = is_delete() ? ValidateDelete(*this) : ValidatePut(*this, limits, turn.time_ms);
  if (!status.ok()) return status;
  kind = KindOfWrite(*this);
  token = keyspace->partition.TokenOf(key());
  row_key = MakeRowKey(keyspace->id, token.value, key());
  return status;
}

}  // namespace gyre
