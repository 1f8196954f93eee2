// The rules of puts, gets, deletes, adds, scans and ranges, for one replica.
#include "client/sdk/testing/memory_keyspace.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <charconv>
#include <utility>

#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {
namespace {

constexpr size_t kBytesBesideValue = 32;  // in a record of real nodes, at least
constexpr size_t kTokenDigits = 16;

AttemptResult Invalid(const std::string& why) { return {.status = absl::InvalidArgumentError(why)}; }

absl::Status CheckPut(const PutRequest& put, uint64_t now_ms) {
  if (put.if_absent && put.if_version)
    return absl::InvalidArgumentError("if_absent and if_version exclude each other");
  if (put.write_id.size() != 16) return absl::InvalidArgumentError("write_id must have 16 bytes");
  const std::optional<int64_t> ttl_ms = put.ttl ? std::optional(put.ttl->count()) : std::nullopt;
  absl::Status status =
      rules::CheckPut({put.key, put.value.size(), ttl_ms, put.expires_at_ms, put.else_expires_at_ms},
                      rules::kDefaultValueBytes, now_ms);
  status.Update(rules::CheckSumBounds(put.lowest.value_or(INT64_MIN), put.highest.value_or(INT64_MAX)));
  return status;
}

absl::Status CheckRoomBeside(const std::vector<Value>& siblings, const std::string& value) {
  if (siblings.size() >= rules::kDefaultSiblings)
    return WithReason(rules::TooManySiblings(siblings.size()), Reason::kTooManySiblings);
  size_t bytes = value.size() + kBytesBesideValue;
  for (const Value& sibling : siblings) bytes += sibling.bytes.size();
  if (bytes <= rules::kDefaultRecordBytes) return absl::OkStatus();
  return WithReason(rules::RecordTooLarge(bytes), Reason::kTooManySiblings);
}

absl::StatusOr<int64_t> SumOf(const PutRequest& add, const std::vector<Value>& siblings) {
  int64_t number = 0;
  if (!siblings.empty()) {
    const std::string& text = siblings.front().bytes;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size())
      return absl::FailedPreconditionError("the value of the key is not a 64-bit decimal number");
  }
  int64_t sum = 0;
  if (__builtin_add_overflow(number, add.delta.value_or(0), &sum))
    return absl::OutOfRangeError("the sum does not fit into a signed 64-bit number");
  if (sum < add.lowest.value_or(sum) || sum > add.highest.value_or(sum))
    return absl::AbortedError(absl::StrCat("the sum would be out of its bounds: the counter is ", number));
  return sum;
}

// A keyspace has no N here, so any count passes that some cluster could serve.
absl::Status CheckReplicas(const char* field, const std::optional<Replicas>& asked,
                           const InMemory::Keyspace& keyspace) {
  if (!asked || *asked == Replicas::Quorum()) return absl::OkStatus();
  const bool named = *asked == Replicas::One() || *asked == Replicas::All();
  const ReplicaCount count = {ReplicaCount::How::kCount, named ? 1 : asked->count()};
  return keyspace.conflict == InMemory::Conflict::kLinearizable
             ? rules::CheckMajority(count, keyspace.name)
             : rules::CheckCount(field, count, keyspace.name, rules::kReplicasMax);
}

// 0: never, or there are none.
uint64_t LatestExpiryOf(const std::vector<Value>& siblings) {
  if (siblings.empty()) return 0;
  const auto [earliest, latest] = std::ranges::minmax_element(siblings, {}, &Value::expires_at_ms);
  return earliest->expires_at_ms == 0 ? 0 : latest->expires_at_ms;
}

uint64_t VersionOf(const std::vector<Value>& siblings) {
  return siblings.empty() ? 0 : siblings.front().version;
}

}  // namespace

MemoryKeyspace::MemoryKeyspace(InMemory::Keyspace settings)
    : settings_(std::move(settings)), partition_{settings_.partition_until, settings_.partition_bytes} {}

