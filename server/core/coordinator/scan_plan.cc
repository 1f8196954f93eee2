// From bounds and a cursor to a span of row keys.
#include "server/core/coordinator/scan_plan.h"

#include <algorithm>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

// The range that holds `token`; the first one may wrap, so that it also holds what lies behind the last end.
const ReplicaRange& RangeHolding(const std::vector<ReplicaRange>& ranges, Token token) {
  const auto range = std::lower_bound(ranges.begin(), ranges.end(), token,
                                      [](const ReplicaRange& r, Token t) { return r.end < t; });
  return range == ranges.end() ? ranges.front() : *range;
}

// The first row key behind all that begin with `prefix`, in which the keyspace has a byte below 0xff.
std::string BehindAllWith(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  ++prefix.back();
  return prefix;
}

absl::Status NamesNoPartition(const KeyspaceSpec& keyspace) {
  const PartitionRule& rule = keyspace.partition;
  if (!rule) {
    return absl::InvalidArgumentError("keyspace \"" + keyspace.name +
                                      "\" has no partitions, so its keys are in no order; scan it, or make "
                                      "one that has: gyre keyspace create NAME --partition-until /");
  }
  return absl::InvalidArgumentError(
      "prefix, or else from, must name a partition of keyspace \"" + keyspace.name + "\": " +
      (rule.until.empty() ? "its length must be at least " + std::to_string(rule.bytes)
                          : "it needs the separator, which gyre keyspace list shows"));
}

absl::StatusOr<ScanPlan> PlanPartition(const ScanCall& call, const KeyspaceSpec& keyspace, const View& view,
                                       std::string_view partition) {
  const ScanCall::Range range = call.range.value_or(ScanCall::Range{});
  if (std::max({call.prefix.size(), range.from.size(), range.to.size()}) > kKeyBytesMax) {
    return absl::InvalidArgumentError("prefix, from and to may have 4096 bytes at most, as keys do");
  }
  // It would mean all the rest of the partition, or nothing: no answer to a slip in what is to be deleted.
  if (call.prefix.empty() && !range.to.empty() && !range.to.starts_with(partition)) {
    return absl::InvalidArgumentError(
        "to is not in the partition of from, and a range is of one partition; without to, it goes to the end "
        "of that");
  }
  const Token token = TokenOf(partition);
  const auto row_key = [&](std::string_view key) { return MakeRowKey(keyspace.id, token.value, key); };
  // By its name too: another partition may have the same token.
  const std::string prefix = row_key(call.prefix.empty() ? partition : call.prefix);
  peer::FetchPage page = {.after = std::max(prefix, row_key(range.from)),
                          .end = BehindAllWith(prefix),
                          .of_partition = true,
                          .reverse = range.reverse,
                          .without_values = call.keys_only};
  if (!range.to.empty()) page.end = std::min(page.end, row_key(range.to));
  if (!call.cursor.empty()) {
    if (call.cursor < page.after || call.cursor >= page.end) {
      return absl::InvalidArgumentError("cursor is not one that a call with these bounds returned");
    }
    if (range.reverse) {
      page.end = call.cursor;
    } else {
      page.after = call.cursor + '\0';
    }
  }
  return ScanPlan{.replicas = ReplicaSet::Of(view, keyspace, token), .page = std::move(page)};
}

// The row key behind which a page of the ring begins.
absl::StatusOr<std::string> StartOfPage(const ScanCall& call, const KeyspaceSpec& keyspace) {
  if (call.first_token > call.last_token)
    return absl::InvalidArgumentError("first_token is above last_token, so no key could be between them");
  if (call.after_key.empty()) return std::max(call.cursor, RowKeyFloor(keyspace.id, call.first_token));
  if (call.after_key.size() > kKeyBytesMax)
    return absl::InvalidArgumentError("after_key may have 4096 bytes at most, as keys do");
  const uint64_t token = keyspace.partition.TokenOf(call.after_key).value;
  if (token < call.first_token || token > call.last_token)
    return absl::InvalidArgumentError(
        "after_key does not lie between first_token and last_token; give a key that this scan returned");
  return std::max(call.cursor, MakeRowKey(keyspace.id, token, call.after_key));
}

}  // namespace

absl::StatusOr<ScanPlan> PlanScan(const ScanCall& call, const KeyspaceSpec& keyspace,
                                  const std::shared_ptr<const View>& view, ReplicaRangesCache& ranges) {
  RowKeyParts at = {.keyspace = keyspace.id};
  if (!call.cursor.empty() &&
      (!ParseRowKey(call.cursor, at) || at.keyspace != keyspace.id || call.cursor.size() > kRowKeyBytesMax)) {
    return absl::InvalidArgumentError("cursor is not one that a scan of this keyspace returned");
  }
  if (call.limit > ScanCall::kRowsMax) {
    return absl::InvalidArgumentError("limit is " + std::to_string(call.limit) +
                                      "; it must be 1 to 1000, or 0 for the server's choice");
  }
  const std::string_view partition = keyspace.partition.PartitionOf(call.beginning());
  if (!partition.empty() &&
      (!call.after_key.empty() || call.first_token != 0 || call.last_token != kLastToken.value)) {
    return absl::InvalidArgumentError(
        "prefix names a partition, which has one token; leave out after_key and the tokens, or ask for a "
        "range");
  }
  if (!partition.empty()) return PlanPartition(call, keyspace, *view, partition);
  if (call.range) return NamesNoPartition(keyspace);
  absl::StatusOr<std::string> after = StartOfPage(call, keyspace);
  if (!after.ok()) return after.status();
  ParseRowKey(*after, at);
  const ReplicaRange& range = RangeHolding(ranges.Of(view, keyspace.n), Token{at.token});
  const bool last = range.whole() || range.end < Token{at.token} || range.end.value >= call.last_token;
  const std::string end = RowKeyCeiling(keyspace.id, last ? call.last_token : range.end.value);
  return ScanPlan{.replicas = ReplicaSet::OfMembers(*view, range.members, keyspace.n),
                  .page = {.after = *std::move(after), .end = end},
                  .next_range = last ? "" : end};
}

}  // namespace gyre
