// The stable cut, step by step.
#include "server/core/repair/stable_cut.h"

#include <algorithm>
#include <cassert>
#include <limits>
#include <set>
#include <utility>

#include "ring/frozen_phrases.h"
#include "server/core/layout/active_members.h"

namespace gyre {
namespace {

constexpr uint64_t kSlowClockMs = 10'000;
constexpr uint64_t kSlowReadyMs = 2000;
constexpr char kHoldsWrites[] = "it has yet to confirm that its earlier writes and hints are delivered";

// W1 and W2 join a region without copies, so neither fills. They hear each other before they hear the east,
// and neither knows yet how far the cut has got.
bool JoinsRegion(const Turn& turn, NodeId node) { return turn.spans_regions() && turn.layouts.Joins(node); }

}  // namespace

StableCut::StableCut(const CutMarks& marks, uint64_t drift_ms, const Parts& parts)
    : parts_(parts),
      drift_ms_(drift_ms),
      readiness_(marks.confirmed, parts.replica.clock().last_counter()),
      marks_(marks),
      sent_(marks) {
  if (parts_.replica.refilling()) marks_.vouched = sent_.vouched = 0;  // or its deleted rows would spread
}

void StableCut::Advance(const Turn& turn, bool heartbeat_due, bool heartbeat_due_soon) {
  const bool filling = parts_.replica.refilling() || parts_.replica.state().has_incoming_ranges();
  self_.incomplete = filling;
  self_.confirmed = marks_.confirmed;
  self_.cut = filling ? 0 : marks_.cut;
  self_.kept_cut = filling && !parts_.replica.refilling() ? marks_.cut : 0;
  self_.exchanged = filling || hands_over_ ? 0 : parts_.exchange.exchanged();
  self_.gc_watermark = parts_.replica.cuts().gc_watermark;
  if (parts_.handoff.counted() && parts_.replica.holds_no_data_hints())
    readiness_.Advance(turn, parts_.coordinator);
  if (heartbeat_due) self_.ready = readiness_.Ready(turn, parts_.step_filter.step_ms(), drift_ms_);
  if (heartbeat_due_soon) {
    if (turn.layouts.cut_rests() || hands_over_) {
      candidate_ = 0;
    } else {
      Confirm(turn);
    }
    if (!on_its_way_ && sent_ != marks_ && parts_.replica.disk().health().ok())
      Persist(turn);  // a batch failed
  }
  parts_.exchange.Confirmed(Least(turn, &peer::CutReport::confirmed));
  uint64_t exchanged = Least(turn, &peer::CutReport::exchanged);
  if (first_candidate_ == 0 || exchanged < first_candidate_) exchanged = 0;  // with an earlier life
  // What one replica holds all of its range have exchanged for: a newcomer has what the one before it had,
  // and takes its cut with it. Else what it gives on later would pass for older than what the others let go.
  // One that is ahead of this node's clock is none (HearCuts).
  const uint64_t full = filling || marks_.cut >= sent_.excused ? 0 : CutOfSources(turn);
  const bool past = full <= CounterOfMillis(turn.now.wall_ms + drift_ms_);
  const uint64_t reached = filling || stranger() ? 0 : std::max(exchanged, past ? full : 0);
  if (reached > sent_.cut) {
    assert(!filling);  // a cut says that every row below it is here
    sent_.cut = reached;
    Persist(turn);
  }
  HearCuts(turn);
  assert(parts_.replica.cuts().BrokenOrder().empty());
  self_.gc_watermark = parts_.replica.cuts().gc_watermark;
}

// The promise is kept from the moment it is decided, and told once it is durable.
void StableCut::Confirm(const Turn& turn) {
  if (on_its_way_) return;
  if (candidate_ == 0) {
    const uint64_t ready = Least(turn, &peer::CutReport::ready);
    if (ready <= marks_.confirmed || !parts_.handoff.knows_all()) return;
    candidate_ = ready;
    parts_.replica.watermarks().OnConfirmationBegun(
        ready);  // The promise will not wait for later operations.
    if (first_candidate_ == 0) first_candidate_ = ready;
    begun_before_ = parts_.coordinator.next_op();
  }
  if (parts_.coordinator.AnyBefore(begun_before_) || !parts_.replica.holds_no_data_hints()) return;
  assert(!turn.layouts.cut_rests() && !hands_over_);  // rows that still move could pass for old ones
  sent_.confirmed = std::max(sent_.confirmed, std::exchange(candidate_, 0));
  parts_.replica.watermarks().OnConfirmed(sent_.confirmed);
  Persist(turn);
}

// All that was sent before is in it: batches may fail, or be joined.
void StableCut::Persist(const Turn& turn) {
  ReplicaState& state = parts_.replica.state();
  if (state.leftover() == LeftoverRows::kTrusted) {
    sent_.vouched = std::max({sent_.vouched, sent_.cut, sent_.all, HighestOfThisLayout(turn)});
    parts_.replica.watermarks().OnVouched(sent_.vouched);
  }
  on_its_way_ = true;
  turn.out.cuts = sent_;
}

void StableCut::Committed(const CutMarks& marks, bool ok) {
  on_its_way_ = false;
  if (!ok) return;
  marks_ = {std::max(marks_.confirmed, marks.confirmed), std::max(marks_.cut, marks.cut),
            std::max(marks_.all, marks.all), std::max(marks_.excused, marks.excused),
            std::max(marks_.vouched, marks.vouched)};
  parts_.replica.watermarks().OnCutDurable(marks_.cut);
}

bool StableCut::Receive(NodeId from, uint64_t fence, OpId op, const peer::Heartbeat& heartbeat) {
  const peer::CutReport& state = heartbeat.cuts;
  parts_.replica.watermarks().OnPeerCut(from, state.incomplete ? state.kept_cut : state.cut);
  return std::exchange(members_[from], Member{op, fence, state, heartbeat.clock.wall_ms}).fence != fence;
}

void StableCut::Learn(const Turn& turn, const peer::CutReport* only) {
  if (only != nullptr) {
    HearCutsOf(turn, *only);
    NoteCuts(turn);
  } else {
    HearCuts(turn);
  }
  parts_.replica.state().OnHeartbeatAccepted(turn);
}

bool StableCut::IsExcused() const {
  return joins() || parts_.replica.refilling() || parts_.replica.state().has_incoming_ranges();
}

bool StableCut::ShowsOlderCopy(const peer::CutReport& state) const {
  return state.gc_watermark > std::max(sent_.cut, sent_.excused);
}

void StableCut::HearCuts(const Turn& turn) {
  parts_.replica.watermarks().OnAllMembersHold(Least(turn, &peer::CutReport::cut));
  for (const auto& [node, member] : members_) HearCutsOf(turn, member.state);
  NoteCuts(turn);
}

void StableCut::HearCutsOf(const Turn& turn, const peer::CutReport& state) {
  parts_.replica.watermarks().OnPeerWatermarks(state, CounterOfMillis(turn.now.wall_ms + drift_ms_));
}

void StableCut::NoteCuts(const Turn& turn) {
  Replica& replica = parts_.replica;
  if (replica.refilling() || replica.state().has_incoming_ranges())
    replica.watermarks().OnSourcesHold(CutOfFull(turn));
  // In the batch of the first rows that are collected by it, or before.
  const CutMarks before = sent_;
  sent_.all = replica.cuts().gc_watermark;
  if (IsExcused()) sent_.excused = std::max(sent_.excused, std::min(replica.cuts().heard_of, kCounterMax));
  // An excuse also records that this store has been a member's, even if no timestamp was confirmed yet.
  if (replica.state().role() == MemberRole::kJoining) sent_.excused = std::max<uint64_t>(sent_.excused, 1);
  if (replica.state().leftover() == LeftoverRows::kUnchecked) CheckStrays(turn);
  const bool vouches_for_more =
      replica.state().leftover() == LeftoverRows::kTrusted && sent_.vouched < std::max(sent_.cut, sent_.all);
  if (sent_ != before || vouches_for_more) Persist(turn);
}

// A member with a later layout may have gone on without this node.
uint64_t StableCut::HighestOfThisLayout(const Turn& turn) const {
  uint64_t highest = 0;
  for (const auto& [node, member] : members_) {
    if (member.fence == turn.view()->layout.fence)
      highest = std::max({highest, member.state.cut, member.state.kept_cut});
  }
  return std::min(highest, kCounterMax);
}

// This node joins again, and may have rows of a rebalance that was aborted. They are good if the cut has
// stood still since. Any old member knows that, unless it refills.
void StableCut::CheckStrays(const Turn& turn) {
  bool told = false;
  bool all_said = true;
  for (const auto& old : turn.layouts.other->layout.members) {
    const auto member = members_.find(old.id);
    if (member == members_.end() || member->second.fence != turn.view()->layout.fence) {
      all_said = all_said && turn.layouts.GaveUp(old.id);
    } else {
      told = told || !member->second.state.incomplete || member->second.state.kept_cut != 0;
    }
  }
  if (!told && !all_said) return;
  const bool stood_still = sent_.vouched >= parts_.replica.cuts().highest;
  parts_.replica.state().OnLeftoverChecked(stood_still);
}

void StableCut::LayoutsChanged(const Turn& turn) {
  const bool joins = turn.layouts.moving() && turn.layouts.other->ring.IndexOf(turn.self) < 0 &&
                     turn.view()->ring.IndexOf(turn.self) >= 0;
  if (joins) parts_.replica.watermarks().OnJoinBegun();
  ReplicaState& state = parts_.replica.state();
  // A newcomer whose join is aborted can hand over only what it has vouched for by then.
  if (state.leftover() == LeftoverRows::kTrusted && sent_.vouched < std::max(sent_.cut, sent_.all))
    Persist(turn);
  const bool was_stranger = stranger();
  state.OnMembersChanged(turn, /*was_member=*/sent_.excused != 0);
  // What it heard as a stranger may be weeks old, and would excuse it from too little. So the others tell a
  // newcomer their cuts at once.
  if (was_stranger) members_.clear();
  const size_t given_up = turn.view()->layout.given_up.size();
  if (std::exchange(given_up_, given_up) == given_up) return;
  gave_up_at_ = turn.view()->layout.epoch;
  members_.clear();
}

bool StableCut::LearnMintFloor(const Turn& turn) {
  if (parts_.replica.cuts().known || turn.view() == nullptr || !KnowsWhatWasPromised(turn)) return false;
  parts_.replica.watermarks().OnFloorLearned();
  return true;
}

bool StableCut::KnowsWhatWasPromised(const Turn& turn) const {
  bool all_said = true;
  for (const NodeId node : ActiveMembers(turn.layouts)) {
    if (node == turn.self) continue;
    const auto member = members_.find(node);
    if (member == members_.end()) {
      all_said = false;
    } else if (!member->second.state.incomplete && !JoinsRegion(turn, node)) {
      return true;
    }
  }
  return all_said;
}

void StableCut::Filled(const Turn& turn) {
  sent_.cut = marks_.cut = CutOfSources(turn);
  parts_.replica.watermarks().OnRefillComplete(marks_.cut);
  Persist(turn);
}

// The sources may have left or be down by now, but each of them has held the cut of all. Without that cut
// this node could neither heal a replica, nor show an older copy what was deleted.
uint64_t StableCut::CutOfSources(const Turn& turn) {
  return stranger() ? 0 : std::max(CutOfFull(turn), parts_.replica.cuts().gc_watermark);
}

// What the replicas hold that do not fill, by the range for which that is least: one of which all replicas
// fill has no cut.
uint64_t StableCut::CutOfFull(const Turn& turn) {
  // Who leaves is in the layout before only.
  const bool stays = turn.view()->ring.IndexOf(turn.self) >= 0;
  const std::shared_ptr<const View>& view = stays ? turn.view() : turn.reads();
  std::vector<uint64_t> cuts(view->ring.members().size());
  for (const auto& [node, member] : members_) {
    const int index = view->ring.IndexOf(node);
    if (index >= 0 && !member.state.incomplete) cuts[index] = member.state.cut;
  }
  std::set<Copies> seen;
  std::optional<uint64_t> least;
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
    if (!seen.insert(keyspace.copies()).second) continue;
    for (const ReplicaRange& range : ranges_.OwnOf(view, keyspace, turn.self)) {
      uint64_t cut = 0;
      for (const MemberIndex index : range.members) cut = std::max(cut, cuts[index]);
      least = std::min(least.value_or(cut), cut);
    }
  }
  return least.value_or(0);
}