KeyspaceRules MemoryKeyspace::Rules() const {
  KeyspaceRules rules = {.name = settings_.name,
                         .partition_until = settings_.partition_until,
                         .partition_bytes = settings_.partition_bytes};
  if (settings_.conflict == InMemory::Conflict::kLastWriteWins) rules.conflict = "last-write-wins";
  if (linearizable()) rules.conflict = "linearizable";
  return rules;
}

std::string MemoryKeyspace::PlaceOf(const std::string& key) const {
  return absl::StrCat(absl::Hex(partition_.TokenOf(key).value, absl::kZeroPad16), key);
}

MemoryKeyspace::Siblings MemoryKeyspace::Live(const std::string& key, uint64_t now_ms) const {
  const auto row = rows_.find(PlaceOf(key));
  Siblings live = row == rows_.end() ? Siblings() : row->second;
  std::erase_if(
      live, [&](const Value& value) { return value.expires_at_ms != 0 && value.expires_at_ms <= now_ms; });
  return live;
}

void MemoryKeyspace::Keep(const std::string& key, Siblings siblings) {
  if (siblings.empty()) {
    rows_.erase(PlaceOf(key));
  } else {
    rows_[PlaceOf(key)] = std::move(siblings);
  }
}

// In a linearizable keyspace a context stands for one version.
GetResult MemoryKeyspace::Shown(const std::string& key, Siblings siblings) const {
  std::string context =
      ContextOf(key, linearizable() ? Seen{VersionOf(siblings)} : Seen{writes_, 0, LatestExpiryOf(siblings)});
  if (!linearizable()) {
    for (Value& value : siblings) value.version = 0;
  }
  return {std::move(siblings), std::move(context)};
}

std::string MemoryKeyspace::ContextOf(const std::string& key, Seen seen) const {
  return absl::StrCat(TokenOf(settings_.name + '/' + key).value, " ", seen.up_to, " ", seen.own, " ",
                      seen.expires_ms);
}

absl::StatusOr<MemoryKeyspace::Seen> MemoryKeyspace::SeenBy(const std::string& key,
                                                            const std::string& context) const {
  const std::vector<std::string> words = absl::StrSplit(context, ' ');
  Seen seen;
  if (words.size() == 4 && absl::SimpleAtoi(words[1], &seen.up_to) && absl::SimpleAtoi(words[2], &seen.own) &&
      absl::SimpleAtoi(words[3], &seen.expires_ms) && ContextOf(key, seen) == context) {
    return seen;
  }
  return absl::InvalidArgumentError("context does not belong to this key");
}

AttemptResult MemoryKeyspace::Refused(absl::Status why, const std::string& key, const Siblings& siblings,
                                      bool tell_value) const {
  AttemptResult refused = {.status = std::move(why), .refusal = {{.version = VersionOf(siblings)}}};
  if (tell_value && absl::IsAborted(refused.status)) refused.reply = Shown(key, siblings);
  return refused;
}

// The answer if the write is refused. Else it narrows `replaced` to what its context has seen.
template <typename Write>
std::optional<AttemptResult> MemoryKeyspace::Judge(const Write& write, std::optional<uint64_t> if_version,
                                                   const Siblings& siblings, uint64_t now_ms,
                                                   Seen& replaced) const {
  if (absl::Status status = rules::CheckKey(write.key); !status.ok()) return AttemptResult{.status = status};
  if (absl::Status status = CheckReplicas("w", write.w, settings_); !status.ok())
    return AttemptResult{.status = status};
  if ((if_version || write.not_after_ms != 0) && !linearizable())
    return Invalid("keyspace \"" + settings_.name + "\" does not support conditional writes");
  if (write.context) {
    const absl::StatusOr<Seen> seen = SeenBy(write.key, *write.context);
    if (!seen.ok()) return AttemptResult{.status = seen.status()};
    if (if_version)
      return Invalid(
          "a context is a condition in a linearizable keyspace; give only one of context, if_absent and "
          "if_version");
    if (linearizable()) if_version = seen->up_to;
    if (settings_.conflict == InMemory::Conflict::kSiblings) replaced = *seen;
    replaced.expires_ms = seen->expires_ms;
  }
  const uint64_t found = VersionOf(siblings);
  if (if_version.value_or(found) == found) {
    if (write.not_after_ms == 0 || now_ms <= write.not_after_ms) return std::nullopt;
    return Refused(
        WithReason(absl::AbortedError("the cluster's time is past not_after_ms"), Reason::kTooLate),
        write.key, siblings, write.tell_value_found);
  }
  return Refused(absl::AbortedError("the condition does not hold: the key " +
                                    (found == 0 ? "is absent" : absl::StrCat("has version ", found))),
                 write.key, siblings, write.tell_value_found);
}

