// The stages from no vote to a vote.
#include "server/core/movement/voter_recovery.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "ring/replication.h"
#include "server/core/layout/neighbours.h"

namespace gyre {
namespace {

bool DifferOnlyInVoters(const Layout& before, const Layout& now) {
  return now.epoch - before.epoch <= 1 && PlaceAlike(before, now) && before.given_up == now.given_up &&
         before.former_ids == now.former_ids;
}

// REQUIRES: both are for the same ranges, in any order.
void KeepAcceptedLosses(const std::vector<RangeDuty>& former, std::vector<RangeDuty>& duties) {
  std::set<std::pair<uint32_t, Token>> accepted;
  for (const RangeDuty& duty : former) {
    if (duty.loss_accepted) accepted.emplace(duty.keyspace, duty.range.end);
  }
  for (RangeDuty& duty : duties) duty.loss_accepted |= accepted.contains({duty.keyspace, duty.range.end});
}

}  // namespace

void VoterRecovery::OnLayoutsChanged(const Turn& turn) {
  if (epoch_ != turn.view()->layout.epoch || moving_ != turn.layouts.moving()) return Plan(turn);
  if (moving_) return;
  for (const auto& [id, repair] : comparisons_)
    parts_.exchange.Ask(turn, repair);  // The Rebalance has cancelled them.
}

void VoterRecovery::Plan(const Turn& turn) {
  const View& view = *turn.view();
  epoch_ = view.layout.epoch;
  moving_ = turn.layouts.moving();
  has_registers_ = HasRegisters(view.layout);
  const std::vector<RangeDuty> former = std::exchange(duties_, {});
  // Each node that loses its store asks for a layout that changes nothing. That must not cost this one its
  // votes.
  const std::shared_ptr<const View> last = std::exchange(planned_by_, turn.view());
  const bool renewed = last != nullptr && last != turn.view() && PlaceAlike(last->layout, view.layout);
  if (!renewed) parts_.acceptor.CaughtUpIn({}, Timestamp());
  if (last == nullptr || moving_ || !DifferOnlyInVoters(last->layout, view.layout)) answers_since_ = epoch_;
  neighbours_ = NeighboursOf(view, turn.self);
  comparisons_.clear();
  question_ = 0;
  closed_ = false;
  if (!parts_.acceptor.right().forgot()) return PlanIncomingRanges(turn);
  PlanLostRanges(turn);
  if (renewed) KeepAcceptedLosses(former, duties_);
}

void VoterRecovery::PlanIncomingRanges(const Turn& turn) {
  for (const MoveTask& task : parts_.rebalance.tasks()) {
    const KeyspaceSpec& before = *turn.layouts.other->Keyspace(task.keyspace);
    if (!before.linearizable()) continue;
    const size_t need = turn.layouts.other->ReplicationOf(before).MeetingEvery(Replication::Need::kMajority);
    duties_.push_back({task.keyspace, task.range, task.before, need - (task.stays ? 1 : 0)});
  }
  stage_ = duties_.empty() ? Stage::kDone : Stage::kWaiting;
}

void VoterRecovery::PlanLostRanges(const Turn& turn) {
  const View& view = *turn.view();
  // During a rebalance it cannot tell which of the two layouts is complete.
  stage_ = has_registers_ && !moving_ && view.ring.IndexOf(turn.self) >= 0 ? Stage::kWaiting : Stage::kDone;
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    if (!keyspace.linearizable()) continue;
    const Replication replication = view.ReplicationOf(keyspace);
    for (const ReplicaRange& range : ranges_.OwnOf(turn.view(), keyspace, turn.self)) {
      std::vector<NodeId> others = replication.NodesOf(range.members);
      std::erase(others, turn.self);
      duties_.push_back(
          {keyspace.id, range, std::move(others), replication.MeetingEvery(Replication::Need::kMajority)});
      duties_.back().loss_accepted = damage_accepted_ && duties_.back().others.empty();
      duties_.back().votes = parts_.acceptor.right().CanVoteOn(RowKeyFloor(keyspace.id, range.end.value));
    }
  }
}

bool VoterRecovery::synced() const {
  if (parts_.acceptor.right().forgot()) return true;
  return !moving_ || (stage_ == Stage::kDone && parts_.acceptor.right().durable().reach >= blanket_promise_);
}

void VoterRecovery::Tick(const Turn& turn) {
  if (!parts_.acceptor.right().forgot()) damage_accepted_ = false;
  if (turn.view() == nullptr) return;
  if (!has_registers_) FinishIfNothingWasLost(turn);
  if (has_registers_ && stage_ != Stage::kDone && turn.now.steady >= advance_at_) Advance(turn);
  if (!sender_.TakeTurn(turn.now.steady)) return;
  parts_.acceptor.Tidy(turn);
  sender_.SendToSome(turn, question_, neighbours_);
}

