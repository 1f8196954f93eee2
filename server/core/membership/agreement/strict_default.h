// Makes the keyspaces strict that are sloppy only because releases before 0.8 made every keyspace so.
//
// A layout does not say why a keyspace is sloppy, and must stay readable for a node that is downgraded. So
// each node stores one mark instead, which says that every sloppy keyspace of its cluster was *chosen* to be
// so. A node has the mark if it has founded the cluster with 0.8 or later, if it has seen a layout without
// any sloppy keyspace, or if it has heard that a member has the mark.
//
// If all members report that they lack it, one of them makes all keyspaces strict. Every node that sees this
// layout gets the mark before it sees the next one. So the change happens once, and a later --sloppy stays.
#pragma once

#include <absl/status/status.h>
#include <string>
#include <vector>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

// It sets Knowledge::sloppy_is_chosen, which gossip reports. Not thread-safe.
class StrictDefault {
 public:
  // The stored entry of the mark.
  static std::string Key() { return MembershipKey("strict-default"); }

  explicit StrictDefault(Knowledge& known) : known_(known) {}
  // Call it after the layouts were loaded.
  void Load(const Persisted& persisted);
  // Call it when a layout has become active, and before each round of gossip.
  void Update(MembershipOutbox& out);

  // Whether the newest layout should be followed by one with strict keyspaces. REQUIRES: known.view().
  static bool IsDue(const Knowledge& known);

 private:
  Knowledge& known_;
  std::vector<std::string> sloppy_;  // in the last layout, while the node lacks the mark
};

}  // namespace gyre