uint64_t MemoryKeyspace::ExpiryOf(const PutRequest& put, const Siblings& siblings, const Seen& seen,
                                  uint64_t now_ms) const {
  const bool stays_expired = seen.expires_ms <= now_ms && settings_.conflict == InMemory::Conflict::kSiblings;
  if (put.keep_expiry && seen.expires_ms != 0 && (stays_expired || siblings.empty())) return seen.expires_ms;
  if ((put.keep_expiry || put.delta) && !siblings.empty()) return LatestExpiryOf(siblings);
  if (put.expires_at_ms) return *put.expires_at_ms;
  const auto ttl_ms = static_cast<uint64_t>(put.ttl.value_or(settings_.ttl).count());
  return ttl_ms == 0 ? put.else_expires_at_ms : now_ms + ttl_ms;
}

AttemptResult MemoryKeyspace::Answer(const PutRequest& put, uint64_t now_ms) {
  if (absl::Status status = CheckPut(put, now_ms); !status.ok()) return {.status = status};
  if ((put.delta || put.version_above != 0) && !linearizable())
    return Invalid("keyspace \"" + settings_.name + "\" does not support conditional writes or add");
  Siblings siblings = Live(put.key, now_ms);
  // The retry of an earlier process's put replaces nothing.
  const bool is_resumed = put.retry && put.begun_ms == 0;
  Seen replaced = {is_resumed && settings_.conflict == InMemory::Conflict::kSiblings ? 0 : writes_};
  if (auto refused = Judge(put, put.if_absent ? 0 : put.if_version, siblings, now_ms, replaced))
    return *std::move(refused);
  const absl::StatusOr<int64_t> sum = put.delta ? SumOf(put, siblings) : 0;
  if (!sum.ok()) return Refused(sum.status(), put.key, siblings, /*tell_value=*/true);

  const uint64_t expires_at_ms = ExpiryOf(put, siblings, replaced, now_ms);
  std::erase_if(siblings, [&](const Value& value) { return replaced.Covers(value); });
  if (absl::Status status = CheckRoomBeside(siblings, put.value); !status.ok()) return {.status = status};
  const uint64_t version = writes_ = std::max(writes_, put.version_above) + 1;
  const uint64_t seen_expiry = linearizable() ? 0 : expires_at_ms;
  const Seen seen = siblings.empty() ? Seen{version, 0, seen_expiry} : Seen{replaced.up_to, version};
  siblings.push_back({put.delta ? std::to_string(*sum) : put.value, absl::StrCat("memory:", version),
                      expires_at_ms, version});
  Keep(put.key, std::move(siblings));
  return {.reply = PutResult{.context = ContextOf(put.key, seen),
                             .acks = 1,
                             .version = linearizable() ? version : 0,
                             .sum = *sum,
                             .expires_at_ms = expires_at_ms}};
}

AttemptResult MemoryKeyspace::Answer(const GetRequest& get, uint64_t now_ms) {
  if (absl::Status status = rules::CheckKey(get.key); !status.ok()) return {.status = status};
  if (absl::Status status = CheckReplicas("r", get.r, settings_); !status.ok()) return {.status = status};
  for (const std::string& context : get.contexts) {
    if (const auto seen = SeenBy(get.key, context); !seen.ok() && !linearizable())
      return {.status = seen.status()};
  }
  GetResult found = Shown(get.key, Live(get.key, now_ms));
  if (linearizable()) found.now_ms = now_ms;
  return {.reply = std::move(found)};
}

