// The head of a generation: the small object that makes a backup count. It is all that a listing reads.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gyre/admin.h"

namespace gyre::backup {

// A generation stays while any of these holds.
struct Retention {
  uint64_t count = 7;                                // it is among so many newest ones
  uint64_t age_ms = uint64_t{7} * 24 * 3600 * 1000;  // it is younger
  // It is the last of its day, week or month, in so many of the latest ones that have a generation.
  uint64_t daily = 0;
  uint64_t weekly = 0;
  uint64_t monthly = 0;

  bool has_calendar() const { return daily > 0 || weekly > 0 || monthly > 0; }
  bool operator==(const Retention&) const = default;
};

// The lists of what a trimmed generation still uses, each by its SHA-256 in hexadecimal digits.
struct TrimLists {
  std::string packs;
  std::string pages;
  bool operator==(const TrimLists&) const = default;
};

struct SavedKeyspace : KeyspaceInfo {
  uint64_t keys = 0;
  // False: it may lack acknowledged writes. Too many of its replicas were not read, or it was created or
  // dropped between two snapshots.
  bool whole = true;

  bool linearizable() const { return conflict == "linearizable"; }
};

struct Generation {
  // From 1 on. 0 is the backup of a release before 0.4, which knows no `keys`, `nodes` and sizes.
  uint64_t number = 0;
  uint64_t manifest = 0;  // its id; 0 before 0.4
  uint64_t cluster_id = 0;
  uint64_t made_at_ms = 0;  // of its last snapshot, since 1970
  uint32_t chunk_rows = 0;
  bool held = false;                     // all snapshots are of one moment
  std::vector<SavedKeyspace> keyspaces;  // ascending by id
  std::vector<std::string> nodes;        // ids
  std::vector<std::string> parts;        // the SHA-256 of each node's part, and then of the list of packs
  std::vector<std::string> left_out;     // members that were not read
  uint64_t bytes = 0;                    // of its chunks, each counted once
  uint64_t added_bytes = 0;              // of those that its run has stored
  Retention retention;                   // for the repository, until a later generation has another
  bool retention_is_given = false;  // by an operator, in this backup or an earlier one; see has_retention
  bool stops_old_prunes = false;    // format 5, as of every new generation; otherwise format 3
  bool packed_apart = false;        // a pack has chunks of one keyspace only; false before 0.5
  std::optional<bool> sloppy_is_chosen;  // as ClusterInfo says; unset before 0.9
  std::optional<TrimLists> trimmed;      // set: a prune has taken keyspaces out of `keyspaces`

  // If not, nothing is pruned. Heads before 0.8 do not say whether the default values were chosen.
  bool has_retention() const { return retention_is_given || retention != Retention(); }
  bool is_old() const { return manifest == 0; }
  uint64_t keys() const;
  // nullptr: it has none.
  const SavedKeyspace* Keyspace(uint32_t id) const;
  const SavedKeyspace* Keyspace(std::string_view name) const;
  // Takes all other keyspaces out, unless `names` is empty.
  void KeepOnly(const std::vector<std::string>& names);
};

std::string EncodeGeneration(const Generation& generation);
// DATA_LOSS when it is damaged, UNIMPLEMENTED for the format of a later release. The message continues a
// sentence that begins with the object's name.
absl::StatusOr<Generation> DecodeGeneration(std::string_view text);
// The same for the first line of a manifest from before 0.4.
absl::StatusOr<Generation> DecodeOldHead(std::string_view line);

}  // namespace gyre::backup
