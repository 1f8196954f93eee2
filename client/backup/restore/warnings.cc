// Each warning says what to do about it, where something can be done.
#include "client/backup/restore/warnings.h"

#include <absl/strings/str_cat.h>
#include <algorithm>

#include "client/backup/repository/owner.h"
#include "client/backup/repository/retention.h"
#include "client/backup/restore/saved_catalog.h"

namespace gyre::backup {
namespace {

struct SelectedKeys {
  uint64_t count = 0;
  bool whole = true;
};

SelectedKeys SelectedKeysOf(const Generation& generation, const Selection& selection) {
  SelectedKeys keys;
  for (const SavedKeyspace& keyspace : generation.keyspaces) {
    if (!selection.table.empty() && !TableMayUse(selection.table, keyspace.name)) continue;
    if (!selection.only.empty() && std::ranges::count(selection.only, keyspace.name) == 0) continue;
    keys.count += keyspace.keys;
    keys.whole &= keyspace.whole;
  }
  return keys;
}

struct FullerGeneration {
  const Generation* generation = nullptr;  // nullptr if there is none
  const char* cause = nullptr;             // of the decrease; nullptr if it may be ordinary deletes
};

// Finds the newest generation that has more keys than all its successors up to `chosen`. It prefers one that
// a loss or an adoption has followed. `chosen` points into `history`.
FullerGeneration FindFullerGeneration(const History& history, const Generation& chosen,
                                      const Selection& selection) {
  FullerGeneration found;
  const Generation* next = &chosen;
  uint64_t most = SelectedKeysOf(chosen, selection).count;
  for (auto each = history.generations.rbegin(); each != history.generations.rend(); ++each) {
    if (&*each >= &chosen || each->trimmed) continue;
    if (const SelectedKeys keys = SelectedKeysOf(*each, selection); keys.count > most) {
      // Once the adopter's first generations have expired, ordinary deletes may explain a decrease.
      if (each->cluster_id != next->cluster_id && (most == 0 || next->number == each->number + 1))
        return {&*each, "the repository was adopted"};
      if (keys.whole && !SelectedKeysOf(*next, selection).whole)
        return {&*each, "replicas were lost or left out"};
      if (found.generation == nullptr) found.generation = &*each;
      most = keys.count;
    }
    next = &*each;
  }
  return found;
}

}  // namespace

void WarnOfGeneration(const RestoreOptions& options, const History& history, const Generation& generation) {
  const Selection& selection = options.selection;
  const auto& warn = options.warn;
  if (!selection.generation && !selection.at_ms && generation.number != history.generations.back().number)
    warn("the newest backup with the selected data is " + NameOf(generation) + ", of " +
         TimeText(generation.made_at_ms));
  const auto was_meant = [&](const Generation& each) {
    return each.trimmed && each.number > generation.number && each.made_at_ms <= selection.at_ms.value_or(0);
  };
  if (std::ranges::any_of(history.generations, was_meant))
    warn("a prune has trimmed the generation of that time, so this is " + NameOf(generation) + ", of " +
         TimeText(generation.made_at_ms));
  // A keyspace or a table that was dropped has often been created again, and is empty in the newest
  // generation.
  const auto is_selected = [&](const std::string& name) {
    return !selection.table.empty() ? TableMayUse(selection.table, name)
                                    : std::ranges::count(selection.only, name) > 0;
  };
  for (const auto& [number, names] : LastCopies(history.generations)) {
    if (selection.generation || number >= generation.number || std::ranges::none_of(names, is_selected))
      continue;
    warn("this is " + NameOf(generation) +
         ". An earlier keyspace or table of the same name was dropped or lost; to restore that one, "
         "use --generation " +
         std::to_string(number));
  }
  if (!generation.held && std::ranges::any_of(generation.keyspaces, &SavedKeyspace::linearizable))
    warn(NameOf(generation) +
         " is not a point-in-time backup: it may have a write, and lack an earlier one to another key");
  for (const SavedKeyspace& keyspace : generation.keyspaces) {
    if (keyspace.whole) continue;
    warn(NameOf(generation) + " may lack keys of " + keyspace.name + "; an earlier generation may have them");
  }
}

void WarnOfCounts(const RestoreOptions& options, const History& history, const RestoreResult& result) {
  const Selection& selection = options.selection;
  const KeyCounts counts = TotalOf(result.counts);
  if (counts.expired > 0) {
    options.warn(
        "the restore leaves out keys that have expired since the backup: " + std::to_string(counts.expired) +
        ". To bring them back, add --no-expiry, with --only, --table or --prefix");
  }
  if (selection.no_expiry && !options.overwrite && counts.differing > 0)
    options.warn(
        "keys that the cluster still has keep their expiry. --overwrite gives them the backup's values "
        "without one");
  // A wrong time to live is often noticed only after the next backup, which has no trace of the lost keys.
  const bool passes_over_older = !selection.generation && !selection.at_ms &&
                                 result.generation.number != history.generations.front().number;
  const bool found_nothing = counts.written + result.written_earlier + counts.differing == 0;
  if (selection.no_expiry && (passes_over_older || found_nothing))
    options.warn(NameOf(result.generation) + " lacks the keys that expired before " +
                 TimeText(result.generation.made_at_ms) +
                 ". For those, choose an older one with --generation");
  if (!selection.prefix.empty() && counts.keys() + counts.expired == 0)
    options.warn("no selected key of this generation begins with the prefix");
}

absl::Status CheckOverwriteOfFormerOwner(const RestoreOptions& options, const History& history,
                                         const Generation& generation, uint64_t cluster_id) {
  const Selection& selection = options.selection;
  if (!options.overwrite || selection.generation || selection.at_ms || !selection.as.empty() ||
      generation.cluster_id == cluster_id)
    return absl::OkStatus();
  const Generation* const own = LastOfCluster(history, cluster_id);
  if (own == nullptr || own->number > generation.number) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("another cluster has adopted this repository, and its values would overwrite those of "
                   "this one; nothing was written. If you want that, add --",
                   NameOf(generation), ". For this cluster's last backup, add --", NameOf(*own)));
}

