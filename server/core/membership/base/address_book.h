// The address book: who there is, as they say themselves; the later word of each node wins.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/ring.h"
#include "server/core/base/time.h"
#include "server/core/membership/base/messages.h"

namespace gyre {

// False for an entry without id or peer address, or with a text beyond NodeInfoValue::kTextBytesMax.
bool IsUsable(const NodeInfoValue& info);

class AddressBook {
 public:
  static constexpr size_t kEntriesMax = Ring::kMembersMax + 64;

  explicit AddressBook(NodeInfoValue self);

  // Takes over what an earlier life knew. This node's own generation is raised above that life's, so that the
  // newer life is believed also when the clock was set back between them.
  void Remember(const std::vector<NodeInfoValue>& nodes);
  // Takes `version` for another node that is in the book without one. So a member that is too old
  // (ring/features.h) gets no link after a restart of this node, even before its first hello.
  void RememberVersion(NodeId node, const std::string& version);
  // The same for a name, if it is valid. So a dead node keeps its name when the others restart.
  void RememberName(NodeId node, const std::string& name);
  // Takes the machines that an earlier life knew, its own included. REQUIRES: Remember was called.
  void RememberMachines(const std::map<NodeId, std::string>& names);
  // Takes a node's own word for its machine. REQUIRES: Merge has seen `sender`.
  void HeardOfMachine(const NodeInfoValue& sender);
  // Rises whenever a node's machine changes in this book.
  uint64_t machine_changes() const { return machine_changes_; }

  // Takes what was said of a node, if it is news. What others say of this node is ignored. With `forming`, a
  // peer address belongs to one node only, to the one started last: else a node that was given a new data
  // directory would count twice. (Later that must not be: addresses may be swapped while a member is away.)
  // With `stale_counts`, the row counts and partitions that the book has stay.
  void Merge(Instant now, const NodeInfoValue& info, bool forming, bool stale_counts = false);

  // As if it had never been heard of. REQUIRES: not this node.
  void Forget(NodeId node);
  // Keeps only its name, its addresses and its count of hints. So its version, for example, no longer holds a
  // feature back. REQUIRES: it is known, and not this node.
  void ForgetFacts(NodeId node);

  // This node's next heartbeat, with the facts of now.
  void Beat(Instant now, const NodeFactsValue& facts);

  const NodeInfoValue& self() const { return nodes_.at(self_); }
  const std::map<NodeId, NodeInfoValue>& nodes() const { return nodes_; }
  std::optional<Instant> last_heard(NodeId node) const;
  // nullptr when the node is not known.
  const std::string* PeerAddressOf(NodeId node) const;

  // This node first, then others; when there are more than `count`, a window that moves on from call to call.
  std::vector<NodeInfoValue> NextToTell(size_t count);
  // Up to `count` others of which all nodes should hear soon: their state has just changed, they recover, or
  // they are not in `members`. To be called once for each round.
  std::vector<NodeInfoValue> NextNews(Instant now, const Ring& members, size_t count);

  // True once after something that a restarted node should remember has changed.
  bool TakeChanged();
  // Where nodes were turned away since the book is full.
  bool full() const { return nodes_.size() >= kEntriesMax; }

 private:
  bool ClearAddress(const NodeInfoValue& info);
  void SetMachine(NodeInfoValue& node, const MachineLabel& machine);
  void FollowReboot(const MachineLabel& before, const MachineLabel& after);

  NodeId self_;
  std::map<NodeId, NodeInfoValue> nodes_;
  std::map<NodeId, Instant> heard_;
  NodeId told_;                 // the last one that NextToTell gave
  NodeId news_told_;            // the same for NextNews
  std::map<NodeId, int> news_;  // in so many more rounds
  bool changed_ = true;
  uint64_t machine_changes_ = 0;
  std::map<NodeId, uint64_t> machine_told_;  // The generation that last told this node its machine itself.
};

}  // namespace gyre