uint64_t StableCut::Least(const Turn& turn, uint64_t peer::CutReport::*number) const {
  uint64_t least = std::numeric_limits<uint64_t>::max();
  for (const NodeId node : ActiveMembers(turn.layouts)) {
    if (node == turn.self) {
      least = std::min(least, self_.*number);
      continue;
    }
    const auto member = members_.find(node);
    if (member == members_.end()) return 0;
    if (number == &peer::CutReport::exchanged && member->second.fence != turn.view()->layout.fence) return 0;
    least = std::min(least, member->second.state.*number);
  }
  return least == std::numeric_limits<uint64_t>::max() ? 0 : least;  // all members are given up
}

// Empty if that member's `ready` keeps up with the time.
std::optional<StableCut::Blocker> StableCut::WhyNotReady(const Turn& turn, NodeId node,
                                                         const peer::CutReport& state) const {
  const uint64_t wall_ms = node == turn.self ? broadcast_ms_ : members_.at(node).wall_ms;
  if (wall_ms + drift_ms_ + kSlowClockMs < turn.time_ms)
    return Blocker{node, frozen::kClockBehind, Blocker::Kind::kClockBehind};
  if (MillisOfCounter(state.confirmed) > std::max(turn.time_ms, wall_ms) + drift_ms_ + kSlowClockMs)
    return Blocker{node, std::string(frozen::kCutInFuture) + "; see docs/operating/clocks.md",
                   Blocker::Kind::kCutInFuture};
  if (state.ready == 0 && state.confirmed != 0)
    return Blocker{node, "it has started after a long stop, and checks its clock"};
  const uint64_t expected_ms = std::min(wall_ms, turn.time_ms);
  if (MillisOfCounter(state.ready) + drift_ms_ + kSlowReadyMs < expected_ms)
    return Blocker{node, kHoldsWrites};
  return std::nullopt;
}

