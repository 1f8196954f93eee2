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

absl::StatusOr<ScanPlan> PlanPartition(const ScanCall& call, const KeyspaceSpec& keyspace, const View& view,
                                       std::string_view region, std::string_view partition) {
  const ScanCall::Range range = call.range.value_or(ScanCall::Range{});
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
  return ScanPlan{.replicas = ReplicaSet::ToRead(view, keyspace, token, region), .page = std::move(page)};
}

// The row key behind which a page of the ring begins.
std::string StartOfPage(const ScanCall& call, const KeyspaceSpec& keyspace) {
  if (call.after_key.empty()) return std::max(call.cursor, RowKeyFloor(keyspace.id, call.first_token));
  const uint64_t token = keyspace.partition.TokenOf(call.after_key).value;
  return std::max(call.cursor, MakeRowKey(keyspace.id, token, call.after_key));
}

}  // namespace

absl::StatusOr<ScanPlan> PlanScan(const ScanCall& call, const KeyspaceSpec& keyspace,
                                  const std::shared_ptr<const View>& view, std::string_view region,
                                  ReplicaRangesCache& ranges) {
  RowKeyParts at = {.keyspace = keyspace.id};
  if (!call.cursor.empty() &&
      (!ParseRowKey(call.cursor, at) || at.keyspace != keyspace.id || call.cursor.size() > kRowKeyBytesMax)) {
    return absl::InvalidArgumentError("cursor is not one that a scan of this keyspace returned");
  }
  const ScanCall::Range bounds = call.range.value_or(ScanCall::Range{});
  const rules::Scan scan = {call.range.has_value(), call.prefix,      bounds.from,     bounds.to,
                            call.after_key,         call.first_token, call.last_token, call.limit};
  if (absl::Status status = rules::CheckScan(scan, keyspace.name, keyspace.partition); !status.ok())
    return status;
  const std::string_view partition = keyspace.partition.PartitionOf(call.beginning());
  if (!partition.empty()) return PlanPartition(call, keyspace, *view, region, partition);
  std::string after = StartOfPage(call, keyspace);
  ParseRowKey(after, at);
  const ReplicaRange& range = RangeHolding(ranges.Of(view, keyspace), Token{at.token});
  const bool last = range.whole() || range.end < Token{at.token} || range.end.value >= call.last_token;
  const std::string end = RowKeyCeiling(keyspace.id, last ? call.last_token : range.end.value);
  return ScanPlan{.replicas = keyspace.local_quorums ? ReplicaSet::ToRead(*view, keyspace, range.end, region)
                                                     : ReplicaSet::OfMembers(*view, range.members),
                  .page = {.after = std::move(after),
                           .end = end,
                           .without_values = call.keys_only,
                           .key_prefix = call.prefix},
                  .next_range = last ? "" : end};
}

}  // namespace gyre
