// The two roles of a single-decree Paxos that chooses the successor of one layout.
// Source: Lamport, "Paxos Made Simple", 2001, section 2.
//
// A majority is not always to be had although the nodes live: voters that lost their stores have forgotten
// their votes, and voters that read by a new layout refuse an abort that another has accepted. For that there
// is the unanimous round. It asks every node that could know or still learn the outcome of an earlier round.
// Each of them shows by its promise that it knows no successor, and ends its own attempts. So whatever was
// accepted before can be dropped, and forgotten votes do not matter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "server/core/layout/layout.h"
#include "server/core/membership/base/messages.h"

namespace gyre {

// Which layout is to be succeeded.
struct LayoutBase {
  uint64_t epoch = 0;
  uint64_t digest = 0;
  bool operator==(const LayoutBase&) const = default;
};

// What a voter must never forget while `base` has no successor.
struct AcceptorState {
  LayoutBase base;
  Ballot promised;         // votes for nothing below
  Ballot accepted_ballot;  // round 0: nothing accepted
  std::optional<Layout> accepted;
  bool operator==(const AcceptorState&) const = default;

  // Answer, and change the state if the answer is yes. A repeated message gets the same answer again. The
  // state must be durable before the answer leaves. REQUIRES: the message is about `base`.
  control::Prepared Step(const control::Prepare& prepare);
  control::Accepted Step(const control::Accept& accept);
};

// The next round after `round`. Unanimous rounds are told by their numbers, so that a voter's record of what
// it accepted shows them: those are the even ones among the numbers that a clock gives.
uint64_t NextRound(uint64_t round, bool unanimous);
bool IsUnanimousRound(uint64_t round);

// One attempt, under one ballot, to have `wanted` chosen, or what was accepted before it.
class Proposer {
 public:
  struct Plan {
    LayoutBase base;
    std::vector<NodeId> voters;  // not empty
    Ballot ballot;               // never used before, by anybody
    Layout wanted;
    bool unanimous = false;  // `voters` are then all participants, and each of them must agree
    size_t majority = 0;     // of a unanimous round: of the base's own voters
    size_t given_up = 0;     // so many nodes the base has given up
  };
  explicit Proposer(Plan plan) : plan_(std::move(plan)) {}

  enum class Verdict : uint8_t {
    kPending,
    kAccept,   // a majority promised: Request() is now an Accept, to be sent to all voters
    kRefused,  // somebody promised a higher ballot: try again with one above highest()
    kChosen,   // a majority accepted: value() is chosen for ever
  };
  // Messages of other attempts, of no voter, or that come again, change nothing.
  Verdict Step(NodeId from, const control::Prepared& answer);
  Verdict Step(NodeId from, const control::Accepted& answer);

  // What to send, and to whom: the voters that have not answered it yet.
  control::Body Request() const;
  std::vector<NodeId> Unanswered() const;

  const Layout& wanted() const { return plan_.wanted; }
  const LayoutBase& base() const { return plan_.base; }
  bool refused() const { return refused_; }
  Ballot highest() const { return highest_; }
  size_t voters() const { return plan_.voters.size(); }
  size_t majority() const { return plan_.unanimous ? voters() : Majority(voters()); }
  bool unanimous() const { return plan_.unanimous; }
  // No answer counts from now on, as after a refusal.
  void Abandon() { refused_ = true; }
  size_t answered() const { return answers_.size(); }
  // True when an Accept of `wanted` itself was, or is about to be, sent.
  bool offers_wanted() const { return value_ && value_ == plan_.wanted; }
  // It asks voters to accept a layout that none of them is bound to refuse.
  bool is_about_to_end() const { return value_ && !refused_ && !value_->begins_abort(); }
  // REQUIRES: kAccept was returned.
  const Layout& value() const { return *value_; }

 private:
  template <typename Answer>
  bool IsNews(NodeId from, const Answer& answer) const;
  Verdict Refuse(NodeId from, Ballot highest);
  size_t Yeses() const;

  Plan plan_;
  std::map<NodeId, bool> answers_;  // of this phase: yes or no
  std::optional<Layout> value_;     // set: the second phase
  Ballot accepted_ballot_;          // of `accepted_`
  std::optional<Layout> accepted_;  // the latest that any promise told of
  size_t remembering_ = 0;          // promises of voters that have not lost their votes
  Ballot highest_;
  bool refused_ = false;
};

}  // namespace gyre
