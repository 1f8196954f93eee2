// Narrows the generations down, and says what is left if none fits.
#include "client/backup/restore/selection.h"

#include <absl/strings/str_join.h>
#include <algorithm>
#include <set>

#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

absl::Status KeepThoseWith(const ObjectStore& store, const std::string& name,
                           std::vector<const Generation*>& left) {
  const Generation& newest = *left.front();
  std::erase_if(left, [&](const Generation* each) { return each->Keyspace(name) == nullptr; });
  if (!left.empty()) return absl::OkStatus();
  const auto name_of = [](std::string* text, const KeyspaceInfo& keyspace) { *text += keyspace.name; };
  return absl::InvalidArgumentError("generation " + std::to_string(newest.number) + " of " +
                                    store.location() + " has no keyspace " + name +
                                    "; it has: " + absl::StrJoin(newest.keyspaces, ", ", name_of));
}

}  // namespace

absl::StatusOr<std::vector<const Generation*>> Candidates(const ObjectStore& store, const History& history,
                                                          const Selection& selection) {
  const std::set<std::string> only(selection.only.begin(), selection.only.end());
  if (!selection.as.empty() && only.size() != 1 && selection.table.empty())
    return absl::InvalidArgumentError(
        "--as renames one keyspace or table: name exactly one with --only or --table");
  const auto is_named = [&](uint64_t number) { return selection.generation.value_or(number) == number; };
  std::vector<const Generation*> left;
  for (auto each = history.generations.rbegin(); each != history.generations.rend(); ++each) {
    if (is_named(each->number) && each->made_at_ms <= selection.at_ms.value_or(UINT64_MAX))
      left.push_back(&*each);
  }
  const std::vector<const Generation*> in_time = left;
  absl::Status status;
  for (const std::string& name : only) {
    if (!left.empty()) status = KeepThoseWith(store, name, left);
  }
  for (const auto& [number, why] : history.damaged) {
    if (is_named(number) && (left.empty() || number > left.front()->number))
      return absl::DataLossError(why + "; choose another generation with --generation");
  }
  if (!status.ok()) return status;
  for (size_t i = 0; !left.empty() && in_time[i] != left.front(); ++i) {
    if (std::ranges::none_of(only, [&](const std::string& name) { return in_time[i]->Keyspace(name); }))
      continue;
    return absl::InvalidArgumentError(
        "generation " + std::to_string(in_time[i]->number) +
        " has only some of these keyspaces; restore them one by one, or all with --generation " +
        std::to_string(left.front()->number));
  }
  if (!left.empty()) return left;
  if (history.generations.empty()) return NoGenerationYet(store);
  if (selection.generation) return NoSuchGeneration(store, *selection.generation);
  return absl::InvalidArgumentError("the oldest generation of " + store.location() + " is of " +
                                    TimeText(history.generations.front().made_at_ms) + "; name a later time");
}

void SelectKeyspaces(const Selection& selection, Generation& generation) {
  if (selection.only.empty()) return;
  generation.KeepOnly(selection.only);
  if (!selection.as.empty()) generation.keyspaces.front().name = selection.as;
}

std::string IdOfSelection(const Selection& selection) {
  constexpr size_t kDigits = 16;
  if (selection.only.empty() && selection.table.empty()) return "";
  const std::set<std::string> only(selection.only.begin(), selection.only.end());
  return Sha256Hex(absl::StrJoin(only, "\n") + "\n" + selection.table + "\n" + selection.as)
      .substr(0, kDigits);
}

}  // namespace gyre::backup
