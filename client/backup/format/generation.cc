// The head of a generation as JSON.
#include "client/backup/format/generation.h"

#include <absl/strings/escaping.h>
#include <algorithm>
#include <optional>

#include "client/backup/format/json.h"
#include "client/backup/format/names.h"
#include "client/sdk/admin/cluster_ring.h"
#include "storage/format/backup_chunk.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kBackupFormat = 3;
// Adds the calendar counts of the retention. Format 4 is the encryption around a head.
constexpr uint64_t kCalendarFormat = 5;

Json ReplicasJson(const std::optional<Replicas>& replicas) {
  if (!replicas) return "quorum";
  switch (replicas->kind()) {
    case Replicas::Kind::kOne:
      return "one";
    case Replicas::Kind::kAll:
      return "all";
    case Replicas::Kind::kCount:
      return replicas->count();
    case Replicas::Kind::kQuorum:
      break;
  }
  return "quorum";
}

Replicas TakeReplicas(const Json& object, const char* name) {
  const Json json = Take<Json>(object, name);
  constexpr int64_t kCountMax = std::numeric_limits<int64_t>::max();
  if (json.is_number_unsigned() && json.get<uint64_t>() > kCountMax)
    throw Wrong{std::string("\"") + name + "\" is out of range"};
  if (json.is_number_integer()) return Replicas::Count(json.get<int64_t>());
  if (json == "one") return Replicas::One();
  if (json == "all") return Replicas::All();
  if (json == "quorum") return Replicas::Quorum();
  throw Wrong{std::string("\"") + name + "\" is not a number of replicas"};
}

Json KeyspaceJson(const SavedKeyspace& keyspace) {
  Json json = {{"id", keyspace.id},
               {"name", keyspace.name},
               {"n", keyspace.n},
               {"r", ReplicasJson(keyspace.r)},
               {"w", ReplicasJson(keyspace.w)},
               {"conflict", keyspace.conflict},
               {"ttl_ms", keyspace.ttl_ms},
               {"strict", keyspace.strict},
               {"keys", keyspace.keys},
               {"whole", keyspace.whole}};
  if (!keyspace.partition_until.empty())
    json["partition_until_base64"] = absl::Base64Escape(keyspace.partition_until);
  if (keyspace.partition_bytes != 0) json["partition_bytes"] = keyspace.partition_bytes;
  if (!keyspace.copies.empty()) {
    json["copies"] = CopiesText(RingCopiesOf(keyspace.copies));
    json["local_quorums"] = keyspace.local_quorums;
  }
  return json;
}

std::vector<CopiesInRegion> TakeCopies(const Json& json) {
  if (!json.contains("copies")) return {};
  const absl::StatusOr<std::vector<RegionCopies>> copies = ParseCopies(Take<std::string>(json, "copies"));
  if (!copies.ok()) throw Wrong{"\"copies\" is not like east=3,west=3"};
  return SdkCopiesOf(*copies);
}

KeyspaceInfo TakeKeyspace(const Json& json) {
  std::string until;
  if (json.contains("partition_until_base64") &&
      !absl::Base64Unescape(Take<std::string>(json, "partition_until_base64"), &until)) {
    throw Wrong{"\"partition_until_base64\" is not base64"};
  }
  return {.id = Take<uint32_t>(json, "id"),
          .name = Take<std::string>(json, "name"),
          .n = Take<uint32_t>(json, "n"),
          .r = TakeReplicas(json, "r"),
          .w = TakeReplicas(json, "w"),
          .conflict = Take<std::string>(json, "conflict"),
          .ttl_ms = Take<uint64_t>(json, "ttl_ms"),
          .strict = Take<bool>(json, "strict"),
          .partition_until = until,
          .partition_bytes = json.contains("partition_bytes") ? Take<uint32_t>(json, "partition_bytes") : 0,
          .copies = TakeCopies(json),
          .local_quorums = json.contains("copies") && Take<bool>(json, "local_quorums")};
}

void AddOptionalFields(const Generation& head, Json& json) {
  if (head.stops_old_prunes) {
    json["format"] = kCalendarFormat;
    json["keep_daily"] = head.retention.daily;
    json["keep_weekly"] = head.retention.weekly;
    json["keep_monthly"] = head.retention.monthly;
  }
  if (head.retention_is_given) json["keep_given"] = true;
  if (head.packed_apart) json["packed_apart"] = true;
  if (head.sloppy_is_chosen) json["sloppy_chosen"] = *head.sloppy_is_chosen;
  if (head.trimmed) json["trimmed"] = {{"packs", head.trimmed->packs}, {"pages", head.trimmed->pages}};
}

void TakeOptionalFields(const Json& json, Generation& head) {
  head.stops_old_prunes = Take<uint64_t>(json, "format") == kCalendarFormat;
  if (head.stops_old_prunes) {
    head.retention.daily = Take<uint64_t>(json, "keep_daily");
    head.retention.weekly = Take<uint64_t>(json, "keep_weekly");
    head.retention.monthly = Take<uint64_t>(json, "keep_monthly");
  }
  head.retention_is_given = json.contains("keep_given") && Take<bool>(json, "keep_given");
  head.packed_apart = json.contains("packed_apart") && Take<bool>(json, "packed_apart");
  if (json.contains("sloppy_chosen")) head.sloppy_is_chosen = Take<bool>(json, "sloppy_chosen");
  if (!json.contains("trimmed")) return;
  head.trimmed = {Take<std::string>(json["trimmed"], "packs"), Take<std::string>(json["trimmed"], "pages")};
  if (!IdAt(head.trimmed->packs) || !IdAt(head.trimmed->pages)) throw Wrong{"\"trimmed\" names no lists"};
}

