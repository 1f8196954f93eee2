// Whether a keyspace that is sloppy in a backup is restored as sloppy.
//
// Releases before 0.8 made every keyspace sloppy, whether or not anybody wanted that. Such a keyspace is
// restored as strict, just as an upgraded cluster makes it strict.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/backup/format/generation.h"

namespace gyre::backup {

// A backup of 0.8 does not say. But there the keyspace `default` is strict if 0.8 has formed the cluster, or
// if its operator has gone through the keyspaces. REQUIRES: `saved` has all its keyspaces.
inline bool SloppyIsChosen(const Generation& saved) {
  const SavedKeyspace* const first = saved.Keyspace("default");
  return saved.sloppy_is_chosen.value_or(saved.stops_old_prunes && first != nullptr && first->strict);
}

// Returns the names of the keyspaces that it has changed.
inline std::vector<std::string> MakeStrict(std::vector<SavedKeyspace>& keyspaces) {
  std::vector<std::string> names;
  for (SavedKeyspace& keyspace : keyspaces) {
    if (!keyspace.linearizable() && !std::exchange(keyspace.strict, true)) names.push_back(keyspace.name);
  }
  return names;
}

}  // namespace gyre::backup
