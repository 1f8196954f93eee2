// Membership: how nodes find each other, form one cluster, and agree on the line of layouts.
//
// This class only routes. It gives each input to the parts that it concerns, and tells the others when a
// layout has changed. The rules and their state are in the parts; README.md lists them.
//
// Driven and never drives: no clock, thread, socket or file. The same inputs at the same times give the same
// outbox. NOT thread-safe: one control loop owns it. What it hands out through `view` is immutable and may be
// shared.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/membership/agreement/proposals.h"
#include "server/core/membership/agreement/stop_claim.h"
#include "server/core/membership/agreement/strict_default.h"
#include "server/core/membership/agreement/succession.h"
#include "server/core/membership/agreement/upkeep.h"
#include "server/core/membership/gossip/gossip.h"
#include "server/core/membership/gossip/message_filter.h"
#include "server/core/membership/lifecycle/layout_check.h"
#include "server/core/membership/lifecycle/local_member.h"
#include "server/core/membership/lifecycle/machine_watch.h"

namespace gyre {

class Membership {
 public:
  struct Config {
    NodeInfoValue self;  // heartbeat and facts are filled in here; the generation is raised if it must be
    std::vector<std::string> seeds;  // peer addresses; may name this node, or nobody
    int bootstrap_expect = 1;        // at least 1
    uint64_t random_seed = 0;        // jitter of ballots, and whom to gossip to
    uint64_t store = 0;              // how many stores this node has lost
    bool auto_join = false;          // nodes that are no members are added by themselves
    uint64_t cluster_id = 0;         // that this node belonged to, also if its store is lost; 0: none
    bool filling = false;            // its store was lost, and the lane has yet to fill it
    bool restarted = false;          // its store was used before, and the lane has yet to check it
    bool only_joins = false;         // bootstrap_expect is 1 only by default, and there are seeds
    bool ignores_take_over = false;  // it serves even if the cluster was taken over without it
  };
  // `persisted`: what Persist wrote in earlier lives, by key. When that cannot be read `*status` is DATA_LOSS
  // (or UNIMPLEMENTED, if a later version wrote it), and this object is good for nothing.
  Membership(const Config& config, const Persisted& persisted, absl::Status* status);
  // The parts refer to each other.
  Membership(const Membership&) = delete;
  Membership& operator=(const Membership&) = delete;

  // What is to be persisted, as a key and its value, by a node that belongs to a cluster when its store was
  // lost or lacks something: it may not remember its votes, and gives none that could contradict them.
  static std::pair<std::string, std::string> VotesForgotten();

  void Step(Now now, const control::Message& message, MembershipOutbox& out);
  // Answered by its deadline. OK: the change is in the answer's view and all later ones. An error of Apply:
  // it cannot be made. UNAVAILABLE: nothing was changed. UNKNOWN: it may yet take effect. RESOURCE_EXHAUSTED:
  // too many changes wait.
  void Change(Now now, LayoutChange change, MembershipOutbox& out);
  // Answered as StopClaim::Ask says.
  void AskAboutStop(Now now, StopRequest request, MembershipOutbox& out);
  void Tick(Now now, MembershipOutbox& out);  // gossip, retries, deadlines, steps
  Instant next_deadline() const;              // when Tick has something to do
  // The lane heard that `peer` knows more of the layouts.
  void WantLayout(Now now, NodeId peer, MembershipOutbox& out) { gossip_.WantLayout(now, peer, out); }

  // Another node has a layout, even if that cannot be sent here.
  void HeardOfCluster(MembershipOutbox& out) { bootstrap_.OnExistingCluster(out); }

  void SetFacts(NodeFactsValue facts) {
    gossip_.SetFacts(std::move(facts));
  }  // layout_epoch is filled in here
  void SetLaneSteps(LaneSteps steps) { known_.lane = steps; }  // looked at by the next Step or Tick
  // This and the facts must be current when a StopQuestion is stepped.
  void SetPresence(Presence presence) { stop_claim_.SetPresence(std::move(presence)); }

