// Membership: how nodes find each other, form one cluster, and agree on the line of layouts.
//
// Driven and never drives: no clock, thread, socket or file. The same inputs at the same times give the same
// outbox. NOT thread-safe: one control loop owns it. What it hands out through `view` is immutable and may be
// shared.
//
// Forming: every node gossips to its seeds. A node that knows exactly K = bootstrap_expect nodes, all naming
// the same K, durably promises to form a cluster of just these, and promises nothing else ever; with the
// promises of all K the first layout is a pure function of them. So two clusters never form out of
// overlapping nodes. Changing: a layout's successor is chosen by a single-decree Paxos among its voters
// (Lamport, "Paxos Made Simple"). Moving: a layout that moves data is active beside its base until enough
// members have taken their steps (membership_moves.h). Lasting losses: nodes that never return are given up
// by such a successor; where a majority is gone, the others take over (membership_take_over.cc).
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/status/status.h>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/layout/layout.h"
#include "server/core/membership/failure_detector.h"
#include "server/core/membership/membership_book.h"
#include "server/core/membership/membership_change.h"
#include "server/core/membership/membership_codec.h"
#include "server/core/membership/membership_formation.h"
#include "server/core/membership/membership_leavers.h"
#include "server/core/membership/membership_messages.h"
#include "server/core/membership/membership_moves.h"
#include "server/core/membership/membership_paxos.h"
#include "server/core/membership/membership_twin.h"

namespace gyre {

// Everything membership wants done, in order. Filled by its methods, emptied by the control loop.
struct MembershipOutbox {
  struct Send {
    std::string to_address;
    control::Message message;
  };
  // Keys begin with kMetaMembership. Decisions must be durable, in order, before anything else in this outbox
  // is acted on and before the next input. What is none may become so later: who is known must not keep a
  // node from speaking while its disk takes no writes.
  struct Persist {
    std::string key;
    std::string value;
    bool decision = true;
  };
  struct Answer {
    uint64_t ticket;
    absl::Status status;
    std::shared_ptr<const View> view;  // when OK: one that holds the change
  };
  std::vector<Persist> persists;
  std::vector<Send> sends;
  std::vector<Answer> answers;
  std::vector<std::string> log;        // sentences for the log: what changed, what it waits for
  std::vector<std::string> warnings;   // the same of what is wrong, and what an operator must do
  std::optional<Layouts> new_layouts;  // set when something about the active layouts has changed
  std::string removed;                 // not empty: this node must end, and why
  // Not 0: another process of this node had this generation, and has ended. The store may lack what that one
  // confirmed, so this node must begin anew: with a store that fills, and a later generation. Said until
  // then.
  uint64_t outlived = 0;
  // Not empty: the store is an older copy, and this is how that showed. This node must begin anew with a
  // store that fills. Until then membership does nothing.
  std::string older_copy;
};

class Membership {
 public:
  static constexpr size_t kChangesMax = 64;  // that wait at one node; beyond: RESOURCE_EXHAUSTED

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
  };
  // `persisted`: what Persist wrote in earlier lives, by key. When that cannot be read `*status` is DATA_LOSS
  // (or UNIMPLEMENTED, if a later version wrote it), and this object is good for nothing.
  Membership(Config config, const std::map<std::string, std::string>& persisted, absl::Status* status);

  // What is to be persisted, as a key and its value, by a node that belongs to a cluster when its store was
  // lost or lacks something: it may not remember its votes, and gives none that could contradict them.
  static std::pair<std::string, std::string> VotesForgotten();

  void Step(Now now, const control::Message& message, MembershipOutbox& out);
  // Answered by its deadline. OK: the change is in the answer's view and all later ones. An error of Apply:
  // it cannot be made. UNAVAILABLE: nothing was changed. UNKNOWN: it may yet take effect. RESOURCE_EXHAUSTED:
  // too many changes wait.
  void Change(Now now, LayoutChange change, MembershipOutbox& out);
  void Tick(Now now, MembershipOutbox& out);  // gossip, retries, deadlines, steps
  Micros next_deadline() const;               // when Tick has something to do
  // The lane heard that `peer` knows more of the layouts.
  void WantLayout(Now now, NodeId peer, MembershipOutbox& out);

