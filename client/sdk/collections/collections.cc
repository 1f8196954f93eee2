// Sets and maps, as the rows of a partition.
#include "gyre/collections.h"

#include <absl/strings/escaping.h>

#include "client/sdk/collections/row_sum.h"
#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr int kDeletesPerRemoveMax = 3;

absl::StatusOr<std::string> KeyOfField(std::string_view name, std::string_view field) {
  if (!name.contains('/')) return std::string(name).append("/").append(field);
  return absl::InvalidArgumentError("the name \"" + absl::CHexEscape(std::string(name)) +
                                    "\" contains '/', which ends the name of a set or map; use another "
                                    "character, such as ':'");
}

GetOptions GetOptionsOf(const CollectionOptions& options) {
  return {.keyspace = options.keyspace, .r = options.r, .strict = options.strict, .timeout = options.timeout};
}

DeleteOptions DeleteOptionsOf(const CollectionOptions& options) {
  return {.keyspace = options.keyspace, .w = options.w, .strict = options.strict, .timeout = options.timeout};
}

absl::StatusOr<RangeOptions> RangeOfFields(const CollectionOptions& options, std::string_view name) {
  const absl::StatusOr<std::string> prefix = KeyOfField(name, "");
  if (!prefix.ok()) return prefix.status();
  return RangeOptions{
      .keyspace = options.keyspace, .prefix = *prefix, .r = options.r, .timeout = options.timeout};
}

// Without partitions, puts would succeed and every list would fail. With last-write-wins, a repeated delete
// would also remove a later put.
absl::Status CheckSuitsCollections(const KeyspaceRules& rules) {
  if (rules.conflict == "siblings" && rules.partition_until == "/") return absl::OkStatus();
  return absl::InvalidArgumentError(
      "keyspace \"" + rules.name + "\" cannot hold sets or maps, because it is " +
      (rules.conflict == "siblings" ? "not partitioned at '/'" : rules.conflict) +
      "; create another with: gyre keyspace create NAME --partition-until /");
}

}  // namespace

absl::StatusOr<Maps> Maps::Open(Client client, CollectionOptions options) {
  const absl::StatusOr<KeyspaceRules> rules = client.RulesOf(options.keyspace, options.timeout);
  if (ReasonOf(rules.status()) == Reason::kNoSuchKeyspace) {
    const std::string advice = "; sets and maps need: gyre keyspace create " +
                               (options.keyspace.empty() ? "NAME" : options.keyspace) +
                               " --partition-until /";
    return WithReason(absl::InvalidArgumentError(std::string(rules.status().message()) + advice),
                      Reason::kNoSuchKeyspace);
  }
  if (!rules.ok()) return rules.status();
  if (absl::Status status = CheckSuitsCollections(*rules); !status.ok()) return status;
  return Maps(std::move(client), std::move(options));
}

// It has no context, so it leaves no siblings, however many clients add the member.
absl::Status Maps::Put(std::string_view map, std::string_view field, std::string value) {
  const absl::StatusOr<std::string> key = KeyOfField(map, field);
  if (!key.ok()) return key.status();
  const PutOptions put = {.keyspace = options_.keyspace,
                          .w = options_.w,
                          .strict = options_.strict,
                          .ttl = options_.ttl,
                          .timeout = options_.timeout};
  return client_.Put(*key, std::move(value), put).status();
}

absl::StatusOr<std::optional<std::string>> Maps::Get(std::string_view map, std::string_view field) {
  const absl::StatusOr<std::string> key = KeyOfField(map, field);
  if (!key.ok()) return key.status();
  absl::StatusOr<GetResult> got = client_.Get(*key, GetOptionsOf(options_));
  if (!got.ok()) return got.status();
  return got->found() ? std::optional(std::move(got->values.back().bytes)) : std::nullopt;
}

// It also deletes a field that reads as absent, because an earlier delete may be on one replica only.
absl::Status Maps::Remove(std::string_view map, std::string_view field) {
  const absl::StatusOr<std::string> key = KeyOfField(map, field);
  if (!key.ok()) return key.status();
  const absl::StatusOr<GetResult> seen = client_.Get(*key, GetOptionsOf(options_));
  if (!seen.ok()) return seen.status();
  DeleteOptions of_seen = DeleteOptionsOf(options_);
  of_seen.context = seen->context;  // Reading again for a repeat would take a later put, too.
  absl::Status first = client_.Delete(*key, of_seen).status();
  absl::Status last = first;
  for (int sent = 1; sent < kDeletesPerRemoveMax && OutcomeUnknown(last); ++sent)
    last = client_.Delete(*key, of_seen).status();
  return last.ok() ? last : first;  // A refused repeat does not mean that nothing has changed.
}

absl::StatusOr<std::map<std::string, std::string>> Maps::Fields(std::string_view map) {
  const absl::StatusOr<RangeOptions> range = RangeOfFields(options_, map);
  if (!range.ok()) return range.status();
  std::map<std::string, std::string> fields;
  absl::Status status = client_.Range(*range, [&](const ScanRow& row) {
    fields.emplace_hint(fields.end(), row.key.substr(range->prefix.size()), row.values.back().bytes);
    return true;
  });
  if (!status.ok()) return status;
  return fields;
}

absl::StatusOr<int64_t> Maps::Sum(std::string_view map) {
  const absl::StatusOr<RangeOptions> range = RangeOfFields(options_, map);
  if (!range.ok()) return range.status();
  RowSum sum;
  absl::Status status = client_.Range(*range, [&](const ScanRow& row) { return sum.Add(row); });
  if (!status.ok()) return status;
  return sum.Total();
}

absl::Status Maps::Clear(std::string_view map) {
  const absl::StatusOr<RangeOptions> range = RangeOfFields(options_, map);
  return range.ok() ? client_.DeleteRange(*range, DeleteOptionsOf(options_)).status() : range.status();
}

absl::StatusOr<Sets> Sets::Open(Client client, CollectionOptions options) {
  absl::StatusOr<Maps> maps = Maps::Open(std::move(client), std::move(options));
  if (!maps.ok()) return maps.status();
  return Sets(*std::move(maps));
}

absl::Status Sets::Add(std::string_view set, std::string_view member) { return maps_.Put(set, member, ""); }

absl::Status Sets::Remove(std::string_view set, std::string_view member) { return maps_.Remove(set, member); }

absl::StatusOr<bool> Sets::Contains(std::string_view set, std::string_view member) {
  const absl::StatusOr<std::optional<std::string>> value = maps_.Get(set, member);
  if (!value.ok()) return value.status();
  return value->has_value();
}

absl::StatusOr<std::set<std::string>> Sets::Members(std::string_view set) {
  absl::StatusOr<RangeOptions> range = RangeOfFields(maps_.options_, set);
  if (!range.ok()) return range.status();
  range->keys_only = true;
  std::set<std::string> members;
  absl::Status status = maps_.client_.Range(*range, [&](const ScanRow& row) {
    members.insert(members.end(), row.key.substr(range->prefix.size()));
    return true;
  });
  if (!status.ok()) return status;
  return members;
}

absl::Status Sets::Clear(std::string_view set) { return maps_.Clear(set); }

}  // namespace sdk_v1
}  // namespace gyre
