// The checks of keyspaces and calls, and their sentences.
#include "ring/rules.h"

#include <algorithm>

namespace gyre::rules {
namespace {

constexpr int64_t kTtlMsMin = 1000;

absl::Status Invalid(const std::string& message) { return absl::InvalidArgumentError(message); }

bool IsNameCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
         c == '.';
}

absl::Status CheckName(std::string_view name) {
  if (name.empty())
    return Invalid("name: a keyspace needs a name of 1 to 64 letters, digits, '_', '-' or '.'");
  if (name.size() > kKeyspaceNameBytesMax) {
    return Invalid("name: " + std::to_string(name.size()) + " bytes are too long; at most " +
                   std::to_string(kKeyspaceNameBytesMax) + " are allowed");
  }
  if (!std::ranges::all_of(name, IsNameCharacter)) {
    return Invalid("name: only letters, digits, '_', '-' and '.' are allowed");
  }
  return absl::OkStatus();
}

absl::Status CheckExpiresAt(uint64_t expires_ms, uint64_t now_ms) {
  const auto wrong = [&](const char* why) {
    return Invalid("expires_at is " + std::to_string(expires_ms) + " ms since 1970" + why);
  };
  // Read as seconds, these are the years 2001 to 5138. As milliseconds they end in 1973.
  if (expires_ms >= 1'000'000'000 && expires_ms < 100'000'000'000)
    return wrong(", which is long ago and looks like seconds; multiply it by 1000");
  if (expires_ms > now_ms + kTtlMsMax) return wrong("; it must be at most 100 years ahead");
  return absl::OkStatus();
}

absl::Status NamesNoPartition(const std::string& keyspace, const PartitionRule& rule) {
  if (!rule) {
    return Invalid("keyspace \"" + keyspace +
                   "\" has no partitions, so its keys are not sorted; scan it, or create a keyspace with "
                   "partitions: gyre keyspace create NAME --partition-until /");
  }
  return Invalid("prefix, or else from, must name a partition of keyspace \"" + keyspace + "\": " +
                 (rule.until.empty() ? "its length must be at least " + std::to_string(rule.bytes)
                                     : "it needs the separator, which gyre keyspace list shows"));
}

absl::Status CheckWithinPartition(const Scan& scan, std::string_view partition) {
  if (!scan.after_key.empty() || scan.first_token != 0 || scan.last_token != UINT64_MAX) {
    return Invalid(
        "prefix names a partition, which has one token; leave out after_key and the tokens, or ask for a "
        "range");
  }
  if (std::max({scan.prefix.size(), scan.from.size(), scan.to.size()}) > kKeyBytesMax) {
    return Invalid("prefix, from and to may have 4096 bytes at most, as keys do");
  }
  // It would mean all the rest of the partition, or nothing: no answer to a slip in what is to be deleted.
  if (scan.prefix.empty() && !scan.to.empty() && !scan.to.starts_with(partition)) {
    return Invalid(
        "to is not in the partition of from, and a range cannot span partitions; omit the upper bound to "
        "read the rest of the partition");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckKeyspace(std::string_view name, const PartitionRule& partition, uint64_t ttl_ms) {
  if (absl::Status status = CheckName(name); !status.ok()) return status;
  if (partition.until.size() > PartitionRule::kUntilBytesMax || partition.bytes > PartitionRule::kBytesMax ||
      (!partition.until.empty() && partition.bytes != 0)) {
    return Invalid("partition: give either a separator of 1 to 16 bytes, or a length of 1 to 256 bytes");
  }
  if (ttl_ms <= kTtlMsMax) return absl::OkStatus();
  return Invalid("ttl: " + std::to_string(ttl_ms) + " ms are too long; at most " + std::to_string(kTtlMsMax) +
                 " (a hundred years) are allowed");
}

absl::Status CheckKey(std::string_view key) {
  if (key.empty()) return Invalid("key is empty; it must have 1 to 4096 bytes");
  if (key.size() > kKeyBytesMax) {
    return Invalid("key has " + std::to_string(key.size()) + " bytes; it must have 1 to " +
                   std::to_string(kKeyBytesMax));
  }
  return absl::OkStatus();
}

absl::Status CheckPut(const Put& put, size_t value_bytes_max, uint64_t now_ms) {
  if (absl::Status status = CheckKey(put.key); !status.ok()) return status;
  if (put.value_bytes > value_bytes_max) {
    return Invalid("value has " + std::to_string(put.value_bytes) + " bytes; the limit is " +
                   std::to_string(value_bytes_max) + " (limits.value_bytes)");
  }
  if (put.ttl_ms && (*put.ttl_ms < kTtlMsMin || *put.ttl_ms > kTtlMsMax)) {
    return Invalid("ttl is " + std::to_string(*put.ttl_ms) + " ms; it must be from 1 second to 100 years");
  }
  if (put.expires_ms) {
    if (put.ttl_ms) return Invalid("ttl and expires_at exclude each other");
    if (absl::Status status = CheckExpiresAt(*put.expires_ms, now_ms); !status.ok()) return status;
  }
  return CheckExpiresAt(put.else_expires_ms, now_ms);
}

absl::Status CheckSumBounds(int64_t lowest, int64_t highest) {
  if (lowest <= highest) return absl::OkStatus();
  return Invalid("lowest is " + std::to_string(lowest) + " and highest " + std::to_string(highest) +
                 ", so no sum could be within them");
}

absl::Status CheckCount(const char* field, const ReplicaCount& count, const std::string& keyspace, int n) {
  if (const int64_t answers = AnswersNeeded(count, n); answers >= 1 && answers <= n) return absl::OkStatus();
  return Invalid(std::string(field) + " is " + std::to_string(count.count) + " but must be 1 to " +
                 std::to_string(n) + ", the replicas of keyspace \"" + keyspace +
                 "\", or one, quorum or all");
}

absl::Status CheckMajority(const std::optional<ReplicaCount>& count, const std::string& keyspace) {
  if (!count || count->how == ReplicaCount::How::kQuorum) return absl::OkStatus();
  return Invalid("keyspace \"" + keyspace +
                 "\" is linearizable and always asks a majority; leave out r and w");
}

absl::Status CheckScan(const Scan& scan, const std::string& keyspace, const PartitionRule& rule) {
  if (scan.limit > kPageRowsMax)
    return Invalid("limit is " + std::to_string(scan.limit) +
                   "; it must be 1 to 1000, or 0 for the server's choice");
  const std::string_view partition = rule.PartitionOf(scan.prefix.empty() ? scan.from : scan.prefix);
  if (!partition.empty()) return CheckWithinPartition(scan, partition);
  if (scan.is_range) return NamesNoPartition(keyspace, rule);
  if (scan.first_token > scan.last_token)
    return Invalid("first_token is above last_token, so no key could be between them");
  if (scan.after_key.empty()) return absl::OkStatus();
  if (scan.after_key.size() > kKeyBytesMax)
    return Invalid("after_key may have 4096 bytes at most, as keys do");
  const uint64_t token = rule.TokenOf(scan.after_key).value;
  if (token >= scan.first_token && token <= scan.last_token) return absl::OkStatus();
  return Invalid(
      "after_key does not lie between first_token and last_token; give a key that this scan returned");
}

absl::Status TooManySiblings(size_t siblings) {
  return absl::ResourceExhaustedError(
      "the key has " + std::to_string(siblings) +
      " siblings, the limit (limits.siblings); read it and write with its context");
}

absl::Status RecordTooLarge(size_t bytes) {
  return absl::ResourceExhaustedError(
      "all siblings of the key together would have " + std::to_string(bytes) +
      " bytes, over the limit (limits.record_bytes); read it and write with its context");
}

}  // namespace gyre::rules
