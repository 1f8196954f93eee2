// From no vote to a vote.
#include "server/core/movement/catch_up.h"

#include <algorithm>
#include <utility>

#include "ring/replication.h"
#include "server/core/layout/neighbours.h"

namespace gyre {

void CatchUp::LayoutsChanged(const Turn& turn) {
  if (epoch_ != turn.view()->layout.epoch || moving_ != turn.layouts.moving()) return Plan(turn);
  if (moving_) return;
  for (const auto& [id, errand] : errands_)
    parts_.exchange.Ask(turn, errand);  // Movement has cancelled them.
}

void CatchUp::Plan(const Turn& turn) {
  const View& view = *turn.view();
  epoch_ = view.layout.epoch;
  moving_ = turn.layouts.moving();
  registers_ = HasRegisters(view.layout);
  duties_.clear();
  // Each node that loses its store asks for a layout that changes nothing. That must not cost this one its
  // votes.
  const std::shared_ptr<const View> last = std::exchange(planned_by_, turn.view());
  const bool renewed = last != nullptr && last != turn.view() && PlaceAlike(last->layout, view.layout);
  if (!renewed) parts_.acceptor.CaughtUpIn({}, 0);
  if (registers_) neighbours_ = NeighboursOf(view, turn.self);
  errands_.clear();
  question_ = 0;
  closed_ = false;
  if (!parts_.acceptor.forgot()) {
    for (const MoveTask& task : parts_.movement.tasks()) {
      const KeyspaceSpec& before = *turn.layouts.other->Keyspace(task.keyspace);
      if (!before.linearizable()) continue;
      const size_t need =
          turn.layouts.other->ReplicationOf(before).MeetingEvery(Replication::Need::kMajority);
      duties_.push_back({task.keyspace, task.range, task.before, need - (task.stays ? 1 : 0)});
    }
    stage_ = duties_.empty() ? Stage::kDone : Stage::kWaiting;
    return;
  }
  // While data moves it cannot tell which of the two layouts is complete.
  stage_ = registers_ && !moving_ && view.ring.IndexOf(turn.self) >= 0 ? Stage::kWaiting : Stage::kDone;
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    if (!keyspace.linearizable()) continue;
    const Replication replication = view.ReplicationOf(keyspace);
    for (const ReplicaRange& range : ranges_.OwnOf(turn.view(), keyspace, turn.self)) {
      std::vector<NodeId> others = replication.NodesOf(range.members);
      std::erase(others, turn.self);
      duties_.push_back(
          {keyspace.id, range, std::move(others), replication.MeetingEvery(Replication::Need::kMajority)});
      duties_.back().loss_accepted = damage_accepted_ && duties_.back().others.empty();
      duties_.back().votes = parts_.acceptor.VotesOn(RowKeyFloor(keyspace.id, range.end.value));
    }
  }
}

bool CatchUp::synced() const {
  if (parts_.acceptor.forgot())
    return true;  // the floor of its votes in single ranges never reaches the disk
  return !moving_ || (stage_ == Stage::kDone && parts_.acceptor.durable().reach >= floor_);
}

void CatchUp::Tick(const Turn& turn) {
  if (!parts_.acceptor.forgot()) damage_accepted_ = false;
  if (!registers_) return NoticeNothingForgotten(turn);
  if (stage_ != Stage::kDone && turn.now.steady >= advance_at_) Advance(turn);
  // After a long rest at once, or a copy of the disk from any time of it would pass for the newest.
  const bool leapt = parts_.acceptor.durable().reach > reach_told_ + CounterOfMillis(1500);
  if (turn.now.steady < tell_at_ && !leapt) return;
  parts_.acceptor.Tidy(turn);
  tell_at_ = turn.now.steady + kEvery;
  TellSome(turn);
}

// For the rest the ticks of the stable cut will do.
std::optional<Micros> CatchUp::next_deadline() const {
  return stage_ == Stage::kDone ? std::nullopt : std::optional(advance_at_);
}

void CatchUp::Advance(const Turn& turn) {
  advance_at_ = turn.now.steady + kRetryAfter;
  if (stage_ == Stage::kWaiting) {  // the bulk of the rows comes faster that way
    if (moving_ ? parts_.movement.synced() : !parts_.replica.refilling() || GoesByRange(turn))
      Ask(turn, Stage::kAsking);
    return;
  }
  const auto is_hopeless = [&](const Duty& duty) { return IsHopeless(turn, duty); };
  closed_ = closed_ && std::ranges::any_of(duties_, is_hopeless);  // A voter may have returned.
  if (!errands_.empty()) return;
  by_range_ = !AllAnswered(turn) || (!moving_ && parts_.replica.refilling());
  if (by_range_) return AdvanceByRange(turn);
  closed_ = std::ranges::any_of(duties_, is_hopeless);
  if (!std::ranges::all_of(duties_, [&](const Duty& duty) { return IsMet(duty); })) {
    stage_ = Stage::kComparing;
    CompareNext(turn);
    return;
  }
  if (stage_ != Stage::kChecking) return Ask(turn, Stage::kChecking);
  RaiseFloor();
  parts_.acceptor.CaughtUp(turn, floor_);
  stage_ = Stage::kDone;
  question_ = 0;
}

