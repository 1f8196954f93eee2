// What a restore was asked for: which generation, and which part of it under which name.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/backup/repository/repository.h"

namespace gyre::backup {

struct Selection {
  std::vector<std::string> only;  // names of keyspaces in the backup; empty: all
  std::string as;                 // the name that the one keyspace or the table gets; empty: its own
  std::string table;              // instead of `only`: a DynamoDB table
  // At most one of these two. Without them it is the newest generation that has what is selected.
  std::optional<uint64_t> generation;
  std::optional<uint64_t> at_ms;  // the newest of that time or before, since 1970
  std::string prefix = {};        // Only keys that begin with it.
  bool no_expiry = false;  // Values never expire, so those that have expired since the backup come back.
};

// The generations that may be meant, the newest first; at least one. They point into `history`.
// INVALID_ARGUMENT: none fits, or the selection makes no sense.
// DATA_LOSS: one whose head is damaged may be meant.
absl::StatusOr<std::vector<const Generation*>> Candidates(const ObjectStore& store, const History& history,
                                                          const Selection& selection);

// Takes the keyspaces out that `only` does not name, and renames the one that is left.
void SelectKeyspaces(const Selection& selection, Generation& generation);

// Tells the restores of different parts apart, whatever the order of `only`. Empty for a whole backup.
std::string IdOfSelection(const Selection& selection);

}  // namespace gyre::backup
