// The calls that a backup makes to its cluster.
//
// Threads: Connect and NoteBackup are called on several at once. Errors: as AdminClient.
#pragma once

#include <memory>

#include "client/backup/cluster_access.h"
#include "client/sdk/admin/admin_backup.h"

namespace gyre::backup {

class Members {
 public:
  virtual ~Members() = default;

  // Asks any member.
  virtual absl::StatusOr<ClusterInfo> Status() = 0;
  // The cluster's time since 1970. It makes no call. REQUIRES: Status has succeeded.
  virtual uint64_t NowMs() const = 0;
  virtual absl::StatusOr<std::unique_ptr<NodeBackup>> Connect(const NodeStatus& node,
                                                              uint32_t chunk_rows) = 0;
  // Reports a complete backup. A member that misses this learns of it by gossip.
  virtual void NoteBackup(const NodeStatus& node, std::chrono::milliseconds age) = 0;
};

// Over the network. Status also tries the members that are up in `cluster`, because an endpoint may restart.
std::unique_ptr<Members> MembersAt(ClusterAccess access, const ClusterInfo& cluster);

}  // namespace gyre::backup