  void SetFacts(NodeFactsValue facts) { facts_ = std::move(facts); }  // layout_epoch is filled in here
  void SetLaneSteps(LaneSteps steps) { lane_ = steps; }               // looked at by the next Step or Tick

  // The newest active layout, or nullptr before the cluster has formed (or this node has heard of it).
  const std::shared_ptr<const View>& view() const { return moves_.view(); }
  const Layouts& layouts() const { return moves_.layouts(); }
  // How far the members are known to be with the newest layout, if it moves data.
  std::vector<control::MemberStep> steps() const { return moves_.steps(); }
  // While data moves, one sentence: who is waited for, with which step. Otherwise empty.
  std::string progress() const { return moves_.moving() ? moves_.Progress() : ""; }
  std::vector<NodeId> awaited() const { return moves_.Awaited(); }  // the nodes that it names
  // This node has promised a take-over that has not ended. Meanwhile it hears only the kept nodes.
  bool taking_over() const { return view() && take_over_ && !HasEnded(*take_over_); }
  // Not empty: this node was given up, or has left and handed over all it had. It has no part in the cluster
  // any more. A sentence for the operator.
  std::string removed() const;
  // This node has left, and may be stopped.
  bool may_be_stopped() const { return removal_said_ && left_in_order_; }
  // All nodes heard of, by id, this one included; remembered over restarts.
  const std::map<NodeId, NodeInfoValue>& known() const { return book_.nodes(); }
  // When a node was last heard of (a heartbeat newer than before); nullopt: never in this life.
  std::optional<Micros> last_heard(NodeId node) const { return book_.last_heard(node); }
  // It has lost its store, and with it what it voted for: it does not vote before the next layout.
  bool Abstains() const;
  // Which members this node was not told of for too long. It steers routing only.
  const FailureDetector& detector() const { return detector_; }
  // What keeps the cluster from forming; empty once it has.
  std::string obstacle() const { return view() ? "" : formation_.Obstacle(book_.nodes()); }

 private:
  // A change and what may have become of it: set when voters were asked to accept a layout with it, and
  // neither that one nor another is known to be chosen.
  struct Pending {
    struct Offer {
      uint64_t epoch = 0;
      uint64_t digest = 0;
    };
    LayoutChange change;
    std::optional<Offer> offer;
    bool unasked = false;  // nobody waits for an answer
    Micros since = {};     // when it was asked for
  };
  // A change that is made, and whose answer waits for the members that have not heard of it.
  struct Spreading {
    uint64_t ticket = 0;
    absl::Status status;
    std::shared_ptr<const View> view;
    Micros deadline;  // the caller's
    std::set<NodeId> unaware = {};
    std::optional<Micros> until = {};
  };
  // Something this node would do by itself, if nobody else does.
  struct Intent {
    size_t kind = 0;  // of LayoutChange::What
    uint64_t epoch = 0;
    Micros since;
  };
  struct Sender {
    NodeId id;
    const std::string& address;
  };

  absl::Status Load(const std::map<std::string, std::string>& persisted);
  NodeId self() const { return book_.self().id; }
  uint64_t epoch() const { return view() ? view()->layout.epoch : 0; }
  uint64_t cluster_id() const;
  void Settle(Now now, MembershipOutbox& out);
  void Form(Now now, MembershipOutbox& out);
  absl::Status LoadLayouts(const std::map<std::string, std::string>& persisted);
  absl::StatusOr<std::shared_ptr<const View>> CheckOther(const control::LayoutPush& push) const;
  bool Install(Now now, Sender from, const control::LayoutPush& push, MembershipOutbox& out);
  control::LayoutPush MakePush() const;
  void Announce(MembershipOutbox& out);
  void SendTo(Sender to, control::Body body, MembershipOutbox& out);
  void WarnOncePerMinute(Now now, NodeId sender, std::string sentence, MembershipOutbox& out);

