// Makes the rows of DynamoDB tables independent of the transactions and streams of their time. Pure.
//
// Suppose that a backup has a committed record, and a lock that is not released yet. If the record came back
// first, a gateway would find no lock, and let the record expire. The lock would then be undone, and half of
// the transaction with it. So neither comes back: a lock is replaced by the side that counts.
#pragma once

#include <map>
#include <set>

#include "client/backup/repository/merged_rows.h"
#include "client/backup/restore/restore_writer.h"
#include "client/common/dynamodb/format/row.h"

namespace gyre::backup {

struct TableRows {
  enum class Kind : uint8_t { kPlain, kCatalog, kItems, kEntries };
  struct Rule {
    Kind kind = Kind::kPlain;
    bool drops_expiry = false;  // The table no longer expires its rows as it did in the backup.
  };

  std::map<uint32_t, Rule> rules;  // by the keyspace's id in the backup
  std::set<dynamodb::LockOwner> committed;

  // Leaves no version in a row that is not to be restored. Returns the rule of its keyspace.
  Rule Amend(MergedRow& row) const;
};

// A RestoreWriter::Key::interpret for items. The stub of a deleted item counts as absent. An item counts as
// equal to `saved` whichever slot and index entries it names.
void InterpretLiveItem(const RestoreWriter::Version& saved, std::vector<Value>& found);

}  // namespace gyre::backup
