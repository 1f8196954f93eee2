// Restores one DynamoDB table while fronts run.
//
// Its items and index entries go into keyspaces that no description names yet, so no front touches them. The
// description is put last, and the table appears at once.
//
// The cluster has long forgotten the transactions of that time. So their locks are resolved on the way, by
// the records in the backup. The table comes back without its stream, as at DynamoDB.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "client/backup/format/json.h"
#include "client/backup/repository/merged_rows.h"
#include "client/dynamodb/format/row.h"
#include "gyre/client.h"

namespace gyre::backup {

class SavedTable {
 public:
  // Whether a table of that name could have a keyspace of that name.
  static bool MayUse(const std::string& table, const std::string& keyspace);
  // nullopt: the generation does not have it. `as` is its new name.
  // INVALID_ARGUMENT: no table can have that name. UNIMPLEMENTED: a later front has described it.
  static absl::StatusOr<std::optional<SavedTable>> Find(const Manifest& manifest, const std::string& name,
                                                        const std::string& as, const OnDamage& on_damage);

  // Leaves only the keyspaces of the table and its indexes, under their new names.
  void SelectKeyspaces(Generation& generation) const;
  // The keyspace of the descriptions, which a new cluster lacks.
  const SavedKeyspace& catalog() const { return catalog_; }

  // Leaves only the item that counts, if `row` is of the table itself.
  void Unwrap(MergedRow& row) const;

  // FAILED_PRECONDITION: a table of the cluster has the new name, or uses one of the new keyspaces.
  absl::Status CheckIsFree(Client& client) const;
  // `entries_are_whole`: each item has its entries. Otherwise the indexes are CREATING until a front has
  // walked over the table.
  absl::Status Publish(Client& client, bool entries_are_whole) const;

 private:
  SavedTable() = default;
  absl::StatusOr<std::string> ReadCatalog(Manifest catalog, const std::string& name,
                                          const OnDamage& on_damage);
  bool Adopt(const Manifest& manifest, const std::string& as);

  Json description_;  // as it will be
  SavedKeyspace catalog_;
  std::string keyspace_of_items_;  // its new name
  std::set<dynamodb::LockOwner> committed_;
  std::map<std::string, std::string> keyspaces_;  // from the names in the backup to the new ones
};

}  // namespace gyre::backup