void CatchUp::AdvanceByRange(const Turn& turn) {
  if (!GoesByRange(turn)) return;
  if (CompareNext(turn)) {
    stage_ = Stage::kComparing;
    return;
  }
  const auto is_due = [&](const Duty& duty) { return CanGoAhead(turn, duty) && IsMet(duty); };
  if (std::ranges::none_of(duties_, is_due)) return;
  if (stage_ != Stage::kChecking) return Ask(turn, Stage::kChecking);
  std::vector<KeySpan> spans;
  for (Duty& duty : duties_) {
    duty.votes = duty.votes || is_due(duty);
    if (duty.votes) std::ranges::move(SpansOf(duty.keyspace, duty.range), std::back_inserter(spans));
  }
  RaiseFloor();
  parts_.acceptor.CaughtUpIn(KeySpans(std::move(spans)), floor_);
}

bool CatchUp::GoesByRange(const Turn& turn) const {
  if (WitnessesOf(turn) == Witnesses::kAllMembers) return false;
  if (parts_.replica.refilling() && !parts_.replica.state().has_refilled_ranges()) return false;
  return std::ranges::any_of(turn.view()->layout.members, [&](const Member& member) {
    return IsWitness(turn, member.id) && (!turn.Up(member.id) || turn.IsFar(member.id));
  });
}

// Each replica may have a round under way that counts on the lost store, so a majority of them is not enough.
bool CatchUp::CanGoAhead(const Turn& turn, const Duty& duty) {
  const auto has_answered = [&](NodeId node) { return peers_[node].answer || turn.layouts.GaveUp(node); };
  if (duty.votes || !std::ranges::all_of(duty.others, has_answered) || IsHopeless(turn, duty)) return false;
  return !parts_.replica.state().AwaitsRefill(RowKeyFloor(duty.keyspace, duty.range.end.value));
}

void CatchUp::RaiseFloor() {
  for (const auto& [node, peer] : peers_) {
    if (peer.answer) floor_ = std::max({floor_, peer.answer->reach, peer.answer->of_you});
  }
}

void CatchUp::Ask(const Turn& turn, Stage stage) {
  stage_ = stage;
  question_ = parts_.dropper.NewOp();
  for (auto& [node, peer] : peers_) peer.answer.reset();
  TellSome(turn);
}

// Until the last rebalance is over, the newest layout does not show who may be a replica.
Witnesses CatchUp::WitnessesOf(const Turn& turn) {
  return turn.layouts.cut_rests() ? Witnesses::kAllMembers : turn.layouts.witnesses;
}

// Whether that member may have a round under way that counts on the lost store.
bool CatchUp::IsWitness(const Turn& turn, NodeId node) const {
  if (node == turn.self || turn.layouts.GaveUp(node)) return false;
  return WitnessesOf(turn) != Witnesses::kNeighbours || neighbours_.contains(node);
}

// A new replica needs only its sources.
bool CatchUp::AllAnswered(const Turn& turn) {
  return std::ranges::all_of(
      (moving_ ? turn.layouts.other : turn.view())->layout.members, [&](const Member& member) {
        return !IsWitness(turn, member.id) || peers_[member.id].answer || (moving_ && !turn.Up(member.id));
      });
}

bool CatchUp::IsSource(const Duty& duty, NodeId node) {
  const std::optional<peer::Reach>& answer = peers_[node].answer;
  return answer && (answer->votes || duty.loss_accepted);
}

// Where a loss is accepted, nothing more is lost than has to be.
bool CatchUp::IsMet(const Duty& duty) {
  if (duty.votes) return true;  // also if a source has lost its own store since
  if (!duty.loss_accepted) return duty.compared.size() >= duty.need;
  return std::ranges::all_of(
      duty.others, [&](NodeId node) { return !IsSource(duty, node) || IsAmong(duty.compared, node); });
}

// A member that is away is expected back, unless it is given up; one that leaves may be dead.
bool CatchUp::IsHopeless(const Turn& turn, const Duty& duty) {
  const auto may_vote = [&](NodeId node) {
    if (duty.unreadable.contains(node)) return false;
    return peers_[node].answer ? IsSource(duty, node)
                               : turn.view()->ring.IndexOf(node) >= 0 && !turn.layouts.GaveUp(node);
  };
  return !duty.votes && !duty.loss_accepted &&
         std::cmp_less(std::ranges::count_if(duty.others, may_vote), duty.need);
}

void CatchUp::AcceptLoss(const Turn& turn) {
  for (Duty& duty : duties_) {
    if (closed_ && IsHopeless(turn, duty)) duty.loss_accepted = true;
  }
}

