// What took long, as values: the core says what and how long, the log tells people
// (server/observe/slow_log.h).
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "ring/token.h"
#include "server/core/base/request_id.h"
#include "server/core/base/time.h"

namespace gyre {

// In the order of the alternatives of Call, of which a scan may be a range, and a put an add.
enum class Operation : uint8_t { kPut, kGet, kDelete, kScan, kRange, kAdd };
inline constexpr int kOperations = 6;
inline constexpr const char* kOperationNames[kOperations] = {"put", "get", "delete", "scan", "range", "add"};

// A call, from its arrival at this node to the answer. Two nodes tell of one that was forwarded.
struct SlowCall {
  Operation operation = Operation::kGet;
  std::optional<RequestId> request;    // nullopt: it was refused before it had one
  std::optional<RequestId> forwarded;  // what it is for the node that forwarded it to this one
  NodeId forwarded_to;                 // set: this node forwarded it
  std::string keyspace;                // name; empty: the default one
  std::string key;                     // of a scan: the prefix
  Duration took = {};
  absl::StatusCode code = absl::StatusCode::kOk;
  // The log shows this instead of `key`. Unset for an unknown keyspace, and for a scan of no partition.
  std::optional<Token> token = {};
};

// A replica's part in one: from the arrival of what the coordinator asked to the answer.
struct SlowRow {
  enum class Work : uint8_t { kFetch, kStore, kPage };
  RequestId request;
  Work work = Work::kFetch;
  std::string row_key;  // of a page: after which it begins
  Duration took = {};
  absl::StatusCode code = absl::StatusCode::kOk;
};

using SlowWork = std::variant<SlowCall, SlowRow>;

}  // namespace gyre
