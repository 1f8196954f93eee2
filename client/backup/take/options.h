// What an operator can say about a backup.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "client/backup/cluster_access.h"
#include "client/backup/repository/owner.h"
#include "client/backup/repository/repository.h"

namespace gyre::backup {

struct TakeOptions {
  ClusterAccess cluster;
  bool verify = false;            // all rows of the nodes are read, and all chunks that are used again
  std::set<std::string> without;  // members, by id, that are not read, whatever that misses
  bool skip_down = false;         // so are those that stay away, if no write is missed or a region is away
  // For a member that is away. Unset: the timeout of a call at the start, and five minutes later on.
  std::optional<std::chrono::milliseconds> wait;
  bool hold = true;    // pause writes, for a consistent snapshot
  bool adopt = false;  // the repository passes to this cluster, if it is another's
  absl::Duration claim_timeout = ClaimOptions().timeout;
  RetentionChange retention;
  // Asked before the repository's retention is shortened. If it returns false, the longer one stays.
  std::function<bool(const std::string& harm)> may_shorten = [](const std::string&) { return false; };
  Progress progress = ShowNothing;
};

}  // namespace gyre::backup
