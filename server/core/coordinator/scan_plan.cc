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
  if (!partition.empty()) return PlanPartition(call, keyspace, *view, partition);
  if (call.range) return NamesNoPartition(keyspace);
  const ReplicaRange& range = RangeHolding(ranges.Of(view, keyspace.n), Token{at.token});
  const bool last = range.whole() || range.end < Token{at.token} || range.end == kLastToken;
  const std::string end = RowKeyCeiling(keyspace.id, last ? kLastToken.value : range.end.value);
  return ScanPlan{
      .replicas = ReplicaSet::OfMembers(*view, range.members, keyspace.n),
      .page = {.after = call.cursor.empty() ? RowKeyFloor(keyspace.id, 0) : call.cursor, .end = end},
      .next_range = last ? "" : end};
}

}  // namespace gyre
