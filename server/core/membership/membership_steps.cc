// Membership: the steps of a movement as they are persisted and told, and what becomes of nodes that leave.
#include <algorithm>
#include <utility>

#include "ring/features.h"
#include "server/core/membership/membership.h"
#include "server/core/membership/membership_codec.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

constexpr Micros kForgetAfter = Seconds(60);
constexpr Micros kTellAllFor = Seconds(5);  // that nothing is left to be waited for
constexpr Micros kTurnedBackPatience = Seconds(10);
constexpr size_t kTellAtOnce = 8;

}  // namespace

// Takes the steps that can be taken now. They are persisted before anything is sent (MembershipOutbox).
void Membership::Advance(Now now, MembershipOutbox& out) {
  if (taking_over()) return;  // the steps were told with the promise, and the other side's may be among them
  if (moves_.moving()) moves_.SetAway(detector_.suspects());
  const Moves::News news = moves_.Advance(lane_, IsBound(now));
  if (news.retired) Retired(now, out);
  if (news.step) PersistSteps(out);
  if (news.step || news.retired) TellSteps(out);
}

// The layout before the newest is active no more.
void Membership::Retired(Now now, MembershipOutbox& out) {
  NoteLeavers(now);
  PersistOther(out);
  out.log.push_back("The layout before that of epoch " + std::to_string(epoch()) +
                    " has retired: the data that was to move has moved" +
                    (view()->layout.abort ? " back." : "."));
  Propose(now, out);  // an abort comes too late now
}

void Membership::LearnSteps(const std::vector<control::MemberStep>& steps) {
  if (!view() || !view()->layout.moves()) return;
  moves_.Learn(std::span(steps).first(std::min(steps.size(), control::kStepsMax)));
}

void Membership::PersistOther(MembershipOutbox& out) const {
  StoredOther stored = {.epoch = view()->layout.fence, .other = std::nullopt};
  if (moves_.moving()) stored.other = moves_.other()->layout;
  out.persists.push_back({MembershipKey("other"), EncodeOther(stored)});
}

void Membership::PersistSteps(MembershipOutbox& out) const {
  out.persists.push_back({MembershipKey("steps"), EncodeSteps({view()->layout.fence, moves_.steps()})});
}

// Some hear of it at once, and others by gossip: so a small cluster goes from step to step without waiting.
void Membership::TellSteps(MembershipOutbox& out) {
  std::vector<const NodeInfoValue*> others;
  for (const auto& [id, info] : book_.nodes()) {
    if (id != self() && !HasLeft(id) && layouts().HasMember(id)) others.push_back(&info);
  }
  const control::Hello hello = MakeHello(/*answer_wanted=*/false);
  for (size_t i = 0; i < kTellAtOnce && !others.empty(); ++i) {
    std::swap(others[Random() % others.size()], others.back());
    SendTo({others.back()->id, others.back()->peer_address}, hello, out);
    others.pop_back();
  }
}

// It was a member, is none of any active layout, and never will be again.
bool Membership::HasLeft(NodeId node) const {
  if (!view() || layouts().HasMember(node)) return false;
  return std::ranges::binary_search(view()->layout.removed, node) || layouts().GaveUp(node);
}

// What others say of such a node is not taken; it is known for as long as it says something itself, which it
// does while it hands over what is left with it.
void Membership::ForgetLeavers(Now now) {
  std::vector<NodeId> gone;
  for (const auto& [id, info] : book_.nodes()) {
    if (id == self() || !HasLeft(id)) continue;
    const std::optional<Micros> heard = book_.last_heard(id);
    if (!heard || now.steady - *heard >= kForgetAfter) gone.push_back(id);
  }
  for (const NodeId node : gone) book_.Forget(node);
  leavers_.Tick(now.steady);
  moves_.SetLeaving(leavers_.leaving());
}

// After a change of the active layouts. Who is given up is not waited for, unless it comes back.
void Membership::NoteLeavers(Now now) {
  for (const NodeId node : view()->layout.given_up) {
    leavers_.GivenUp(node);
    if (node != self() && HasLeft(node)) book_.Forget(node);
  }
  for (const NodeId node : view()->layout.removed) {
    if (node == self() || !HasLeft(node) || !book_.nodes().contains(node)) continue;
    if (std::ranges::binary_search(view()->layout.lost, node)) {
      book_.Forget(node);
    } else {
      leavers_.Left(now.steady, node);
    }
  }
  moves_.SetLeaving(leavers_.leaving());
}

