// Validates the arguments of a call, and fills in the defaults of its keyspace. Pure functions.
#pragma once

#include <absl/status/statusor.h>
#include <optional>
#include <string>

#include "server/core/message/message.h"

namespace gyre {

// The keyspace of a call, which belongs to `view`, or nullptr. The empty name stands for "default".
const KeyspaceSpec* KeyspaceOfCall(const View& view, const std::string& name);
// The same, with INVALID_ARGUMENT instead of nullptr.
absl::StatusOr<const KeyspaceSpec*> FindKeyspace(const View& view, const std::string& name);

// The checks return OK or INVALID_ARGUMENT. A key must have 1 to kKeyBytesMax bytes.
using rules::CheckKey;
// Checks the key, value, expiry and write id. `now_ms` is in milliseconds since 1970.
absl::Status CheckWrite(const PutCall& call, const NodeLimits& limits, uint64_t now_ms);
absl::Status CheckWrite(const DeleteCall& call);
// A linearizable keyspace accepts no R or W other than a majority.
absl::Status CheckMajority(const KeyspaceSpec& keyspace, const std::optional<ReplicaCount>& asked);

// When the value of a put expires. At most one field is set; if neither is, the value never expires.
struct Expiry {
  uint64_t at_ms = 0;  // since 1970
  uint64_t ttl_ms = 0;
};
Expiry ExpiryOf(const PutCall& call, const KeyspaceSpec& keyspace);

}  // namespace gyre
