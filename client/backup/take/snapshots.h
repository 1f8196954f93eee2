// The snapshots of all members: it waits for members that are away, and holds writes so that all snapshots
// are of one moment.
//
// Threads: one at a time.
// Errors:  UNAVAILABLE: a member stays away. RESOURCE_EXHAUSTED: another backup reads it.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "client/admin/admin_backup.h"
#include "client/backup/take/options.h"

namespace gyre::backup {

using NodeStreams = std::map<std::string, std::unique_ptr<NodeBackup>>;  // by id; each has its head

// Whether a call has failed because its node is stopped or cannot be reached.
bool MeansAway(const absl::Status& status);
absl::Status AboutNode(const std::string& node, const absl::Status& status);

// The status of the cluster. With `options.wait` it is asked for that long.
absl::StatusOr<ClusterInfo> AwaitCluster(const TakeOptions& options);

// What the snapshots are of.
struct Moment {
  ClusterInfo cluster;             // just before them
  absl::Time begun;                // before the first snapshot, by SteadyNow
  uint64_t last_ms = 0;            // after the last one, by the cluster's time
  std::set<std::string> nodes;     // that have one
  std::set<std::string> left_out;  // the other members
  bool wants_hold = false;
  bool held = false;
};

class Snapshots {
 public:
  // `options` outlives it.
  Snapshots(const TakeOptions& options, const ClusterInfo& cluster, uint32_t chunk_rows);

  absl::StatusOr<NodeStreams> Take();
  // With `skip_down` it goes on without the nodes whose streams have broken. False if that could miss a
  // write.
  bool LeaveOut(const std::set<std::string>& broken);
  // New snapshots of those nodes. It takes new ones of all members where that is needed to miss no write. In
  // the first hour it also does so to keep the one moment.
  absl::StatusOr<NodeStreams> Renew(const std::set<std::string>& broken);

  const Moment& moment() const { return moment_; }

 private:
  absl::StatusOr<NodeStreams> Repeat(const std::set<std::string>& broken, std::chrono::milliseconds patience);
  absl::StatusOr<NodeStreams> Try(const std::set<std::string>& broken, bool may_skip);
  bool MayRenewAlone(const ClusterInfo& now, const std::set<std::string>& broken) const;
  bool CanDoWithout(std::set<std::string> nodes) const;
  absl::StatusOr<NodeStreams> Connect(const ClusterInfo& now, const std::set<std::string>& ids, bool may_skip,
                                      Moment& next) const;

  const TakeOptions& options_;
  const uint32_t chunk_rows_;
  ClusterAccess any_member_;
  Moment moment_;
  std::set<std::string> later_;  // nodes whose snapshots were taken after that moment
  int renewals_ = 0;
};

}  // namespace gyre::backup
