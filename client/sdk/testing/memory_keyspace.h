// The rows of one keyspace of InMemory, and what each request does to them. Internal to the SDK.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gyre/connection.h"
#include "gyre/testing/in_memory.h"
#include "ring/partition.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {

// Writes are numbered, and a write's number is its version. Not thread-safe.
class MemoryKeyspace {
 public:
  explicit MemoryKeyspace(InMemory::Keyspace settings);

  KeyspaceRules Rules() const;
  bool linearizable() const { return settings_.conflict == InMemory::Conflict::kLinearizable; }

  AttemptResult Answer(const PutRequest& put, uint64_t now_ms);
  AttemptResult Answer(const GetRequest& get, uint64_t now_ms);
  AttemptResult Answer(const DeleteRequest& del, uint64_t now_ms);
  AttemptResult Answer(const ScanRequest& scan, uint64_t now_ms);

 private:
  // What a context has seen: all writes up to one, and its writer's own.
  struct Seen {
    uint64_t up_to = 0;
    uint64_t own = 0;
    uint64_t expires_ms = 0;  // of the values that it has seen; 0: never, or there were none
    bool Covers(const Value& value) const { return value.version <= up_to || value.version == own; }
  };
  using Siblings = std::vector<Value>;

  std::string PlaceOf(const std::string& key) const;
  Siblings Live(const std::string& key, uint64_t now_ms) const;
  void Keep(const std::string& key, Siblings siblings);
  GetResult Shown(const std::string& key, Siblings siblings) const;
  std::string ContextOf(const std::string& key, Seen seen) const;
  absl::StatusOr<Seen> SeenBy(const std::string& key, const std::string& context) const;
  AttemptResult Refused(absl::Status why, const std::string& key, const Siblings& siblings,
                        bool tell_value) const;
  template <typename Write>
  std::optional<AttemptResult> Judge(const Write& write, std::optional<uint64_t> if_version,
                                     const Siblings& siblings, uint64_t now_ms, Seen& replaced) const;
  uint64_t ExpiryOf(const PutRequest& put, const Siblings& siblings, const Seen& seen, uint64_t now_ms) const;

  const InMemory::Keyspace settings_;
  const PartitionRule partition_;
  std::map<std::string, Siblings> rows_;  // by token and key, the order of a scan
  uint64_t writes_ = 0;
};

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