  void Receive(Now now, Sender from, const control::Hello& hello, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::FormationPromise& promise, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::Prepare& prepare, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::Prepared& prepared, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::Accept& accept, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::Accepted& accepted, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::LayoutPush& push, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::LayoutWanted& wanted, MembershipOutbox& out);

  void Receive(Now now, Sender from, const control::TakeOverProposal& proposal, MembershipOutbox& out);
  void Receive(Now now, Sender from, const control::TakeOverPromise& promise, MembershipOutbox& out);

  // Whose messages are taken in (membership_admit.cc).
  bool Admit(Now now, const control::Message& message, MembershipOutbox& out);
  bool AdmitOtherCluster(Now now, const control::Message& message, MembershipOutbox& out);
  bool Shuns(const control::Message& message) const;

  // Going on without a majority (membership_take_over.cc).
  bool OutlivesPromise(NodeId from, const Layout& layout) const;
  void BeginTakeOver(Now now, std::vector<NodeId> kept, uint64_t above_round, MembershipOutbox& out);
  void AskKept(MembershipOutbox& out);
  void TendTakeOver(Now now, MembershipOutbox& out);
  void AnswerTakeOver(absl::Status status, MembershipOutbox& out);
  bool HasEnded(const control::TakeOverProposal& proposal) const;

  // Whether the store has what the layouts give this node (membership_store.cc).
  void CheckStore();
  bool StopsAsOlderCopy(MembershipOutbox& out);
  void WarnOfIgnoredSettings(MembershipOutbox& out);

  // Votes (membership_votes.cc).
  bool IsMyVote(Now now, Sender from, LayoutBase base, bool unanimous, MembershipOutbox& out);
  bool IsVoter() const;
  bool HasRunFor(Micros time) const;
  bool MayAbort() const;
  void VotesReturn(uint64_t after_epoch, MembershipOutbox& out);
  bool IsSuccessor(const Layout& layout) const;
  bool MayAccept(const Layout& layout) const;
  bool IsBound(Now now) const;
  void NoteWhatVotersKnow(NodeId from, uint64_t epoch, MembershipOutbox& out);
  void PersistVote(MembershipOutbox& out) const;

  // Steps, and who has left (membership_steps.cc).
  void Advance(Now now, MembershipOutbox& out);
  void Retired(Now now, MembershipOutbox& out);
  void LearnSteps(const std::vector<control::MemberStep>& steps);
  void PersistOther(MembershipOutbox& out) const;
  void PersistSteps(MembershipOutbox& out) const;
  void TellSteps(MembershipOutbox& out);
  bool HasLeft(NodeId node) const;
  void ForgetLeavers(Now now);
  void NoteLeavers(Now now);
  void NoteTurnedBack(Now now);
  void HeardOfLeavers(Now now, const control::Hello& hello);
  void NoticeRemoval(Now now, MembershipOutbox& out);
  void SayThatAllIsHandedOver(Now now, MembershipOutbox& out);

  // Whether it belongs to the cluster, after a start (membership_start.cc).
  void DoubtThatItBelongs();
  void HeardWhatItKnows(Now now, NodeId from, const control::Hello& hello);
  bool AsksWhetherItBelongs(Now now) const;
  void AwaitWhoKnows(Now now, MembershipOutbox& out);

  // Another process of this node (membership_twin.cc).
  void HeardOfItself(Now now, const control::Hello& hello, MembershipOutbox& out);

  // What nobody asked for (membership_unasked.cc).
  void DoUnasked(Now now, MembershipOutbox& out);
  void TellOfUnasked(const absl::Status& status, MembershipOutbox& out);
  std::optional<LayoutChange::What> Unasked(Now now) const;
  std::optional<LayoutChange::What> Join(Now now) const;
  size_t RankAmongLiving() const;

  // Gossip (membership_gossip.cc).
  void Gossip(Now now, MembershipOutbox& out);
  void Watch(Now now);
  void TellSome(Now now, MembershipOutbox& out);
  void TellPromise(MembershipOutbox& out);
  void GreetSeeds(Now now, MembershipOutbox& out);
  control::Hello MakeHello(bool answer_wanted);