// False: no comparison is under way.
bool CatchUp::CompareNext(const Turn& turn) {
  const size_t at_once = turn.spans_regions() ? QuickComparisons::kAtOnce : 1;
  for (Duty& duty : duties_) {
    if (errands_.size() >= at_once) break;
    if (duty.errand != 0 || IsMet(duty) || (by_range_ && !CanGoAhead(turn, duty))) continue;
    for (const NodeId node : duty.others) {
      if (!IsSource(duty, node) || IsAmong(duty.compared, node)) continue;
      duty.errand = parts_.dropper.NewOp();
      RepairTask& errand = errands_[duty.errand] = {duty.errand, node, duty.keyspace, duty.range};
      errand.skips_unreadable = duty.loss_accepted;
      parts_.exchange.Ask(turn, errand);
      break;
    }
  }
  return !errands_.empty();
}

void CatchUp::ErrandEnded(const Turn& turn, const Exchange::Outcome& end) {
  const NodeId node = errands_.extract(end.id).mapped().peer;
  const auto place = std::ranges::find(duties_, end.id, &Duty::errand);
  Duty& duty = *place;
  duty.errand = 0;
  if (!end.ok) {
    if (end.unreadable) duty.unreadable.insert(node);
    std::ranges::rotate(duty.others, duty.others.begin() + 1);  // another may do
    // The other ranges come first, so that one accepted loss covers all that are damaged.
    std::ranges::rotate(duties_, place + 1);
    advance_at_ = turn.now.steady + kRetryAfter;
    return;
  }
  duty.unreadable.erase(node);
  duty.compared.push_back(node);
  if (!CompareNext(turn)) advance_at_ = {};
}

void CatchUp::Receive(const Turn& turn, NodeId from, uint64_t epoch, const peer::Reach& said) {
  if (!registers_ || !turn.layouts.HasMember(from)) return;
  if (parts_.acceptor.Heard(turn, from, said)) {
    parts_.proposer.StartOver(turn);
    Plan(turn);
  }
  Peer& peer = peers_[from];
  if (question_ != 0 && said.answers == question_ && epoch == epoch_ && turn.Up(from)) {
    if (!peer.answer) advance_at_ = {};
    peer.answer = said;
    Distrust(from);
  }
  peer.waits = peer.waits || said.asks != 0;  // its answer may be lost, or change
  if (said.asks == 0 || std::exchange(peer.asks, said.asks) == said.asks) return;
  if (!said.votes) parts_.proposer.StartOver(turn);
  Tell(turn, from);
}

// Without linearizable keyspaces there is nothing to forget, if no member knows a later layout.
void CatchUp::NoticeNothingForgotten(const Turn& turn) {
  if (turn.view() == nullptr || !parts_.acceptor.forgot()) return;
  const auto agrees = [&](const Member& member) {
    return member.id == turn.self || peers_[member.id].epoch == epoch_ || turn.layouts.GaveUp(member.id);
  };
  if (WitnessesOf(turn) == Witnesses::kNeighbours || std::ranges::all_of(turn.view()->layout.members, agrees))
    parts_.acceptor.CaughtUp(turn, 0);
}

// Before any proposal, so that an older copy of a disk is noticed before it votes.
void CatchUp::PeerUp(const Turn& turn, NodeId node) {
  if (registers_) Tell(turn, node);
}

void CatchUp::PeerLost(NodeId node) {
  peers_.erase(node);
  Distrust(node);
}

// Where it is no source now, it may have lost its store between saying that it votes and showing its rows.
void CatchUp::Distrust(NodeId node) {
  for (Duty& duty : duties_) {
    if (!IsSource(duty, node)) std::erase(duty.compared, node);
    if (duty.errand != 0 && !IsSource(duty, errands_.at(duty.errand).peer))
      errands_.erase(std::exchange(duty.errand, 0));
  }
}

void CatchUp::Tell(const Turn& turn, NodeId node) {
  const VoterState& durable = parts_.acceptor.durable();
  const auto heard = durable.heard.find(node.value);
  turn.Send(node, 0,
            peer::Reach{.reach = durable.reach,
                        .of_you = heard == durable.heard.end() ? 0 : heard->second,
                        .votes = parts_.acceptor.votes(),
                        .asks = question_,
                        .answers = peers_[node].asks});
}

// Each receiver writes a new reach to its disk, and under load there is one every second.
void CatchUp::TellSome(const Turn& turn) {
  const uint64_t reach = parts_.acceptor.durable().reach;
  const bool to_neighbours = std::exchange(reach_told_, reach) != reach;
  const bool to_all = turn.now.steady >= strangers_at_ && std::exchange(strangers_told_, reach) != reach;
  if (to_all && IsLarge(turn.view()->layout)) strangers_at_ = turn.now.steady + kStrangersEvery;
  std::vector<NodeId> nodes(turn.up.begin(), turn.up.end());
  std::ranges::sort(nodes);  // the set's order is no one's business
  for (const NodeId node : nodes) {
    if (node == turn.self || !turn.layouts.HasMember(node)) continue;
    const bool asked = std::exchange(peers_[node].waits, false);
    if (asked || question_ != 0 || to_all || (to_neighbours && neighbours_.contains(node))) Tell(turn, node);
  }
}

}  // namespace gyre
