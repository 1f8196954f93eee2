// Each warning says what to do about it, where something can be done.
#include "client/backup/restore/warnings.h"

#include <algorithm>

#include "client/backup/repository/retention.h"
#include "client/backup/restore/saved_catalog.h"

namespace gyre::backup {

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

}  // namespace gyre::backup