  // The newest active layout, or nullptr before the cluster has formed (or this node has heard of it).
  const std::shared_ptr<const View>& view() const { return known_.moves.view(); }
  const Layouts& layouts() const { return known_.moves.layouts(); }
  // How far the members are known to be with the newest layout, if it moves data.
  std::vector<control::MemberStep> steps() const { return known_.moves.steps(); }
  // While data moves, one sentence: who is waited for, with which step. Otherwise empty.
  std::string progress() const { return known_.moves.moving() ? known_.moves.Progress() : ""; }
  std::vector<NodeId> awaited() const { return known_.moves.Awaited(); }  // the nodes that it names
  // This node has promised a take-over that has not ended. Meanwhile it hears only the kept nodes.
  bool taking_over() const { return take_over_.under_way(); }
  // Not empty: this node was given up, or has left and handed over all it had. It has no part in the cluster
  // any more. A sentence for the operator.
  std::string removed() const { return local_.WhyRemoved(); }
  // This node has left, and may be stopped.
  bool may_be_stopped() const { return local_.may_be_stopped(); }
  const LostSide& lost_side() const { return lost_side_; }
  bool IsWantedElsewhere(Instant now) const { return filter_.IsWantedElsewhere(now); }
  const StopClaim& stop_claim() const { return stop_claim_; }
  // All nodes heard of, by id, this one included; remembered over restarts.
  const std::map<NodeId, NodeInfoValue>& known() const { return known_.book.nodes(); }
  // When a node was last heard of (a heartbeat newer than before); nullopt: never in this life.
  std::optional<Instant> last_heard(NodeId node) const { return known_.book.last_heard(node); }
  // It has lost its store, and with it what it voted for: it does not vote before the next layout.
  bool Abstains() const { return votes_.Abstains(); }
  // Which members this node was not told of for too long. It steers routing only.
  const FailureDetector& detector() const { return known_.detector; }
  // What keeps the cluster from forming; empty once it has.
  std::string obstacle() const { return bootstrap_.obstacle(); }
  bool formation_needs_zones() const { return bootstrap_.needs_zones(); }

 private:
  void Receive(Now now, control::Peer from, const control::Body& body, MembershipOutbox& out);
  void ReceiveHello(Now now, control::Peer from, const control::Hello& hello, MembershipOutbox& out);
  void ReceiveLayouts(Now now, control::Peer from, const control::LayoutPush& push, MembershipOutbox& out);
  void Settle(Now now, MembershipOutbox& out);
  void Adopt(Now now, const std::optional<control::LayoutPush>& chosen, MembershipOutbox& out);
  bool Install(Now now, control::Peer from, const control::LayoutPush& push, MembershipOutbox& out);
  void Advance(Now now, MembershipOutbox& out);
  void Retired(Now now, MembershipOutbox& out);
  void CollectMemberFacts();
  bool StopsAsOlderCopy(MembershipOutbox& out);

  // Each part refers only to those above it.
  Knowledge known_;
  ControlPost post_{known_};
  SplitMix random_;

  Bootstrap bootstrap_;
  StoreCheck store_;
  LostSide lost_side_;
  LocalMember local_{known_, lost_side_};
  LayoutCheck layout_check_{known_};
  FormerMembers former_{known_};
  MachineWatch machines_{known_};

  StrictDefault strict_default_{known_};
  Succession succession_{known_, post_, bootstrap_};
  TakeOver take_over_{known_, post_, random_, bootstrap_};
  Votes votes_{known_, post_, take_over_, store_};
  Spreading spreading_{known_};
  Proposals proposals_{known_, post_, random_, take_over_, votes_, spreading_};
  Upkeep upkeep_;

  Gossip gossip_;
  MessageFilter filter_{known_, post_, bootstrap_, take_over_, votes_, lost_side_};
  StopClaim stop_claim_;

  uint64_t handed_out_ = 0;  // the stamp of the layouts that were last handed out
  Instant moves_at_;         // when to look at the lane's steps
};

}  // namespace gyre