AttemptResult MemoryKeyspace::Answer(const DeleteRequest& del, uint64_t now_ms) {
  Siblings siblings = Live(del.key, now_ms);
  Seen replaced = {writes_};
  if (auto refused = Judge(del, del.if_version, siblings, now_ms, replaced)) return *std::move(refused);
  const bool was_absent = siblings.empty() && (linearizable() || !del.context);
  std::erase_if(siblings, [&](const Value& value) { return replaced.Covers(value); });
  const uint64_t version = ++writes_;
  const Seen seen = linearizable() ? Seen{} : siblings.empty() ? Seen{version} : replaced;
  Keep(del.key, std::move(siblings));
  return {.reply = DeleteResult{.context = ContextOf(del.key, seen),
                                .acks = 1,
                                .version = linearizable() ? version : 0,
                                .was_absent = was_absent}};
}

// The cursor is the place of the last row that was given.
AttemptResult MemoryKeyspace::Answer(const ScanRequest& scan, uint64_t now_ms) {
  const ScanRequest::Range range = scan.range.value_or(ScanRequest::Range{});
  const std::string partition(partition_.PartitionOf(scan.prefix.empty() ? range.from : scan.prefix));
  absl::Status status = CheckReplicas("r", scan.r, {.name = settings_.name});  // A scan may ask a minority.
  status.Update(rules::CheckScan({scan.range.has_value(), scan.prefix, range.from, range.to, scan.after_key,
                                  scan.first_token, scan.last_token, scan.page_rows},
                                 settings_.name, partition_));
  if (!status.ok()) return {.status = status};
  const auto within_tokens = [&](const std::string& key) {
    const uint64_t token = partition_.TokenOf(key).value;
    return token >= scan.first_token && token <= scan.last_token;
  };

  // The rows from `first` up to `last` hold all that is left to give, and perhaps more.
  auto first = scan.after_key.empty() ? rows_.begin() : rows_.upper_bound(PlaceOf(scan.after_key));
  auto last = rows_.end();
  if (!partition.empty()) {
    const std::string token = PlaceOf(partition).substr(0, kTokenDigits);
    first = rows_.lower_bound(token + partition);
    last = rows_.lower_bound(token + std::string(rules::kKeyBytesMax + 1, '\xff'));
  }
  if (!scan.cursor.empty()) {
    if (scan.cursor.size() <= kTokenDigits || PlaceOf(scan.cursor.substr(kTokenDigits)) != scan.cursor ||
        !scan.cursor.substr(kTokenDigits).starts_with(partition)) {
      return Invalid("cursor is not one that a call with these bounds returned");
    }
    (range.reverse ? last : first) =
        range.reverse ? rows_.lower_bound(scan.cursor) : rows_.upper_bound(scan.cursor);
  }
  ScanPage page;
  while (first != last && page.next_cursor.empty()) {
    const std::string& place = range.reverse ? (--last)->first : (first++)->first;
    const std::string key = place.substr(kTokenDigits);
    const bool wanted = key.starts_with(scan.prefix) && key.starts_with(partition) && key >= range.from &&
                        (range.to.empty() || key < range.to) && within_tokens(key);
    GetResult row = wanted ? Shown(key, Live(key, now_ms)) : GetResult();
    if (!row.found()) continue;
    for (Value& value : row.values) {
      if (scan.keys_only) value.bytes.clear();
    }
    page.rows.push_back({key, std::move(row.values), std::move(row.context)});
    if (page.rows.size() == (scan.page_rows == 0 ? rules::kPageRowsMax : scan.page_rows))
      page.next_cursor = place;
  }
  return {.reply = std::move(page)};
}

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
