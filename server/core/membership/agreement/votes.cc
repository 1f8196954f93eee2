// Answers the two phases of Paxos, and keeps a node that has lost its votes from voting.
#include "server/core/membership/agreement/votes.h"

#include <utility>

#include "server/core/layout/layout_line.h"

namespace gyre {
namespace {

// A node that promised to vote about an abort waits so long for the vote itself before it commits itself to
// the newest layout. Without that a voter that is asked first could be bound by its vote while the others go
// on, and neither side have its majority while some voter is away.
constexpr Duration kAbortPromise = Seconds(2);
// A node that lost its store takes no part in a unanimous round before this. By then whatever its last life
// sent has arrived or is lost, and nodes that are no members have told it of any later layout.
constexpr Duration kQuarantine = Seconds(5);

}  // namespace

absl::Status Votes::Load(const Persisted& persisted) {
  if (known_.view()) acceptor_.base = {known_.epoch(), known_.view()->digest};
  // A vote about an older base is settled. One about a newer base would mean that its layout was lost.
  absl::Status status = LoadOne(persisted, "acceptor", DecodeAcceptor, [&](AcceptorState state) {
    if (state.base != acceptor_.base) return state.base.epoch < known_.epoch();
    acceptor_ = std::move(state);
    return true;
  });
  status.Update(LoadOne(persisted, "round", DecodeRound, [&](uint64_t round) {
    round_ = round;
    return true;
  }));
  status.Update(LoadOne(persisted, "abstains", DecodeAbstention, [&](Abstention abstention) {
    abstention_ = abstention;
    return true;
  }));
  return status;
}

// If its store was lost, so were those of all others: nothing is left that it could contradict.
void Votes::Formed() {
  if (abstention_) abstention_ = Abstention{.known = true};
}

void Votes::LayoutChanged(bool taken_over, MembershipOutbox& out) {
  acceptor_ = {
      .base = {known_.epoch(), known_.view()->digest}, .promised = {}, .accepted_ballot = {}, .accepted = {}};
  abort_promised_at_.reset();
  HeardOfEpoch(known_.self(), known_.epoch(), out);
  // Under the new id nobody has voted yet.
  if (taken_over && Abstains()) VotesReturn(known_.epoch() - 1, out);
  if (abstention_) out.persists.push_back({MembershipKey("abstains"), EncodeAbstention(*abstention_)});
}

Ballot Votes::NextBallot(Now now, bool unanimous, MembershipOutbox& out) {
  // Above the ballots that this node, or all who promised them, may have forgotten.
  if (unanimous || Abstains()) round_ = std::max(round_, now.wall_ms);
  round_ = NextRound(round_, unanimous);
  // Durable before it is used, so that no later life uses this ballot for another layout.
  out.persists.push_back({MembershipKey("round"), EncodeRound(round_)});
  return {round_, known_.self()};
}

// Whether this node has a vote about the successor of `base`. Helps out whoever is behind, this node
// included.
bool Votes::IsMyVote(Now now, control::Peer from, LayoutBase base, bool unanimous, MembershipOutbox& out) {
  if (base.epoch > known_.epoch()) {
    post_.Send(from, control::LayoutWanted{}, out);
    return false;
  }
  if (base.epoch < known_.epoch()) {
    post_.Send(from, known_.Push(), out);
    return false;
  }
  if (!known_.view()) return false;
  if (base.digest != known_.view()->digest) {
    post_.WarnOncePerMinute(now, from.id,
                            "Node " + ToString(from.id) + " wants to change another layout of epoch " +
                                std::to_string(known_.epoch()) +
                                ": two were chosen, which must never happen. Stop one of the " +
                                "nodes and report this with the log of both.",
                            out);
    return false;
  }
  if (take_over_.under_way() || store_.unchecked()) return false;
  if (unanimous) return !Abstains() || known_.HasRunFor(kQuarantine);
  if (!known_.IsVoter()) return false;
  if (!Abstains()) return true;
  post_.WarnOncePerMinute(
      now, known_.self(),
      "This node skips the vote on the next layout, epoch " + std::to_string(known_.epoch() + 1) +
          ", because it may have voted on it before its store was lost. No action is needed.",
      out);
  return false;
}

// A voter that lost its store during the movement may have been committed, and may not have heard so since.
bool Votes::MayAbort() const {
  return !known_.moves.committed() && !(abstention_ && abstention_->through >= known_.view()->layout.fence);
}

bool Votes::IsSuccessor(const Layout& layout) const {
  return CheckSuccessor(known_.view()->layout, layout).ok() && MakeView(layout).ok();
}

// While data moves to the newest layout its successor aborts that or carries it on; afterwards it can be no
// abort.
bool Votes::MayAccept(const Layout& layout) const {
  if (!IsSuccessor(layout)) return false;
  if (!known_.moves.moving()) return !layout.begins_abort();
  if (layout.move_digest != 0) return true;
  return MayAbort() && IsAbortOf(known_.view()->layout, known_.moves.other()->layout, layout);
}

bool Votes::IsBound(Now now) const {
  if (!known_.moves.moving() || known_.moves.AbortIsImpossible()) return false;
  // A voter that may not help to abort commits itself, so that one of the two outcomes gets its majority.
  if (known_.moves.must_go_back() && (!known_.IsVoter() || MayAbort())) return true;
  if (!known_.IsVoter()) return false;
  // What it accepted last may have taken the place of an abort that it accepted before.
  const bool helped_to_abort = acceptor_.accepted.has_value();
  const bool asked = abort_promised_at_ && now.steady - *abort_promised_at_ < kAbortPromise;
  return helped_to_abort || asked || Abstains();
}

// A node that lost its store, or a part of it, has forgotten its votes. Whatever was chosen by one of them
// was also voted for by another of the voters, who therefore knows that layout's base: so it votes again
// about what follows a layout that none of enough other voters knew yet.
bool Votes::Abstains() const {
  return abstention_ && (!abstention_->known || known_.epoch() <= abstention_->through);
}

void Votes::HeardOfEpoch(NodeId from, uint64_t epoch_there, MembershipOutbox& out) {
  if (!abstention_ || abstention_->known || !known_.view()) return;
  const std::vector<NodeId>& voters = known_.view()->layout.voters;
  if (!std::ranges::binary_search(voters, from)) return;
  // A voter that has lost its own store has forgotten which layouts it knew.
  const auto said = known_.book.nodes().find(from);
  if (from != known_.self() && said != known_.book.nodes().end() && !said->second.facts.layout_vote_lost)
    heard_voters_.insert(from);
  // Where nobody else votes there is nothing to contradict.
  if (voters.size() > 1) abstention_->through = std::max({abstention_->through, epoch_there, known_.epoch()});
  // With this node they are as many as no majority with this node can do without.
  const size_t enough = std::min(voters.size() + 1 - Majority(voters.size()), voters.size() - 1);
  abstention_->known = heard_voters_.size() >= enough;
  if (!abstention_->known) return;
  out.persists.push_back({MembershipKey("abstains"), EncodeAbstention(*abstention_)});
}

// Nobody who remains knows a layout after that of `after_epoch`.
void Votes::VotesReturn(uint64_t after_epoch, MembershipOutbox& out) {
  abstention_ = Abstention{.through = after_epoch, .known = true};
  out.persists.push_back({MembershipKey("abstains"), EncodeAbstention(*abstention_)});
}

void Votes::PersistVote(MembershipOutbox& out) const {
  out.persists.push_back({MembershipKey("acceptor"), EncodeAcceptor(acceptor_)});
}

bool Votes::Receive(Now now, control::Peer from, const control::Prepare& prepare, MembershipOutbox& out) {
  if (!IsMyVote(now, from, {prepare.base_epoch, prepare.base_digest}, prepare.unanimous, out)) return false;
  // Or the sender knows that data moves no more: then it asks again.
  const bool about_abort = known_.moves.moving() && !prepare.carries_on;
  if (about_abort && !MayAbort()) {
    post_.Send(from, control::LayoutWanted{}, out);
    return false;
  }
  const Ballot before = acceptor_.promised;
  // This node's own attempts may have reached voters that have lost their stores since.
  if (prepare.unanimous && from.id != known_.self() && round_ > prepare.ballot.round)
    acceptor_.promised = std::max(acceptor_.promised, Ballot{round_, known_.self()});
  control::Prepared answer = acceptor_.Step(prepare);
  answer.remembers = prepare.unanimous && known_.IsVoter() && !Abstains();
  const bool stands_back = prepare.unanimous && answer.promised && from.id != known_.self();
  if (acceptor_.promised != before) PersistVote(out);
  round_ = std::max(round_, acceptor_.promised.round);
  if (about_abort && answer.promised) abort_promised_at_ = now.steady;
  post_.Send(from, std::move(answer), out);
  return stands_back;
}

void Votes::Receive(Now now, control::Peer from, const control::Accept& accept, MembershipOutbox& out) {
  if (!IsMyVote(now, from, {accept.base_epoch, accept.base_digest}, accept.unanimous, out)) return;
  if (!MayAccept(accept.layout)) {
    if (known_.moves.moving()) post_.Send(from, control::LayoutWanted{}, out);  // it may know that it is over
    return;
  }
  const Ballot before = acceptor_.accepted_ballot;
  const control::Accepted answer = acceptor_.Step(accept);
  if (acceptor_.accepted_ballot != before) PersistVote(out);
  if (accept.unanimous && answer.accepted && Abstains()) VotesReturn(known_.epoch(), out);
  round_ = std::max(round_, acceptor_.promised.round);
  post_.Send(from, answer, out);
}

}  // namespace gyre