// The sender needs no deadline, because each round of heartbeats brings a tick.
std::optional<Instant> VoterRecovery::next_deadline() const {
  return stage_ == Stage::kDone ? std::nullopt : std::optional(advance_at_);
}

void VoterRecovery::Advance(const Turn& turn) {
  advance_at_ = turn.now.steady + kRetryAfter;
  assert((question_ == 0) == (stage_ == Stage::kWaiting));
  if (stage_ == Stage::kWaiting) {
    if (moving_ ? parts_.rebalance.synced() : !parts_.replica.refilling() || GoesByRange(turn))
      Ask(turn, Stage::kAsking);
    return;
  }
  const auto is_hopeless = [&](const RangeDuty& duty) { return IsHopeless(duty, answers_, turn); };
  closed_ = closed_ && std::ranges::any_of(duties_, is_hopeless);  // A voter may have returned.
  if (!comparisons_.empty()) return;
  by_range_ = !AllAnswered(turn) || (!moving_ && parts_.replica.refilling());
  if (by_range_) return AdvanceByRange(turn);
  closed_ = std::ranges::any_of(duties_, is_hopeless);
  if (!std::ranges::all_of(duties_, [&](const RangeDuty& duty) { return IsMet(duty, answers_); })) {
    stage_ = Stage::kComparing;
    CompareNext(turn);
    return;
  }
  if (stage_ != Stage::kChecking) return Ask(turn, Stage::kChecking);
  RaiseBlanketPromise();
  parts_.acceptor.CaughtUp(turn, blanket_promise_);
  stage_ = Stage::kDone;
  question_ = 0;
}

void VoterRecovery::AdvanceByRange(const Turn& turn) {
  if (!GoesByRange(turn)) return;
  if (CompareNext(turn)) {
    stage_ = Stage::kComparing;
    return;
  }
  const auto is_due = [&](const RangeDuty& duty) { return CanGoAhead(turn, duty) && IsMet(duty, answers_); };
  if (std::ranges::none_of(duties_, is_due)) return;
  if (stage_ != Stage::kChecking) return Ask(turn, Stage::kChecking);
  std::vector<KeySpan> spans;
  for (RangeDuty& duty : duties_) {
    duty.votes = duty.votes || is_due(duty);
    if (duty.votes) std::ranges::move(SpansOf(duty.keyspace, duty.range), std::back_inserter(spans));
  }
  RaiseBlanketPromise();
  parts_.acceptor.CaughtUpIn(KeySpans(std::move(spans)), blanket_promise_);
}

bool VoterRecovery::GoesByRange(const Turn& turn) const {
  if (WitnessesOf(turn) == Witnesses::kAllMembers) return false;
  if (parts_.replica.refilling() && !parts_.replica.state().has_refilled_ranges()) return false;
  return std::ranges::any_of(turn.view()->layout.members, [&](const Member& member) {
    return IsWitness(turn, member.id) && (!turn.Up(member.id) || turn.IsFar(member.id));
  });
}

// Each replica may have a round under way that counts on the lost store, so a majority of them is not enough.
bool VoterRecovery::CanGoAhead(const Turn& turn, const RangeDuty& duty) const {
  const auto has_answered = [&](NodeId node) { return answers_.contains(node) || turn.layouts.GaveUp(node); };
  if (duty.votes || !std::ranges::all_of(duty.others, has_answered) || IsHopeless(duty, answers_, turn))
    return false;
  return !parts_.replica.state().AwaitsRefill(RowKeyFloor(duty.keyspace, duty.range.end.value));
}

void VoterRecovery::RaiseBlanketPromise() {
  for (const auto& [node, answer] : answers_)
    blanket_promise_ = std::max({blanket_promise_, answer.reach, answer.of_you});
}

void VoterRecovery::Ask(const Turn& turn, Stage stage) {
  stage_ = stage;
  question_ = ids_.Next();
  answers_.clear();
  sender_.SendToSome(turn, question_, neighbours_);
}

// Until the last rebalance is over, the newest layout does not show who may be a replica.
Witnesses VoterRecovery::WitnessesOf(const Turn& turn) {
  return turn.layouts.cut_rests() ? Witnesses::kAllMembers : turn.layouts.witnesses;
}

// Whether that member may have a round under way that counts on the lost store.
bool VoterRecovery::IsWitness(const Turn& turn, NodeId node) const {
  if (node == turn.self || turn.layouts.GaveUp(node)) return false;
  return WitnessesOf(turn) != Witnesses::kNeighbours || neighbours_.contains(node);
}

// A new replica needs only its sources.
bool VoterRecovery::AllAnswered(const Turn& turn) const {
  return std::ranges::all_of((moving_ ? turn.layouts.other : turn.view())->layout.members,
                             [&](const Member& member) {
                               return !IsWitness(turn, member.id) || answers_.contains(member.id) ||
                                      (moving_ && !turn.Up(member.id));
                             });
}

