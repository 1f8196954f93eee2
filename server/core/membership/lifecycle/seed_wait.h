// Whether a new node may form a cluster, or has to wait for the cluster of its seeds.
//
// A node with seeds was probably meant to join them. If it formed a cluster of its own, it would acknowledge
// writes that they never get. But the first node of a cluster often has the same seeds as the later ones. So
// without cluster.bootstrap_expect, a node asks its seeds for kPatience, and only then forms a cluster alone.
//
// A node that is its own only seed waits, too. Its host may have been reinstalled, and then the members of
// its cluster greet it within a second. Its wait is shorter, so that it founds the cluster if it starts
// together with other new nodes.
#pragma once

#include <absl/status/status.h>
#include <optional>
#include <string>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

// Only for a node that has no layout yet.
class SeedWait {
 public:
  static constexpr Micros kPatience = Seconds(5);
  static constexpr Micros kPatienceOfOnlySeed = Seconds(3);

  // `asks_seeds` and `earlier_cluster` are as in Membership::Config.
  SeedWait(NodeId self, bool asks_seeds, bool is_only_seed, uint64_t earlier_cluster);
  // Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // Another node has a layout. This node then never begins to form a cluster, even after a restart.
  void HeardOfCluster(MembershipOutbox& out);
  // Another node has no layout either, and expects a cluster of one.
  void HeardOfFounder(NodeId node) { yields_ |= node < self_; }

  // The wait begins with the first call.
  bool MayForm(Now now);
  // Whether it forms a cluster without the nodes that it has met meanwhile.
  bool forms_alone() const { return asks_seeds_; }
  // A sentence for the operator while MayForm is false, and otherwise empty.
  std::string obstacle() const;

 private:
  NodeId self_;
  bool asks_seeds_;
  bool is_only_seed_;
  bool knows_cluster_;
  bool is_waiting_ = asks_seeds_;
  bool yields_ = false;  // It waits twice as long, so that nodes which start together form one cluster.
  std::optional<Micros> begun_;
};

}  // namespace gyre
