// Narrows the generations down, and says what is left if none fits.
#include "client/backup/restore/selection.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <set>

#include "ring/rules.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

std::string KeyspaceNamesOf(const Generation& generation) {
  const auto name_of = [](std::string* text, const KeyspaceInfo& keyspace) { *text += keyspace.name; };
  return absl::StrJoin(generation.keyspaces, ", ", name_of);
}

absl::Status KeepThoseWith(const ObjectStore& store, const std::string& name,
                           std::vector<const Generation*>& left) {
  const Generation& newest = *left.front();
  std::erase_if(left, [&](const Generation* each) { return each->Keyspace(name) == nullptr; });
  if (!left.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("generation " + std::to_string(newest.number) + " of " +
                                    store.location() + " has no keyspace " + name +
                                    "; it has: " + KeyspaceNamesOf(newest));
}

absl::Status CheckSelection(const Selection& selection, const std::set<std::string>& only) {
  if (!selection.as.empty() && only.size() != 1 && selection.table.empty())
    return absl::InvalidArgumentError(
        "--as renames one keyspace or table: name exactly one with --only or --table");
  if (selection.no_expiry && only.empty() && selection.table.empty() && selection.prefix.empty())
    return absl::InvalidArgumentError(
        "--no-expiry alone would keep every session and lock for ever; choose the keys with --only, --table "
        "or --prefix");
  const std::string& name = selection.as.empty() ? selection.table : selection.as;
  const auto is_allowed = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.'; };
  if (!selection.table.empty() &&
      (name.size() < 3 || name.size() > 255 || !std::ranges::all_of(name, is_allowed)))
    return absl::InvalidArgumentError(
        "the name of a table must have 3 to 255 letters, digits and any of _ - .");
  // The cluster checks this, too, but a dry run does not ask it.
  if (selection.table.empty() &&
      (name.size() > rules::kKeyspaceNameBytesMax || !std::ranges::all_of(name, is_allowed)))
    return absl::InvalidArgumentError(
        "--as: the name of a keyspace must have 1 to 64 letters, digits and any of _ - .");
  return absl::OkStatus();
}

// A trimmed generation must not pass for the whole cluster.
absl::Status KeepUntrimmed(std::vector<const Generation*>& left) {
  const Generation& newest = *left.front();
  std::erase_if(left, [](const Generation* each) { return each->trimmed; });
  if (!left.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("a prune has trimmed generation " + std::to_string(newest.number) +
                                    " to the dropped keyspaces " + KeyspaceNamesOf(newest) +
                                    "; restore them with --only or --table");
}

}  // namespace

absl::StatusOr<std::vector<const Generation*>> Candidates(const ObjectStore& store, const History& history,
                                                          const Selection& selection) {
  const std::set<std::string> only(selection.only.begin(), selection.only.end());
  if (absl::Status status = CheckSelection(selection, only); !status.ok()) return status;
  const auto is_named = [&](uint64_t number) { return selection.generation.value_or(number) == number; };
  std::vector<const Generation*> left;
  for (auto each = history.generations.rbegin(); each != history.generations.rend(); ++each) {
    if (is_named(each->number) && each->made_at_ms <= selection.at_ms.value_or(UINT64_MAX))
      left.push_back(&*each);
  }
  const std::vector<const Generation*> in_time = left;
  absl::Status status;
  if (only.empty() && selection.table.empty() && !left.empty()) status = KeepUntrimmed(left);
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
  // Without these two the id is that of 0.4, whose interrupted restores can be resumed.
  const std::string keys = (selection.no_expiry ? "\nno expiry" : "") +
                           (selection.prefix.empty() ? "" : "\nprefix " + selection.prefix);
  if (selection.only.empty() && selection.table.empty() && keys.empty()) return "";
  const std::set<std::string> only(selection.only.begin(), selection.only.end());
  return Sha256Hex(absl::StrJoin(only, "\n") + "\n" + selection.table + "\n" + selection.as + keys)
      .substr(0, kDigits);
}

}  // namespace gyre::backup