  // Proposing (membership_propose.cc).
  void Propose(Now now, MembershipOutbox& out);
  absl::StatusOr<Layout> Wanted(const LayoutChange::What& what) const;
  std::vector<NodeId> AskedUnanimously(const Layout& wanted) const;
  bool IsTimeForUnanimity(Now now, const Layout& wanted) const;
  void AskVoters(Now now, MembershipOutbox& out);
  void Heed(Now now, Proposer::Verdict verdict, MembershipOutbox& out);
  void AnswerFirst(absl::Status status, MembershipOutbox& out);
  void JudgeOffer(MembershipOutbox& out);
  void Expire(Now now, MembershipOutbox& out);
  absl::Status StatusAtDeadline(const Pending& pending) const;
  uint64_t Random();

  // Answers that wait for the other members (membership_spread.cc).
  void AnswerWhenKnown(const LayoutChange& asked, absl::Status status);
  void HeardOfEpoch(NodeId from, uint64_t epoch);
  void TendSpreading(Now now, MembershipOutbox& out);

  Config config_;
  AddressBook book_;
  Formation formation_;
  FailureDetector detector_;
  std::pair<uint64_t, bool>
      watched_;  // whose members detector_ watches: epoch, and whether the one before, too
  NodeFactsValue facts_;
  LaneSteps lane_;
  Moves moves_;
  uint64_t handed_out_ = 0;                  // the stamp of the layouts that were last handed out
  AcceptorState acceptor_;                   // for the newest layout's successor
  std::optional<Micros> abort_promised_at_;  // an abort of the newest layout asked for this node's promise
  std::optional<Micros> bound_since_;        // it would have committed itself to the newest layout since then
  std::optional<Abstention> abstention_;     // since its store was lost
  std::set<NodeId> heard_voters_;            // that said in this life which layout they know
  Leavers leavers_;
  bool left_in_order_ = false;  // in this life it was a member of the layout before one that it leaves with
  bool late_said_ = false;      // that it was not
  bool handed_over_ = false;    // it has left, and nothing is with it that others lack; durable
  bool others_know_ = false;    // one of them has said so
  Micros ends_at_;              // whether they do or not
  bool removal_said_ = false;
  std::optional<Micros> confirm_at_;  // when this node answers clients though nobody said that it belongs
  std::set<NodeId> agreeing_;         // who knows no later layout, in this life
  Twin twin_;

  std::optional<control::TakeOverProposal> take_over_;  // the last one that this node promised; durable
  std::map<NodeId, uint64_t> kept_epochs_;  // where this node collects promises: who gave one, and its epoch
  std::optional<Micros> take_over_at_;      // when it asks again, or begins an attempt of its own
  std::optional<LayoutChange> take_over_asked_;  // the operator's, until it is answered

  std::vector<std::shared_ptr<const View>> held_;  // one or two layouts by which the store has all its rows
  uint64_t checked_stamp_ = 0;                     // of the layouts that held_ was last compared with
  bool filling_ = false;
  bool unchecked_ = false;  // the store may be an older copy, which has forgotten votes
  std::string older_copy_;  // as in the outbox
  bool settings_compared_ = false;

  std::deque<Pending> changes_;       // the first is being worked on
  std::optional<Proposer> proposer_;  // of the first change
  Micros retry_at_;                   // when proposer_ asks again, or gives way to the next attempt
  int refusals_ = 0;                  // in a row
  uint64_t round_ = 0;                // the highest ballot round used or seen
  uint64_t random_state_;
  std::deque<Spreading> spreading_;
  Micros ask_epochs_at_;

  std::deque<control::Body> to_self_;  // a node talks to itself as to others; handled before a method returns
  std::optional<Intent> intent_;
  Micros moves_at_;   // when to look at the lane's steps
  Micros wanted_at_;  // not before this a layout is asked for again
  Micros gossip_at_;
  Micros greet_at_;  // seeds
  std::string obstacle_said_;
  std::string unasked_said_;
  absl::flat_hash_map<NodeId, Micros> said_at_;  // about whom the log was told, in the last minute
};

}  // namespace gyre