Generation TakeHead(const Json& json, bool old) {
  Generation head = {.cluster_id = TakeHex(json, "cluster"),
                     .made_at_ms = Take<uint64_t>(json, "made_at_ms"),
                     .chunk_rows = Take<uint32_t>(json, "chunk_rows")};
  if (!IsChunkRows(head.chunk_rows)) throw Wrong{"\"chunk_rows\" is out of range"};
  for (const Json& keyspace : Take<std::vector<Json>>(json, "keyspaces")) {
    head.keyspaces.push_back({TakeKeyspace(keyspace), old ? 0 : Take<uint64_t>(keyspace, "keys"),
                              old || Take<bool>(keyspace, "whole")});
  }
  if (!std::ranges::is_sorted(head.keyspaces, {}, &KeyspaceInfo::id))
    throw Wrong{"keyspaces are out of order"};
  if (old) return head;
  head.number = Take<uint64_t>(json, "generation");
  head.manifest = TakeHex(json, "manifest");
  if (head.is_old()) throw Wrong{"it has no manifest"};
  head.held = Take<bool>(json, "held");
  head.nodes = Take<std::vector<std::string>>(json, "nodes");
  head.parts = Take<std::vector<std::string>>(json, "parts");
  if (head.parts.size() != head.nodes.size() + 1)
    throw Wrong{"its list of parts does not match its list of nodes"};
  head.left_out = Take<std::vector<std::string>>(json, "left_out");
  head.bytes = Take<uint64_t>(json, "bytes");
  head.added_bytes = Take<uint64_t>(json, "added_bytes");
  head.retention = {Take<uint64_t>(json, "keep"), Take<uint64_t>(json, "keep_for_ms")};
  TakeOptionalFields(json, head);
  return head;
}

absl::StatusOr<Generation> DecodeHead(std::string_view line, bool old) {
  try {
    const Json json = ParseObject(line);
    const auto format = Take<uint64_t>(json, "format");
    if (old ? format == 1 || format == 2 : format == kBackupFormat || format == kCalendarFormat)
      return TakeHead(json, old);
    if (old || format < kBackupFormat) throw Wrong{"its format number is not one that any release writes"};
    return absl::UnimplementedError("has format " + std::to_string(format) +
                                    ", which a later version wrote; use that version");
  } catch (const Wrong& wrong) {
    return absl::DataLossError("is damaged: " + wrong.what);
  }
}

}  // namespace

uint64_t Generation::keys() const {
  uint64_t sum = 0;
  for (const SavedKeyspace& keyspace : keyspaces) sum += keyspace.keys;
  return sum;
}

const SavedKeyspace* Generation::Keyspace(uint32_t id) const {
  const auto found = std::ranges::lower_bound(keyspaces, id, {}, &KeyspaceInfo::id);
  return found == keyspaces.end() || found->id != id ? nullptr : &*found;
}

const SavedKeyspace* Generation::Keyspace(std::string_view name) const {
  const auto found = std::ranges::find(keyspaces, name, &KeyspaceInfo::name);
  return found == keyspaces.end() ? nullptr : &*found;
}

void Generation::KeepOnly(const std::vector<std::string>& names) {
  if (names.empty()) return;
  std::erase_if(keyspaces,
                [&](const KeyspaceInfo& each) { return std::ranges::count(names, each.name) == 0; });
}

std::string EncodeGeneration(const Generation& generation) {
  Json keyspaces = Json::array();
  for (const SavedKeyspace& keyspace : generation.keyspaces) keyspaces.push_back(KeyspaceJson(keyspace));
  Json json = {{"format", kBackupFormat},
               {"generation", generation.number},
               {"manifest", ToHex(generation.manifest)},
               {"cluster", ToHex(generation.cluster_id)},
               {"made_at_ms", generation.made_at_ms},
               {"chunk_rows", generation.chunk_rows},
               {"held", generation.held},
               {"keyspaces", keyspaces},
               {"nodes", generation.nodes},
               {"parts", generation.parts},
               {"left_out", generation.left_out},
               {"bytes", generation.bytes},
               {"added_bytes", generation.added_bytes},
               {"keep", generation.retention.count},
               {"keep_for_ms", generation.retention.age_ms}};
  AddOptionalFields(generation, json);
  const std::string line = json.dump() + "\n";
  return line + ChecksumLine(Sha256(line));
}

absl::StatusOr<Generation> DecodeGeneration(std::string_view text) {
  const std::string_view line = text.substr(0, text.find('\n') + 1);
  if (text.substr(line.size()) != ChecksumLine(Sha256(line)))
    return absl::DataLossError("is damaged: it fails its checksum");
  return DecodeHead(line, /*old=*/false);
}

absl::StatusOr<Generation> DecodeOldHead(std::string_view line) { return DecodeHead(line, /*old=*/true); }

}  // namespace gyre::backup
