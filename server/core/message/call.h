// What clients ask of a node and what they are told: calls and results as values.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/core/base/request_id.h"
#include "server/core/layout/layout.h"
#include "storage/causal/record.h"

namespace gyre {

// Both are inclusive.
struct SumBounds {
  int64_t lowest = INT64_MIN;
  int64_t highest = INT64_MAX;
  bool operator==(const SumBounds&) const = default;
};

// Fields as in proto/kv.proto. An absent count means what the keyspace says.
struct PutCall {
  std::string keyspace;
  std::string key;
  std::string value;
  std::optional<ReplicaCount> w;
  bool strict = false;
  std::optional<std::string> context;  // encoded
  std::optional<int64_t> ttl_ms;
  std::optional<uint64_t> expires_ms = {};  // instead of ttl_ms; milliseconds since 1970, 0: never
  WriteId write_id;
  bool retry = false;
  bool beyond_partition_limit = false;
  // For linearizable keyspaces.
  std::optional<uint64_t> if_version = {};  // 0: if absent
  std::optional<int64_t> delta = {};        // set: it is the call Add
  uint64_t stamp_ms = 0;
  uint64_t version_above = 0;
  // For all keyspaces.
  bool keep_expiry = false;
  bool tell_value_found = false;
  bool counts_as_delete = false;  // for a full disk, in linearizable keyspaces
  uint64_t else_expires_ms = 0;
  SumBounds bounds = {};      // of an add
  uint64_t not_after_ms = 0;  // for linearizable keyspaces
  uint64_t begun_ms = 0;      // of a retry; kv.proto says what it allows
  uint64_t timestamp_limit_ms = 0;
  uint64_t timestamp_floor_ms = 0;
};
struct DeleteCall {
  std::string keyspace;
  std::string key;
  std::optional<ReplicaCount> w;
  bool strict = false;
  std::optional<std::string> context;
  std::optional<uint64_t> if_version = {};  // for linearizable keyspaces
  WriteId write_id = {};
  bool retry = false;
  uint64_t stamp_ms = 0;
  // For linearizable keyspaces.
  bool tell_value_found = false;
  uint64_t not_after_ms = 0;
  // For other keyspaces.
  uint64_t timestamp_limit_ms = 0;
  uint64_t timestamp_floor_ms = 0;
};
struct GetCall {
  static constexpr size_t kContextsMax = 64;
  std::string keyspace;
  std::string key;
  std::optional<ReplicaCount> r;
  bool strict = false;
  std::vector<std::string> contexts;  // encoded; the answer must have seen all that they have
};
struct ScanCall {
  static constexpr uint32_t kRowsMax = 1000;
  std::string keyspace;
  std::string prefix;
  std::string cursor;
  uint32_t limit = 0;
  bool keys_only = false;
  std::optional<ReplicaCount> r;
  struct Range {
    std::string from;
    std::string to;
    bool reverse = false;
  };
  std::optional<Range> range = {};  // set: it is the call Range
  bool allow_unsettled = false;
  // Of a scan of the ring.
  std::string after_key = {};
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;

  // What names its partition, if anything does.
  const std::string& beginning() const { return prefix.empty() && range ? range->from : prefix; }
};
struct PutPageCall {
  static constexpr size_t kRowsMax = 1000;
  static constexpr size_t kBytesMax = 1 << 20;
  struct Put {
    std::string key;
    std::string value;
    uint64_t expires_ms = 0;
    WriteId write_id;
  };
  std::string keyspace;
  std::vector<Put> puts;

  size_t bytes() const {
    size_t sum = 0;
    for (const Put& put : puts) sum += put.key.size() + put.value.size();
    return sum;
  }
};
// One node answers it alone, so no coordinator sees it.
struct ChangesCall {
  static constexpr uint32_t kWaitMsMax = 10'000;
  static constexpr size_t kWaitingMax = 1024;  // at one node
  static constexpr size_t kRelayedMax =
      2 * kWaitingMax;  // So as many watchers reach three replicas through one.
  std::string keyspace;
  std::string prefix;
  std::string position;
  uint32_t wait_ms = 0;
  bool whole_key = false;
  NodeId node = {};
  uint64_t sources_version = 0;
  bool sources_only = false;
  bool relay = false;
  uint64_t first_cluster_id = 0;
};
using Call = std::variant<PutCall, GetCall, DeleteCall, ScanCall, PutPageCall, ChangesCall>;

struct WriteResult {
  std::string context;  // encoded
  int acks = 0;
  int fallbacks = 0;
  bool is_delete = false;
  bool was_absent = false;                  // of a delete
  uint64_t version = 0;                     // in a linearizable keyspace
  std::optional<int64_t> sum = {};          // of an add
  std::optional<uint64_t> expires_ms = {};  // of a put or an add, unless that is no longer known
};
struct ReadValue {
  std::string value;
  Dot dot;
  uint64_t expires_ms = 0;
};
struct GetResult {
  std::vector<ReadValue> values;
  std::string context;  // encoded
  uint64_t now_ms = 0;  // in a linearizable keyspace
};
struct ScanRow {
  std::string key;
  std::vector<ReadValue> values;
  std::string context;
};
struct ScanResult {
  std::vector<ScanRow> rows;
  std::string next_cursor;  // empty: complete
};
struct ChangesResult {
  struct Sources {
    uint64_t version = 0;
    uint64_t placement = 0;
    uint32_t keyspace_id = 0;
    uint32_t replicas = 0;
    std::vector<uint64_t> nodes = {};
    std::vector<uint64_t> given_up = {};
    uint64_t first_cluster_id = 0;
    std::string region = {};
  };
  std::vector<std::string> keys;
  std::string position;
  bool gap = false;
  bool overrun = false;
  bool at_end = false;
  Timestamp newest_counter;
  Timestamp cut_of_all;
  std::shared_ptr<const Sources>
      sources;  // mostly null; apart, so that the results of other calls stay small
};

// Details of a refused write; see Refusal in proto/kv.proto.
struct KeyRefusal {
  uint64_t version = 0;
  uint64_t stamp_ms = 0;
};

// `status` uses the codes that proto/kv.proto names; only with OK is there a result. The one exception is a
// refusal that tells the value found, which is a GetResult.
struct CallResult {
  absl::Status status;
  std::variant<std::monostate, WriteResult, GetResult, ScanResult, ChangesResult> result;
  uint64_t layout_epoch = 0;
  std::optional<KeyRefusal> refusal = {};
  RequestId slow = {};     // its name in the slow log; op 0: it is not there
  bool forwarded = false;  // This node has passed a linearizable call on to another.
};

}  // namespace gyre