void VoterRecovery::OnLossAccepted(const Turn& turn) {
  for (RangeDuty& duty : duties_) {
    if (closed_ && IsHopeless(duty, answers_, turn)) duty.loss_accepted = true;
  }
}

// Returns false if no comparison is under way.
bool VoterRecovery::CompareNext(const Turn& turn) {
  const size_t at_once = turn.spans_regions() ? QuickComparisons::kAtOnce : 1;
  for (RangeDuty& duty : duties_) {
    if (comparisons_.size() >= at_once) break;
    if (duty.comparison != 0 || IsMet(duty, answers_) || (by_range_ && !CanGoAhead(turn, duty))) continue;
    for (const NodeId node : duty.others) {
      if (!IsSource(duty, answers_, node) || IsAmong(duty.compared, node)) continue;
      duty.comparison = ids_.Next();
      RepairTask& repair = comparisons_[duty.comparison] = {duty.comparison, node, duty.keyspace, duty.range};
      repair.skips_unreadable = duty.loss_accepted;
      parts_.exchange.Ask(turn, repair);
      break;
    }
  }
  return !comparisons_.empty();
}

void VoterRecovery::OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) {
  if (!comparisons_.contains(outcome.id)) return;
  const NodeId node = comparisons_.extract(outcome.id).mapped().peer;
  const auto place = std::ranges::find(duties_, outcome.id, &RangeDuty::comparison);
  RangeDuty& duty = *place;
  duty.comparison = 0;
  if (!outcome.ok) {
    if (outcome.unreadable) duty.unreadable.insert(node);
    std::ranges::rotate(duty.others, duty.others.begin() + 1);  // Another voter may do.
    // The other ranges come first, so that one accepted loss covers all that are damaged.
    std::ranges::rotate(duties_, place + 1);
    advance_at_ = turn.now.steady + kRetryAfter;
    return;
  }
  duty.unreadable.erase(node);
  duty.compared.push_back(node);
  if (!CompareNext(turn)) advance_at_ = {};
}

bool VoterRecovery::ShowsOlderCopy(const Turn& turn, NodeId from, const peer::Reach& reach) {
  if (!turn.layouts.HasMember(from) || !parts_.acceptor.right().OnReachHeard(turn, from, reach)) return false;
  parts_.proposer.StartOver(turn);
  Plan(turn);
  return true;
}

void VoterRecovery::OnReach(const Turn& turn, NodeId from, uint64_t epoch, const peer::Reach& reach) {
  if (!has_registers_ || !turn.layouts.HasMember(from)) return;
  parts_.acceptor.right().SaveChanges(turn);
  parts_.acceptor.tokens().OnReceived(from, reach.token);
  const bool knows_layout = epoch >= answers_since_ && epoch <= epoch_;
  if (question_ != 0 && reach.answers == question_ && knows_layout && turn.Up(from)) {
    if (answers_.insert_or_assign(from, reach).second) advance_at_ = {};
    Distrust(from);
  }
  if (!sender_.OnQuestion(from, reach.asks)) return;
  if (!reach.votes) parts_.proposer.StartOver(turn);
  if (!reach.votes) parts_.acceptor.tokens().Revoke(from);
  sender_.SendTo(turn, from, question_);
}

// Without linearizable keyspaces there is nothing to forget, if no member knows a later layout.
void VoterRecovery::FinishIfNothingWasLost(const Turn& turn) {
  if (!parts_.acceptor.right().forgot()) return;
  const auto agrees = [&](const Member& member) {
    const auto heard = peer_epochs_.find(member.id);
    return member.id == turn.self || (heard != peer_epochs_.end() && heard->second == epoch_) ||
           turn.layouts.GaveUp(member.id);
  };
  if (WitnessesOf(turn) == Witnesses::kNeighbours || std::ranges::all_of(turn.view()->layout.members, agrees))
    parts_.acceptor.CaughtUp(turn, Timestamp());
}

// Before any request, so that an older copy of a disk is noticed before it answers one.
void VoterRecovery::OnPeerUp(const Turn& turn, NodeId node) {
  if (node != turn.self) sender_.SendTo(turn, node, question_);
}

void VoterRecovery::OnPeerLost(const Turn&, NodeId node) {
  answers_.erase(node);
  peer_epochs_.erase(node);
  sender_.OnPeerLost(node);
  Distrust(node);
}

// A node that is no source any more may have lost its store after it answered, and before it showed its rows.
void VoterRecovery::Distrust(NodeId node) {
  for (RangeDuty& duty : duties_) {
    if (!IsSource(duty, answers_, node)) std::erase(duty.compared, node);
    if (duty.comparison != 0 && !IsSource(duty, answers_, comparisons_.at(duty.comparison).peer))
      comparisons_.erase(std::exchange(duty.comparison, 0));
  }
}

}  // namespace gyre
