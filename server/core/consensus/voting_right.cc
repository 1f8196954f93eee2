// The states of a voter, and the saving of its reach.
#include "server/core/consensus/voting_right.h"

#include <algorithm>
#include <utility>

#include "storage/format/bytes.h"

namespace gyre {

VotingRight::VotingRight(const Replica& replica, VoterState stored)
    : replica_(replica), current_(std::move(stored)), reach_at_start_(current_.reach) {
  if (replica.refilling()) current_.forgot = true;
  durable_ = current_;
}

VotingRight::State VotingRight::state() const {
  if (forgot()) return caught_up_.empty() ? State::kAbstaining : State::kInSomeRanges;
  return durable_.forgot ? State::kSaving : State::kVoting;
}

bool VotingRight::CanVoteEverywhere() const {
  return state() == State::kVoting && !replica_.refilling() && replica_.cuts().known;
}

bool VotingRight::CanVoteOn(std::string_view row_key) const {
  if (!replica_.cuts().known || replica_.state().AwaitsRefill(row_key)) return false;
  return state() == State::kVoting || caught_up_.Contain(row_key);
}

bool VotingRight::CanServe(const Turn& turn, const peer::FetchPage& page) const {
  if (!forgot() || caught_up_.Cover(page.after, page.end)) return true;
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(ByteReader(page.after).Fixed32());
  return keyspace == nullptr || !keyspace->linearizable();
}

bool VotingRight::ExtendReachTo(const Turn& turn, Timestamp ballot) {
  if (ballot.PlusMillis(kLeaseMs / 2) > (saving_ ? current_ : durable_).reach) {
    current_.reach = std::max(current_.reach, ballot.PlusMillis(kLeaseMs));
    Save(turn);
  }
  return ballot <= durable_.reach;
}

void VotingRight::OnSaveEnded(const VoterState& saved, bool ok) {
  if (ok) durable_ = saved;
  if (saved == saving_) saving_.reset();
}

void VotingRight::RaiseReachAfterWrites(const Turn& turn, Duration interval) {
  if (commits_covered_ == replica_.commits_ended() || turn.now.steady < next_raise_at_) return;
  commits_covered_ = replica_.commits_ended();
  next_raise_at_ = turn.now.steady + interval;
  current_.reach = std::max(current_.reach.Next(), Timestamp::FromMillis(turn.time_ms));
  Save(turn);
}

void VotingRight::SaveChanges(const Turn& turn) {
  if (!saving_ && current_ != durable_ && replica_.disk().health().ok()) Save(turn);
}

Timestamp VotingRight::HeardOf(NodeId member) const {
  const auto heard = current_.heard.find(member.value);
  return heard == current_.heard.end() ? Timestamp() : heard->second;
}

bool VotingRight::OnReachHeard(const Turn& turn, NodeId member, const peer::Reach& said) {
  const bool older = !forgot() && said.of_you > reach_at_start_ &&
                     said.of_you < first_raised_to_.value_or(kTimestampInfinite);
  // As if that were saved already, so that the next vote waits until the catch-up is saved.
  if (older) current_.forgot = durable_.forgot = true;
  // With `forgot`, no report counts again. So this entry tells the next start, if that precedes the refill.
  if (older) current_.heard[turn.self.value] = std::max(said.of_you, current_.reach.Next());
  if (said.reach > HeardOf(member)) current_.heard[member.value] = said.reach;
  // The reach of a store that was lost must not look like that of a later one at the next start.
  const bool inherits = !older && said.of_you > current_.reach;
  if (inherits) current_.reach = said.of_you;
  if (older || inherits) Save(turn);
  return older;
}

void VotingRight::OnCaughtUp(const Turn& turn, Timestamp promised) {
  current_.reach = std::max(current_.reach, promised);
  // The members still report the reach of the lost store, which must not look like an older copy.
  if (std::exchange(current_.forgot, false)) first_raised_to_ = Timestamp();
  if (replica_.refilling()) {
    durable_.forgot = false;  // There are no registers, and a restart would find the mark of the refill.
  } else {
    Save(turn);
  }
}

void VotingRight::OnRefillComplete(const Turn& turn) {
  if (current_.heard.erase(turn.self.value) > 0 || forgot()) Save(turn);
}

void VotingRight::Save(const Turn& turn) {
  if (!first_raised_to_ && current_.reach > reach_at_start_) first_raised_to_ = current_.reach;
  std::erase_if(current_.heard,
                [&](const auto& each) { return !turn.layouts.HasMember(NodeId{each.first}); });
  saving_ = current_;
  turn.out.voter = current_;
}

}  // namespace gyre
