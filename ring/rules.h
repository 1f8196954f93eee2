// What every cluster refuses. Nodes and the SDK's InMemory both ask these, so that a program's tests fail
// where the program would. Each check returns OK, or INVALID_ARGUMENT naming the field.
#pragma once

#include <absl/status/status.h>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ring/partition.h"
#include "ring/replica_count.h"

namespace gyre::rules {

inline constexpr size_t kKeyBytesMax = 4096;
inline constexpr size_t kKeyspaceNameBytesMax = 64;
inline constexpr size_t kKeyspacesMax = 256;
inline constexpr int kReplicasMax = 8;
inline constexpr uint32_t kPageRowsMax = 1000;
inline constexpr int64_t kTtlMsMax = int64_t{100} * 365 * 24 * 3600 * 1000;  // a hundred years
// An operator may change these three.
inline constexpr size_t kDefaultValueBytes = 1 << 20;
inline constexpr size_t kDefaultSiblings = 32;
inline constexpr size_t kDefaultRecordBytes = 4 << 20;

absl::Status CheckKeyspace(std::string_view name, const PartitionRule& partition, uint64_t ttl_ms);
absl::Status CheckKey(std::string_view key);

// Times are milliseconds; those of expiry count from 1970.
struct Put {
  std::string_view key;
  size_t value_bytes = 0;
  std::optional<int64_t> ttl_ms;
  std::optional<uint64_t> expires_ms;
  uint64_t else_expires_ms = 0;
};
absl::Status CheckPut(const Put& put, size_t value_bytes_max, uint64_t now_ms);
absl::Status CheckSumBounds(int64_t lowest, int64_t highest);

// `field` is "r" or "w", and `n` the keyspace's number of replicas.
absl::Status CheckCount(const char* field, const ReplicaCount& count, const std::string& keyspace, int n);
// Of a call in a linearizable keyspace.
absl::Status CheckMajority(const std::optional<ReplicaCount>& count, const std::string& keyspace);

// The bounds of a scan or a range, as kv.proto describes them.
struct Scan {
  bool is_range = false;
  std::string_view prefix;
  std::string_view from;
  std::string_view to;
  std::string_view after_key;
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;
  uint32_t limit = 0;
};
absl::Status CheckScan(const Scan& scan, const std::string& keyspace, const PartitionRule& rule);

// These two return RESOURCE_EXHAUSTED, for a put that would make its key too large.
absl::Status TooManySiblings(size_t siblings);
absl::Status RecordTooLarge(size_t bytes);

}  // namespace gyre::rules