// The old replicas have had every write, but one of them may have lost its disk since. So the newcomers of an
// aborted rebalance hand over what they hold. The usual reason for an abort is that they are dead, so they
// are waited for only while they are heard of.
void Membership::NoteTurnedBack(Now now) {
  std::vector<NodeId> nodes;
  const auto is_old = [](const NodeInfoValue& info) {
    return HoldsBack(feature::kHandOverAfterAbort, info.facts.version);
  };
  for (const auto& [id, info] : book_.nodes()) {
    if (!info.facts.dropping || view()->ring.IndexOf(id) >= 0 || layouts().GaveUp(id) || is_old(info) ||
        std::ranges::binary_search(view()->layout.removed, id))
      continue;
    const std::optional<Micros> heard = book_.last_heard(id);
    if (heard && now.steady - *heard < kTurnedBackPatience) nodes.push_back(id);
  }
  moves_.SetTurnedBack(std::move(nodes));
}

void Membership::HeardOfLeavers(Now now, const control::Hello& hello) {
  const NodeInfoValue& sender = hello.known.front();
  if (HasLeft(sender.id)) {
    const NodeFactsValue& facts = sender.facts;
    leavers_.Heard(now.steady, sender.id,
                   facts.dropping || !facts.hints_for.empty() || facts.layout_epoch != epoch());
  }
  const size_t told = std::min(hello.handed_over.size(), Leavers::kToldMax);
  for (size_t i = 0; i < told; ++i) {
    const NodeId node = hello.handed_over[i];
    if (node == self()) others_know_ = handed_over_;
    if (node != self() && HasLeft(node) && !layouts().GaveUp(node)) leavers_.HandedOver(now.steady, node);
  }
  moves_.SetLeaving(leavers_.leaving());
}

std::string Membership::removed() const {
  if (layouts().GaveUp(self())) {
    return "this node (" + ToString(self()) + ") was given up, as the layout of epoch " +
           std::to_string(epoch()) +
           " says, and never joins again: its rows may be older than deletes that the others have forgotten; "
           "remove "
           "its data directory, identity included, to start as a new node";
  }
  if (!handed_over_ || !HasLeft(self())) return "";
  const std::string too_old =
      lane_.too_old == 0
          ? ""
          : " (" + std::to_string(lane_.too_old) +
                " records were not taken, for they are older than what the others remember of "
                "deletes: they were replaced or deleted meanwhile, or never reached another node)";
  return "this node (" + ToString(self()) + ") was removed from the cluster, as the layout of epoch " +
         std::to_string(epoch()) + " says, has handed over what only it had" + too_old +
         ", and never joins again; remove its data directory, "
         "identity included, to start as a new node";
}

// A node that leaves in order serves until it is stopped. One that learns it only afterwards has old data,
// and answers nobody. Both hand over what is left with them, and then the late one ends by itself.
void Membership::NoticeRemoval(Now now, MembershipOutbox& out) {
  if (!view() || removal_said_) return;
  if (layouts().GaveUp(self())) {
    removal_said_ = true;
    left_in_order_ = false;
    moves_.SetConfirmed(false);
    out.removed = removed();
    return;
  }
  if (!HasLeft(self())) {
    left_in_order_ = layouts().confirmed && std::ranges::binary_search(view()->layout.removed, self());
    return;
  }
  if (!left_in_order_ && !std::exchange(late_said_, true)) {
    moves_.SetConfirmed(false);
    out.log.push_back(
        "This node was removed from the cluster while it was away, as the layout of epoch " +
        std::to_string(epoch()) +
        " says: it answers no clients, hands over what nobody else has, and then ends. Its data "
        "directory is needed until then.");
  }
  if (!handed_over_) {
    const bool votes = std::ranges::binary_search(view()->layout.voters, self());
    if (votes || !moves_.LaneIsDone(lane_)) return;
    SayThatAllIsHandedOver(now, out);
  }
  if (!others_know_ && now.steady < ends_at_) return;
  removal_said_ = true;
  if (left_in_order_) {
    out.log.push_back("This node has left the cluster and handed over all it had: it may be stopped.");
  } else {
    out.removed = removed();
  }
}

// To all members at once, for they wait for it, and this node may be stopped soon.
void Membership::SayThatAllIsHandedOver(Now now, MembershipOutbox& out) {
  handed_over_ = true;
  ends_at_ = now.steady + kTellAllFor;
  out.persists.push_back({MembershipKey("left"), EncodeRound(epoch())});
  facts_.dropping = false;
  facts_.hints_for.clear();
  facts_.layout_epoch = epoch();
  book_.Beat(now.steady, facts_);
  const control::Hello hello = MakeHello(/*answer_wanted=*/true);
  for (const Member& member : view()->layout.members) {
    const std::string* const address = book_.PeerAddressOf(member.id);
    if (address != nullptr) SendTo({member.id, *address}, hello, out);
  }
}

}  // namespace gyre