std::vector<StableCut::Blocker> StableCut::FindBlockers(const Turn& turn) const {
  std::vector<Blocker> blockers;
  const auto state = [&](NodeId node) -> const peer::CutReport* {
    if (node == turn.self) return &self_;
    const auto member = members_.find(node);
    return member == members_.end() ? nullptr : &member->second.state;
  };
  const std::vector<NodeId> members = ActiveMembers(turn.layouts);
  for (const NodeId node : members) {
    const peer::CutReport* const said = state(node);
    if (!turn.Up(node)) {
      blockers.push_back({node, "it is down"});
    } else if (said == nullptr) {
      blockers.push_back({node, "it has not reported to this node yet"});
    } else if (said->incomplete) {
      blockers.push_back({node, turn.layouts.moving() ? "it is fetching its new ranges in a rebalance"
                                                      : "it is refilling a lost store"});
    }
  }
  for (const NodeId node : turn.layouts.leaving) {
    blockers.push_back({node, turn.Up(node)
                                  ? "it has left, and hands over what only it has"
                                  : "it was removed while it was down, and may come back for an hour to hand "
                                    "over what only it has; gyre cluster give-up ends the wait"});
  }
  for (const NodeId node : turn.layouts.turned_back)
    blockers.push_back({node,
                        std::string(frozen::kJoinAborted) +
                            ", and it hands over what only it has. It needs a link to each "
                            "member. Stopping it ends the wait, and gives that data up",
                        Blocker::Kind::kJoinAborted});
  if (!blockers.empty()) return blockers;
  for (const NodeId node : members) {
    if (const auto blocker = WhyNotReady(turn, node, *state(node))) blockers.push_back(*blocker);
  }
  if (!blockers.empty()) return blockers;
  struct Step {
    uint64_t peer::CutReport::*before;
    uint64_t peer::CutReport::*number;
    const char* why;
  };
  static constexpr Step kSteps[] = {
      {&peer::CutReport::ready, &peer::CutReport::confirmed, kHoldsWrites},
      {&peer::CutReport::confirmed, &peer::CutReport::exchanged,
       "it has yet to finish anti-entropy with the other replicas"},
      {&peer::CutReport::exchanged, &peer::CutReport::cut,
       "it has yet to save the garbage-collection watermark"},
  };
  for (const Step& step : kSteps) {
    const uint64_t least = Least(turn, step.number);
    if (least >= Least(turn, step.before)) continue;
    for (const NodeId node : members) {
      if (state(node)->*(step.number) == least) blockers.push_back({node, step.why});
    }
    break;
  }
  return blockers;
}

}  // namespace gyre
