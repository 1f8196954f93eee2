// This node's claim to stop, which lets several nodes that want to stop take turns.
//
// A and B share keys, and both want to stop. Each first marks itself, and only then asks all members whether
// they stay. It counts only those that answer yes, and a marked node never does. Suppose that A marked itself
// last. Then B was marked, or had stopped, when A's question arrived. So A's verdict allows for B's stop.
//
// Only the claimant keeps the claim, and only in memory. So a member that has answered may restart, no two
// clocks are compared, and nothing is stored that an older release could not read.
// docs/design/restarts.md and client/cli/cluster/automation/README.md have the rest.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/local_member.h"

namespace gyre {

// An operator's request to claim this node's stop, or to release the claim.
struct StopRequest {
  static constexpr Duration kLastsMax = Seconds(2 * int64_t{3600});
  uint64_t ticket = 0;
  std::string holder = {};            // who asks; for a release, empty means whoever holds the claim
  Duration lasts = {};                // how long the claim holds if the node does not stop
  std::set<std::string> except = {};  // keyspaces that may lose their quorum
  bool replaces = false;              // it takes the claim from another holder
  bool releases = false;
};

// What only the running process knows of this node, and gossip would bring too late.
struct Presence {
  bool serves = true;                 // it is ready, and has not begun to stop
  std::vector<NodeId> unlinked = {};  // the members to which it sends no requests now
};

class StopClaim {
 public:
  static constexpr Duration kAnswerTimeout = Seconds(2);

  // `facts`: this node's current ones. `first_question`: must differ between the processes of a node.
  StopClaim(const Knowledge& known, ControlPost& post, const LocalMember& local, const NodeFactsValue& facts,
            uint64_t first_question)
      : known_(known), post_(post), local_(local), facts_(facts), question_(first_question) {}

  void SetPresence(Presence presence) { presence_ = std::move(presence); }

  // Answered by its ticket, at the first Tick after kAnswerTimeout at the latest. FAILED_PRECONDITION: the
  // node must not stop now. ABORTED: ask again at once. A claim that was granted earlier outlasts both
  // errors.
  void Ask(Now now, StopRequest request, MembershipOutbox& out);
  void Receive(control::Peer from, const control::StopQuestion& question, MembershipOutbox& out);
  void Receive(Now now, NodeId from, const control::StopAnswer& answer, MembershipOutbox& out);
  // To be called at least once in each round of gossip.
  void Tick(Now now, MembershipOutbox& out);
  // Answers the request that waits, if there is one.
  void Refuse(absl::Status why, MembershipOutbox& out);

  // Empty unless a claim was granted, and still holds.
  const std::string& holder() const { return holder_; }
  // Claims that ran out in this process.
  uint64_t expired() const { return expired_; }

 private:
  struct Attempt {
    StopRequest request;
    Instant deadline;
    Instant ask_again_at = {};
    std::map<NodeId, control::StopAnswer> answers = {};
    uint64_t newest_epoch = 0;  // of all answers
  };

  void Release(const StopRequest& request, MembershipOutbox& out);
  absl::Status MayAsk(const StopRequest& request) const;
  std::vector<NodeId> OtherMembers() const;
  void Proceed(Now now, MembershipOutbox& out);
  absl::Status Verdict() const;
  std::string Unfit() const;

  const Knowledge& known_;
  ControlPost& post_;
  const LocalMember& local_;
  const NodeFactsValue& facts_;
  Presence presence_;
  uint64_t question_;  // the number of the latest attempt
  std::optional<Attempt> attempt_;
  std::string holder_;
  Duration left_ = {};  // of the granted claim, at counted_at_
  Instant counted_at_;
  uint64_t expired_ = 0;
};

}  // namespace gyre