absl::Status CheckForFullerGeneration(const RestoreOptions& options, const History& history,
                                      const RestoreResult& result, uint64_t cluster_id) {
  const Selection& selection = options.selection;
  const Generation& chosen = *history.Find(result.generation.number);
  if (selection.generation || selection.at_ms || chosen.is_old()) return absl::OkStatus();
  const FullerGeneration fuller = FindFullerGeneration(history, chosen, selection);
  if (fuller.generation == nullptr) return absl::OkStatus();
  const uint64_t keys = SelectedKeysOf(chosen, selection).count;
  // In another cluster, keys that are all present mean that an earlier restore has succeeded.
  const bool restores_nothing =
      TotalOf(result.counts).written + TotalOf(result.counts).differing + result.written_earlier == 0 &&
      (keys == 0 || chosen.cluster_id == cluster_id);
  const std::string advice = absl::StrCat(
      NameOf(chosen), restores_nothing ? " has nothing to restore. It" : "", " has fewer keys (", keys,
      ") than ", NameOf(*fuller.generation), " (", SelectedKeysOf(*fuller.generation, selection).count, ")",
      fuller.cause == nullptr ? "" : absl::StrCat(", after which ", fuller.cause),
      ". To restore those, add --", NameOf(*fuller.generation));
  if (restores_nothing && fuller.cause != nullptr) return absl::FailedPreconditionError(advice);
  // For --no-expiry, WarnOfCounts already suggests an older generation.
  if (fuller.cause != nullptr || (restores_nothing && !selection.no_expiry)) options.warn(advice);
  return absl::OkStatus();
}

}  // namespace gyre::backup
