// Gossip: who is told what and when. It keeps the address book and the failure detector up to date.
//
// Until the cluster has formed every node says hello to everyone each second, for all must hear it of all.
// Then it does so at each round of the failure detector, to a few: so a node sends a bounded number of
// messages a second, however many nodes there are, and news is everywhere after some rounds.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/core/base/split_mix.h"
#include "server/core/membership/agreement/votes.h"
#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/former_members.h"
#include "server/core/membership/lifecycle/local_member.h"

namespace gyre {

class Gossip {
 public:
  // `seeds`: peer addresses; they may name this node, or nobody.
  Gossip(Knowledge& known, ControlPost& post, SplitMix& random, const Votes& votes, const LocalMember& local,
         FormerMembers& former, std::vector<std::string> seeds, int bootstrap_expect)
      : known_(known),
        post_(post),
        random_(random),
        votes_(votes),
        local_(local),
        former_(former),
        seeds_(std::move(seeds)),
        bootstrap_expect_(bootstrap_expect) {}
  // Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  void SetFacts(NodeFactsValue facts) { facts_ = std::move(facts); }
  const NodeFactsValue& facts() const { return facts_; }

  // One round. `answer_wanted`: the members that are told shall answer at once.
  void Round(Now now, bool answer_wanted, const std::string& stop_claimed_by, MembershipOutbox& out);
  // Each round does this, too.
  void PersistBookIfChanged(MembershipOutbox& out);
  Instant next_round() const { return round_at_; }
  // Says hello to the seeds that no known node answers for, once a second.
  void GreetSeeds(Now now, MembershipOutbox& out);

  // False unless the hello is of the newest process of its sender.
  bool IsCurrent(Now now, control::Peer from, const control::Hello& hello, MembershipOutbox& out);
  // Takes what it says of nodes and their heartbeats. REQUIRES: IsCurrent.
  void Merge(Now now, const control::Hello& hello, MembershipOutbox& out);
  // Sends this node's layouts to a sender that is behind, or asks for those of one that is ahead. True: both
  // have the same.
  bool CompareLayouts(Now now, control::Peer from, const control::Hello& hello, MembershipOutbox& out);
  void Answer(control::Peer from, const control::Hello& asked, MembershipOutbox& out);

  // Between rounds, for news that should not wait.
  void WantLayout(Now now, NodeId peer, MembershipOutbox& out);
  void AskForEpoch(const std::set<NodeId>& nodes, MembershipOutbox& out);
  void TellSteps(MembershipOutbox& out);
  void TellThatAllIsHandedOver(Now now, MembershipOutbox& out);

 private:
  control::Hello MakeHello(bool answer_wanted);
  control::Hello HelloWith(std::vector<NodeInfoValue> known, bool answer_wanted);
  control::Hello SmallHello(bool answer_wanted);
  control::Hello HelloWithNews(Now now, bool answer_wanted);
  void Watch(Now now);
  void TellSome(Now now, bool answer_wanted, MembershipOutbox& out);

  Knowledge& known_;
  ControlPost& post_;
  SplitMix& random_;
  const Votes& votes_;
  const LocalMember& local_;
  FormerMembers& former_;
  std::vector<std::string> seeds_;
  int bootstrap_expect_;
  NodeFactsValue facts_;
  std::pair<uint64_t, bool> watched_;  // the epoch whose members are watched, and whether data moved then
  bool brief_ = false;                 // as in Hello
  Instant counts_at_;                  // when a brief hello next carries the counts of others
  Instant round_at_;
  Instant greet_at_;
  Instant wanted_at_;  // not before this a layout is asked for again
};

}  // namespace gyre
