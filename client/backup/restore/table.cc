// Reads a description from a backup, and changes only its name, its id, its states and its stream.
#include "client/backup/restore/table.h"

#include <absl/strings/ascii.h>
#include <algorithm>

#include "client/backup/format/names.h"
#include "client/backup/repository/merged_rows.h"
#include "client/dynamodb/format/transaction_record.h"
#include "client/dynamodb/table/names.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

using dynamodb::kCatalogKeyspace;
using dynamodb::KeyspaceName;
using dynamodb::kTablesPartition;
using dynamodb::State;

absl::Status NameIsTaken(const std::string& name) {
  return absl::FailedPreconditionError(
      "the cluster has a table " + name +
      "; restore under another name with --as NEW, or delete that table first");
}

// The same for each attempt, so that an interrupted restore finds its keyspace again.
std::string UuidFrom(const std::string& seed) {
  const std::string digits = Sha256Hex(seed);
  return digits.substr(0, 8) + "-" + digits.substr(8, 4) + "-4" + digits.substr(12, 3) + "-8" +
         digits.substr(15, 3) + "-" + digits.substr(18, dynamodb::kIdDigits);
}

}  // namespace

// Returns the table's description; empty if there is none.
absl::StatusOr<std::string> SavedTable::ReadCatalog(Manifest catalog, const std::string& name,
                                                    const OnDamage& on_damage) {
  std::erase_if(catalog.generation.keyspaces,
                [](const KeyspaceInfo& each) { return each.name != kCatalogKeyspace; });
  MergedRows rows(catalog, on_damage);
  std::string description;
  for (MergedRow row;;) {
    const absl::StatusOr<bool> more = rows.Next(row);
    if (!more.ok()) return more.status();
    if (!*more) return description;
    if (row.record.versions.empty()) continue;
    const std::string& value = row.record.versions.front().value;
    if (row.key == kTablesPartition + name) description = value;
    const auto record = dynamodb::DecodeTransactionRecord(row.key, value);
    using enum dynamodb::TransactionRecord::State;
    // Finished records are many. At one moment they have no locks.
    if (record && (record->state == kCommitted || (record->state == kFinished && !catalog.generation.held)))
      committed_.insert(record->owner);
  }
}

void SavedTable::Unwrap(MergedRow& row) const {
  if (row.keyspace->name != keyspace_of_items_ || row.record.versions.empty()) return;
  auto& version = row.record.versions.front();
  std::optional<dynamodb::Row> found = dynamodb::DecodeRow(version.value);
  if (!found) return;
  version.value = std::move(found->item);
  if (found->lock) {
    auto& side = committed_.contains(found->lock->owner) ? found->lock->new_side : found->lock->old_side;
    version.value = std::move(side.item);
    version.expires_ms = side.expires_at_ms;
  }
  if (version.value.empty()) row.record.versions.clear();
}

bool SavedTable::MayUse(const std::string& table, const std::string& keyspace) {
  return keyspace == KeyspaceName(table, /*id=*/keyspace);  // which takes the end of the id
}

absl::StatusOr<std::optional<SavedTable>> SavedTable::Find(const Manifest& manifest, const std::string& name,
                                                           const std::string& as, const OnDamage& on_damage) {
  const auto is_allowed = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.'; };
  if (as.size() < 3 || as.size() > 255 || !std::ranges::all_of(as, is_allowed))
    return absl::InvalidArgumentError(
        "the name of a table must have 3 to 255 letters, digits and any of _ - .");
  SavedTable table;
  const absl::StatusOr<std::string> text = table.ReadCatalog(manifest, name, on_damage);
  if (!text.ok()) return text.status();
  if (text->empty()) return std::nullopt;
  try {
    table.catalog_ = *manifest.generation.Keyspace(kCatalogKeyspace);
    table.description_ = ParseObject(*text);
    if (Take<uint64_t>(table.description_, "format") > 2)
      return absl::UnimplementedError("a newer gyre-dynamodb wrote the description of the table " + name +
                                      "; restore it with the gyre of that release");
    if (!table.Adopt(manifest, as)) return std::nullopt;
    return table;
  } catch (const Wrong& wrong) {
    return absl::DataLossError("the description of the table " + name + " cannot be read: " + wrong.what);
  }
}

