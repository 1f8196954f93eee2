// Which nodes of a generation may be believed when they lack a row.
//
// A node erases tombstones only below its cut of all. So a full replica whose cut has reached the cut of all
// of each other one is *current*: it has seen every delete that they have forgotten.
#pragma once

#include <span>
#include <vector>

#include "client/backup/format/manifest_parts.h"

namespace gyre::backup {

// Nodes are named by their index in `nodes`, which outlives this.
class CurrentReplicas {
 public:
  explicit CurrentReplicas(std::span<const NodeManifest> nodes);

  // REQUIRES: `position` is not before the last one.
  void MoveTo(Position position);
  // The node counts as no full replica up to `last`, because some of its rows cannot be read.
  void Doubt(size_t node, Position last);

  // These are about the position.
  bool Has(size_t node) const { return full_[node] && nodes_[node].stable_cut >= cut_; }
  // The lowest of their cuts; 0 without full replicas.
  Timestamp cut() const { return cut_; }
  // Up to here the answers stay the same.
  Position good_until() const { return *good_until_; }

 private:
  const std::span<const NodeManifest> nodes_;
  std::vector<std::vector<Stretch>>
      complete_;  // of each node, the last first; those that were passed are gone
  std::vector<std::optional<Position>> doubted_until_;
  std::vector<bool> full_;
  Timestamp cut_;
  std::optional<Position> good_until_;
};

}  // namespace gyre::backup
