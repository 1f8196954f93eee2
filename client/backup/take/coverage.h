// Which rows the members of a cluster hold, and so what a backup gets from them. Pure functions.
#pragma once

#include <bitset>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client/backup/format/manifest_parts.h"
#include "ring/replication.h"

namespace gyre::backup {

class Coverage {
 public:
  explicit Coverage(ClusterInfo cluster);

  // The names of the keyspaces in which a write can be missed that W nodes of some group have confirmed, if
  // the members `unread` are not read. A member that was given up or that refills has lost its copies, and
  // counts, too.
  std::vector<std::string> MayMissWrites(const std::set<std::string>& unread) const;

  // The rows that the ring gives the node, ascending. All rows for one that is leaving.
  std::vector<Stretch> RowsOf(const std::string& node) const;

  // Which of some evenly spaced tokens it holds, in any keyspace.
  using Sample = std::bitset<1024>;
  Sample SampleOf(const std::string& node) const;

 private:
  size_t MostOnOneKey(const Replication& group, bool has_fallbacks, const std::vector<NodeId>& nodes) const;
  bool MayBeQuorum(const KeyspaceInfo& keyspace, const std::vector<NodeId>& nodes, size_t leavers) const;

  const ClusterInfo cluster_;
  const absl::StatusOr<Ring> ring_;
};

// Two replicas that are read at once both send their rows. One that comes later skips them. So a node waits
// while others are the first to read more than half of its rows. Of three nodes, one is read first, and then
// the other two together.
bool MayBeginReading(const Coverage::Sample& node, const Coverage::Sample& begun,
                     const Coverage::Sample& ended);

}  // namespace gyre::backup
