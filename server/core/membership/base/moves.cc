// Steps, and what follows from them.
#include "server/core/membership/base/moves.h"

#include <algorithm>
#include <cassert>
#include <tuple>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/plan.h"

namespace gyre {

std::string_view NameOf(MoveStep step) {
  switch (step) {
    case MoveStep::kNone:
      return "none";
    case MoveStep::kAck:
      return "ack";
    case MoveStep::kSync:
      return "sync";
    case MoveStep::kSyncAck:
      return "sync-ack";
    case MoveStep::kDone:
      return "done";
  }
  return "?";
}

void Moves::Begin(std::shared_ptr<const View> view, std::shared_ptr<const View> other) {
  assert(view != nullptr);
  assert(other == nullptr || view->layout.moves());
  steps_.clear();
  sets_ = ReplicaSets(other);
  gainers_.reset();
  fetched_ = handed_over_ = false;
  all_acked_stamp_ = 0;
  layouts_.view = std::move(view);
  layouts_.other = std::move(other);
  FollowKeyspaces();
  LookForStranded();
  layouts_.acked.clear();
  layouts_.all_acked = false;
  layouts_.reads_other = false;
  ++layouts_.stamp;
  retired_stamp_ = layouts_.stamp;
  // The others may remember steps that it took with a store that it has lost.
  if (store_ > 0 && layouts_.HasMember(self_)) steps_[self_] = {store_, MoveStep::kNone};
  Publish();
}

void Moves::CarryOn(std::shared_ptr<const View> view) {
  assert(view->layout.fence == this->view()->layout.fence);
  layouts_.view = std::move(view);
  ++layouts_.stamp;
  FollowKeyspaces();
  LookForStranded();
  Publish();
}

void Moves::FollowKeyspaces() {
  current_sets_ = ReplicaSets(nullptr);
  if (!moving() || !view()->layout.keyspaces_changed) return;
  // It keeps the digest under which it was chosen.
  layouts_.other = std::make_shared<const View>(View{OldPlacementOf(view()->layout, origin()->layout),
                                                     origin()->digest, origin()->ring, view()->by_name});
  current_sets_ = ReplicaSets(other());
  gainers_.reset();
}

void Moves::LookForStranded() {
  strands_ = moving() && !view()->layout.abort && Strands(*other(), *view(), view()->layout.given_up);
}

void Moves::SetAway(std::vector<NodeId> away) {
  if (away_ == away) return;
  away_ = std::move(away);
  if (moving()) Publish();
}

void Moves::Remember(const std::vector<control::MemberStep>& steps, bool filling) {
  for (const control::MemberStep& each : steps) {
    if (filling && each.node == self_ && each.step < MoveStep::kSyncAck) continue;
    steps_[each.node] = {each.node == self_ ? store_ : each.store, each.step};
  }
  fetched_ = own() == MoveStep::kSync;
  Publish();
}

bool Moves::Learn(std::span<const control::MemberStep> steps) {
  bool news = false;
  for (const control::MemberStep& each : steps) {
    if (!TakesPart(each.node)) continue;
    // What it fetched itself this node knows best: others may speak of a store that it has lost.
    if (each.node == self_ && each.step < MoveStep::kSyncAck) {
      OutnumberStore(each.store);
      continue;
    }
    const Taken taken = {each.store, each.step};
    const auto known = steps_.find(each.node);
    if (!IsAfter(taken, known == steps_.end() ? Taken{} : known->second)) continue;
    steps_[each.node] = taken;
    news = true;
  }
  if (news) Publish();
  return news;
}

// The count of stores goes back with an older copy of the disk. The others would then ignore this node's
// steps, as those of a store that it has lost.
void Moves::OutnumberStore(uint64_t store) {
  if (store <= store_ || store == UINT64_MAX) return;
  store_ = store + 1;
  steps_[self_] = {store_, own()};
}

void Moves::Retire() {
  if (!moving()) return;
  layouts_.other = nullptr;
  ++layouts_.stamp;
  sets_ = current_sets_ = ReplicaSets(nullptr);
  Publish();
  retired_stamp_ = layouts_.stamp;
}

void Moves::SetMemberFacts(const MemberFacts& facts) {
  const auto fields = [](auto& of) {
    return std::tie(of.confirmed, of.leaving, of.turned_back, of.kept, of.witnesses, of.machines);
  };
  if (fields(layouts_) == fields(facts)) return;
  fields(layouts_) = fields(facts);
  ++layouts_.stamp;
}

Moves::News Moves::Advance(const LaneSteps& lane, bool bound) {
  News news;
  if (view() == nullptr || !view()->layout.moves()) return news;
  for (;;) {
    if (moving() && MayRetire()) {
      Retire();
      news.retired = true;
    }
    const MoveStep next = NextStep(lane, bound);
    if (next == own()) return news;
    steps_[self_] = {store_, next};
    fetched_ = fetched_ || next == MoveStep::kSync;
    news.step = true;
    Publish();
  }
}

// A step up to kSync says what is in a store, and is lost with it. From kSyncAck on it is a promise that
// others have built on: to read by the newest layout alone, and to help no abort.
bool Moves::IsAfter(const Taken& one, const Taken& other) {
  if (std::max(one.step, other.step) >= MoveStep::kSyncAck) return one.step > other.step;
  return one > other;
}

// What this node's step can be now.
MoveStep Moves::NextStep(const LaneSteps& lane, bool bound) {
  const MoveStep now = own();
  if (!TakesPart(self_) || lane.epoch != view()->layout.epoch) return now;
  if (!moving()) return LaneIsDone(lane) ? MoveStep::kDone : now;
  switch (now) {
    case MoveStep::kNone:
      return lane.ready ? MoveStep::kAck : now;
    case MoveStep::kAck: {
      if (view()->layout.abort || !layouts_.all_acked) return now;  // who goes back has everything
      return lane.synced && lane.stamp >= all_acked_stamp_ ? MoveStep::kSync : now;
    }
    case MoveStep::kSync: {
      if (!handed_over_) {
        if (bound || !AllHadSynced()) return now;
        handed_over_ = true;
        Publish();
        handed_over_stamp_ = layouts_.stamp;
      }
      // Told only when it is so: who knows of it counts on this node's refusing reads by the other layout.
      return lane.stamp >= handed_over_stamp_ ? MoveStep::kSyncAck : now;
    }
    case MoveStep::kSyncAck:
    case MoveStep::kDone:
      return now;
  }
  return now;
}

bool Moves::MayRetire() {
  // Whoever is done knew that it has retired.
  if (std::ranges::any_of(steps_, [](const auto& entry) { return entry.second.step == MoveStep::kDone; }))
    return true;
  // Reads have gone by `view` all along, but for those of nodes that have not heard of the abort. These need
  // replicas that have not, either. Whether the members of `view` alone have heard of it does not matter:
  // every write, by whomever, is also one by their placement.
  if (view()->layout.abort) return EnoughOfOther(MoveStep::kAck, ReplicaSets::Need::kRead);
  // Voters that are committed do not vote for an abort: so a chosen one and this exclude each other.
  return AllHadSynced() && AllOfView(MoveStep::kSyncAck) && AbortIsImpossible() &&
         EnoughOfOther(MoveStep::kSyncAck, ReplicaSets::Need::kReadAndWrite);
}

MoveStep Moves::StepOf(NodeId node) const {
  const auto found = steps_.find(node);
  return found == steps_.end() ? MoveStep::kNone : found->second.step;
}

bool Moves::AbortIsImpossible() const {
  const std::vector<NodeId>& voters = view()->layout.voters;
  // The vote of a node that is given up is not counted by anybody who knows this layout.
  const auto committed = [&](NodeId voter) {
    return StepOf(voter) >= MoveStep::kSyncAck || layouts_.GaveUp(voter);
  };
  const auto free = voters.size() - static_cast<size_t>(std::ranges::count_if(voters, committed));
  return free < Majority(voters.size());
}

bool Moves::LaneIsDone(const LaneSteps& lane) const {
  return !moving() && view() != nullptr && lane.done && lane.epoch == view()->layout.epoch &&
         lane.stamp >= retired_stamp_;
}

std::vector<control::MemberStep> Moves::steps() const {
  std::vector<control::MemberStep> steps;
  steps.reserve(steps_.size());
  for (const auto& [node, taken] : steps_) steps.push_back({node, taken.step, taken.store});
  return steps;
}

MoveStep Moves::AwaitedStep() const {
  if (view()->layout.abort || !layouts_.all_acked) return MoveStep::kAck;
  return AllHadSynced() ? MoveStep::kSyncAck : MoveStep::kSync;
}

std::vector<NodeId> Moves::Awaited() const {
  if (!moving()) return {};
  const MoveStep step = AwaitedStep();
  const bool of_view = step == MoveStep::kSync;
  std::vector<NodeId> nodes =
      of_view ? MembersOf(view()->layout) : ParticipantsOf(view()->layout, &other()->layout);
  std::erase_if(nodes, [&](NodeId node) {
    return StepOf(node) >= step || IsLost(node) || (of_view && IsSpared(node, step));
  });
  return nodes;
}

std::string Moves::Progress() const {
  assert(moving());
  if (must_go_back()) return "new replicas are given up, so the nodes are about to abort the rebalance";
  const std::vector<NodeId> awaited = Awaited();
  return "data moves from the layout of epoch " + std::to_string(other()->layout.epoch) +
         " to that of epoch " + std::to_string(view()->layout.epoch) +
         (view()->layout.abort ? ", which goes back" : "") + "; waiting for the " +
         std::string(NameOf(AwaitedStep())) + " of " + (awaited.empty() ? "this node" : NodeNames(awaited));
}

bool Moves::TakesPart(NodeId node) const {
  // Where all members were given up, the voters are in neither ring. They, too, must rule out an abort.
  if (moving() && std::ranges::binary_search(view()->layout.voters, node)) return true;
  return view()->ring.IndexOf(node) >= 0 || (moving() && other()->ring.IndexOf(node) >= 0) ||
         steps_.contains(node);  // of a layout that has retired
}

bool Moves::IsLost(NodeId node) const {
  return layouts_.GaveUp(node) || std::ranges::binary_search(view()->layout.lost, node);
}

// Whether the others go on without this step of a member of the newest layout. A member that has synced has
// all its rows, so its sync-ack is needed only for the quorums.
bool Moves::IsSpared(NodeId node, MoveStep step) const {
  if (layouts_.GaveUp(node)) return true;
  if (!std::ranges::binary_search(away_, node)) return false;
  if (step == MoveStep::kSyncAck) return true;
  if (!gainers_) gainers_ = GainersOf(*other(), *view());
  return !std::ranges::binary_search(*gainers_, node);
}

bool Moves::AllOfView(MoveStep step) const {
  return std::ranges::all_of(view()->ring.members(), [&](const Member& member) {
    return StepOf(member.id) >= step || IsSpared(member.id, step);
  });
}

// Whoever reads by the newest layout knew that all had got their data. One that has lost its store since
// fills like any other, and answers no reads.
bool Moves::AllHadSynced() const {
  return AllOfView(MoveStep::kSync) || std::ranges::any_of(steps_, [](const auto& entry) {
           return entry.second.step >= MoveStep::kSyncAck;
         });
}

bool Moves::EnoughOfOther(MoveStep step, ReplicaSets::Need need) {
  std::vector<NodeId> missing;
  std::vector<NodeId> given_up;
  for (const Member& member : other()->layout.members) {
    if (StepOf(member.id) >= step) continue;
    if (layouts_.GaveUp(member.id)) given_up.push_back(member.id);
    if (!IsLost(member.id)) missing.push_back(member.id);
  }
  // A member that knows the changed keyspaces writes to both placements, so they need no ack. But it may
  // still read them by the old one.
  if (step == MoveStep::kSyncAck && current_sets_.view() && !current_sets_.Enough(missing, given_up, need))
    return false;
  return sets_.Enough(missing, given_up, need);
}

// Brings what the lane is handed up to date.
void Moves::Publish() {
  Layouts next = layouts_;
  next.acked.clear();
  next.all_acked = false;
  next.reads_other = false;
  if (moving()) {
    for (const auto& [node, taken] : steps_) {
      if (taken.step >= MoveStep::kAck) next.acked.push_back(node);
    }
    next.all_acked = layouts_.all_acked || (AllOfView(MoveStep::kAck) &&
                                            EnoughOfOther(MoveStep::kAck, ReplicaSets::Need::kReadAndWrite));
    next.reads_other = !view()->layout.abort && !committed();
  }
  const auto said = [](const Layouts& layouts) {
    return std::tie(layouts.view, layouts.other, layouts.reads_other, layouts.acked, layouts.all_acked);
  };
  if (said(next) == said(layouts_)) return;
  ++next.stamp;
  if (next.all_acked && !layouts_.all_acked) all_acked_stamp_ = next.stamp;
  layouts_ = std::move(next);
}

}  // namespace gyre
