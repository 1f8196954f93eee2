// A put or delete after validation: what the client asks for, in the terms of the keyspace.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "server/core/message/turn.h"

namespace gyre {

// write_op.h says how each kind is treated.
enum class WriteKind : uint8_t {
  kPlain,  // A put or delete without a context, or any in a last-write-wins keyspace.
  kPutWithContext,
  kDeleteWithContext,
  kRestore,  // A put of a value from a backup (replica/restored.h).
};

struct WriteRequest {
  // `asked` is a PutCall or a DeleteCall, and `in` belongs to `layout`.
  template <typename WriteCall>
  WriteRequest(std::shared_ptr<const View> layout, const KeyspaceSpec& in, WriteCall&& asked)
      : view(std::move(layout)),
        keyspace(&in),
        w(asked.w),
        strict(asked.strict),
        call(std::forward<WriteCall>(asked)) {}

  // Checks everything that does not depend on the stored row, and fills in the fields below `call`. Returns
  // OK or INVALID_ARGUMENT.
  absl::Status Validate(const Turn& turn, const NodeLimits& limits);

  // Returns nullptr for a delete.
  PutCall* put() { return std::get_if<PutCall>(&call); }
  const PutCall* put() const { return std::get_if<PutCall>(&call); }
  bool is_delete() const { return put() == nullptr; }
  bool is_plain() const { return kind == WriteKind::kPlain; }
  bool is_restore() const { return kind == WriteKind::kRestore; }
  bool is_strict() const { return strict || keyspace->strict; }
  // A delete with a context removes only what that covers, so its retry needs no care.
  bool is_retry() const {
    return is_delete() ? is_plain() && std::get<DeleteCall>(call).retry : put()->retry;
  }
  // For a put that was sent before, although it does not say so.
  void MarkAsRetry() {
    put()->retry = true;
    if (is_plain()) put()->begun_ms = 1;  // It stays plain if it is validated again.
  }
  const WriteId& write_id() const {
    return std::visit([](const auto& each) -> const WriteId& { return each.write_id; }, call);
  }
  uint64_t timestamp_limit_ms() const {
    return std::visit([](const auto& each) { return each.timestamp_limit_ms; }, call);
  }
  uint64_t timestamp_floor_ms() const {
    return std::visit([](const auto& each) { return each.timestamp_floor_ms; }, call);
  }
  const std::string& key() const {
    return std::visit([](const auto& each) -> const std::string& { return each.key; }, call);
  }
  // Whether a dot's counter is within the call's timestamp_limit_ms.
  bool AllowsTimestamp(Timestamp counter) const {
    const uint64_t limit_ms = timestamp_limit_ms();
    return limit_ms == 0 || counter.millis() <= limit_ms;
  }
  const CausalContext* context_or_null() const { return context ? &*context : nullptr; }

  std::shared_ptr<const View> view;  // Keeps `keyspace` alive.
  const KeyspaceSpec* keyspace;
  std::optional<ReplicaCount> w;  // If unset, the keyspace's W applies.
  bool strict;
  std::variant<PutCall, DeleteCall> call;

  WriteKind kind = WriteKind::kPlain;
  Token token;
  std::string row_key;
  // The versions that this write supersedes. A plain write supersedes every lower dot instead.
  std::optional<CausalContext> context;
  uint64_t expires_ms = 0;  // When a put's value expires, since 1970; 0 means never.
};

}  // namespace gyre
