// How the parts of membership speak: messages to nodes, and warnings that must not flood the log.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <deque>
#include <optional>
#include <string>

#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

namespace control {

// A node, and where it is reached. The address is borrowed for the length of one step.
struct Peer {
  NodeId id;
  const std::string& address;
};

}  // namespace control

class ControlPost {
 public:
  explicit ControlPost(const Knowledge& known) : known_(known) {}

  control::Peer self() const { return {known_.self(), known_.book.self().peer_address}; }

  void Send(control::Peer to, control::Body body, MembershipOutbox& out);
  // Sends nothing to a node whose address is unknown.
  void Send(NodeId to, control::Body body, MembershipOutbox& out);
  void SendToAllOthers(const control::Body& body, MembershipOutbox& out);
  // Sends the active layouts to the nodes that belong to this cluster. This node may be a copy of a disk in a
  // recovery drill, and the nodes that it has declared dead may be the production cluster. So dead nodes get
  // a layout only in reply to their own hello. After a take-over, the same holds for all non-members.
  // REQUIRES: the cluster has formed.
  void AnnounceLayout(MembershipOutbox& out);

  // A node talks to itself as to others. Such messages wait here, and are handled before the step ends.
  bool has_own() const { return !to_self_.empty(); }
  // REQUIRES: has_own().
  control::Body TakeOwn();

  // At most one warning a minute for each node.
  void WarnOncePerMinute(Now now, NodeId about, std::string sentence, MembershipOutbox& out);

 private:
  const Knowledge& known_;
  std::deque<control::Body> to_self_;
  absl::flat_hash_map<NodeId, Instant> said_at_;
};

}  // namespace gyre
