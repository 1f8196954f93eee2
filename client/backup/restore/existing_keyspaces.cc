// Looks for keys in the target keyspaces, and compares their settings with the saved ones.
#include "client/backup/restore/existing_keyspaces.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>

#include "client/backup/repository/retention.h"
#include "client/backup/restore/saved_catalog.h"

namespace gyre::backup {
namespace {

std::string QuorumArgument(const std::optional<Replicas>& replicas) {
  if (!replicas || replicas->kind() == Replicas::Kind::kQuorum) return "quorum";
  if (replicas->kind() == Replicas::Kind::kCount) return std::to_string(replicas->count());
  return replicas->kind() == Replicas::Kind::kOne ? "one" : "all";
}

// The options of `gyre keyspace set` that would turn `live` into `saved`, each after a space.
std::string FlagsToSet(const KeyspaceInfo& live, const SavedKeyspace& saved) {
  std::string flags;
  if (live.ttl_ms != saved.ttl_ms) flags += " --ttl " + DurationArgument(saved.ttl_ms);
  if (QuorumArgument(live.r) != QuorumArgument(saved.r)) flags += " --r " + QuorumArgument(saved.r);
  if (QuorumArgument(live.w) != QuorumArgument(saved.w)) flags += " --w " + QuorumArgument(saved.w);
  if (live.strict != saved.strict && !saved.linearizable()) flags += saved.strict ? " --strict" : " --sloppy";
  return flags;
}

}  // namespace

std::set<std::string> OccupiedKeyspaces(Client& client, const Generation& generation,
                                        const ClusterInfo& cluster) {
  std::set<std::string> occupied;
  for (const SavedKeyspace& saved : generation.keyspaces) {
    if (IsCatalog(saved) || std::ranges::count(cluster.keyspaces, saved.name, &KeyspaceInfo::name) == 0)
      continue;
    bool has_key = false;
    const absl::Status read =
        client.Scan({.keyspace = saved.name, .page_rows = 1, .keys_only = true}, [&](const ScanRow&) {
          has_key = true;
          return false;
        });
    if (has_key || !read.ok()) occupied.insert(saved.name);
  }
  return occupied;
}

absl::Status ConfirmMixing(const RestoreOptions& options, const Generation& generation,
                           const std::set<std::string>& occupied) {
  std::vector<std::string> names;
  for (const SavedKeyspace& saved : generation.keyspaces) {
    if (occupied.contains(saved.name) && (saved.keys > 0 || generation.is_old())) names.push_back(saved.name);
  }
  if (names.empty()) return absl::OkStatus();
  return options.confirm(absl::StrCat(
      "These keyspaces are not known to be empty: ", absl::StrJoin(names, ", "),
      ". The restore would bring back the keys that were deleted there since ",
      TimeText(generation.made_at_ms), options.overwrite ? ", and revert those that were changed." : ".",
      " --only restores fewer keyspaces."));
}

std::vector<KeyspaceChange> SettingsToRestore(const RestoreOptions& options, const Generation& generation,
                                              const ClusterInfo& cluster,
                                              const std::set<std::string>& occupied) {
  std::vector<KeyspaceChange> changes;
  const auto members = std::ranges::count_if(
      cluster.nodes, [](const NodeStatus& node) { return node.member && !node.given_up; });
  for (const SavedKeyspace& saved : generation.keyspaces) {
    const auto live = std::ranges::find(cluster.keyspaces, saved.name, &KeyspaceInfo::name);
    if (live == cluster.keyspaces.end() || !options.selection.as.empty()) continue;
    // In the original keyspace, a difference is a deliberate change since the backup.
    if (generation.cluster_id == cluster.cluster_id && live->id == saved.id) continue;
    if (live->n < saved.n && live->n < members && live->copies.size() <= 1 && saved.copies.empty()) {
      options.warn(absl::StrCat(
          "keyspace ", saved.name,
          " has fewer replicas than in the backup. To add them, use gyre cluster plan --keyspace-n ",
          saved.name, "=", saved.n));
    }
    KeyspaceInfo after = *live;
    if (!occupied.contains(saved.name)) {
      // An operator may have created the keyspace with lower quorums, because this cluster is smaller.
      const auto fits = [&](const std::optional<Replicas>& count) {
        return !count || count->count() <= std::min<int64_t>(live->n, members);
      };
      if (fits(saved.r)) after.r = saved.r;
      if (fits(saved.w)) after.w = saved.w;
      after.ttl_ms = saved.ttl_ms;
      if (!saved.linearizable()) after.strict = saved.strict;
    }
    if (FlagsToSet(after, saved) != FlagsToSet(*live, saved)) {
      changes.push_back({saved.name, after.r.value_or(Replicas::Quorum()),
                         after.w.value_or(Replicas::Quorum()), after.ttl_ms, after.strict});
    }
    if (const std::string flags = FlagsToSet(after, saved); !flags.empty()) {
      options.warn(
          absl::StrCat("keyspace ", saved.name,
                       " exists, and keeps its settings. For those of the backup, run: gyre keyspace set ",
                       saved.name, flags));
    }
  }
  return changes;
}

}  // namespace gyre::backup