// An index keeps its id, because the items name it. False if the table's own keyspace is not in the backup.
bool SavedTable::Adopt(const Manifest& manifest, const std::string& as) {
  const auto name = Take<std::string>(description_, "name");
  const auto rename = [&](const std::string& id, const std::string& new_id) {
    const SavedKeyspace* const saved = manifest.generation.Keyspace(KeyspaceName(name, id));
    if (saved != nullptr) keyspaces_[saved->name] = KeyspaceName(as, new_id);
    return saved != nullptr;
  };
  const std::string new_id = UuidFrom(manifest.identity + " " + name + " " + as);
  if (!rename(Take<std::string>(description_, "id"), new_id)) return false;
  keyspace_of_items_ = KeyspaceName(as, new_id);
  Json indexes = Json::array();
  for (Json& index : Take<std::vector<Json>>(description_, "indexes")) {
    if (Take<State>(index, "state") == State::kDeleting) continue;
    const auto id = Take<std::string>(index, "id");
    if (!rename(id, id)) index["state"] = State::kCreating;
    indexes.push_back(std::move(index));
  }
  description_.update({{"name", as}, {"id", new_id}, {"state", State::kActive}, {"indexes", indexes}});
  return true;
}

void SavedTable::SelectKeyspaces(Generation& generation) const {
  std::erase_if(generation.keyspaces,
                [&](const KeyspaceInfo& each) { return !keyspaces_.contains(each.name); });
  for (KeyspaceInfo& keyspace : generation.keyspaces) keyspace.name = keyspaces_.at(keyspace.name);
}

absl::Status SavedTable::CheckIsFree(Client& client) const {
  const std::string name = description_["name"];
  absl::Status taken;
  const auto look = [&](const ScanRow& row) {
    const std::string other = row.key.substr(sizeof kTablesPartition - 1);
    const auto has_too = [&](const Json& index) {
      return row.values.front().bytes.find(index["id"].dump()) != std::string::npos;
    };
    if (other == name) {
      taken = NameIsTaken(name);
    } else if (KeyspaceName(other, "") == KeyspaceName(name, "") &&
               std::ranges::any_of(description_["indexes"], has_too)) {
      taken =
          absl::FailedPreconditionError("the table would share its indexes with the table " + other +
                                        "; give it a name with --as that differs in its first 40 characters");
    }
    return taken.ok();
  };
  absl::Status read =
      client.Range({.keyspace = kCatalogKeyspace, .prefix = kTablesPartition, .settled = true}, look);
  return read.ok() ? taken : read;
}

absl::Status SavedTable::Publish(Client& client, bool entries_are_whole) const {
  Json table = description_;
  bool urgent = table.contains("walk") && table["walk"].contains("urgent") && table["walk"]["urgent"] == true;
  // The items of a table with a stream have no expiry in the cluster. A walk gives them theirs.
  urgent |= table.erase("stream") > 0 && !table.value("expiry_attribute", "").empty();
  table["format"] = 1;
  for (Json& index : table["indexes"]) {
    if (!entries_are_whole && index["state"] == State::kActive) index["state"] = State::kFilling;
    urgent |= index["state"] == State::kFilling;
  }
  // A walk that was under way begins again, because its cursor is of the old keyspace.
  table["walk"] = {{"id", HexOf(RandomId())},
                   {"urgent", urgent},
                   {"start_ms", 0},
                   {"index_id", ""},
                   {"cursor", ""},
                   {"holder", ""},
                   {"lease_ms", 0}};
  if (!urgent && table["indexes"].empty()) table.erase("walk");
  const std::string name = table["name"];
  absl::Status status =
      client.Put(kTablesPartition + name, table.dump(), {.keyspace = kCatalogKeyspace, .if_version = 0})
          .status();
  return VersionFound(status) ? NameIsTaken(name) : status;
}

}  // namespace gyre::backup
