// Membership: going on after a majority of the voters is gone for good.
//
// Of the voters A, B and C only A is left, so no layout can be chosen. An operator names the nodes to keep.
// One of them draws a new cluster id, and asks each for a durable promise, as at a formation. A node that has
// promised hears only the kept nodes, takes no step and gives no vote. So when all have promised, the newest
// layout among them is the newest that any of them will ever act on. The first layout under the new id
// follows from it (TakenOver). If B and C live after all, they go on under the old id, and the two lines
// never meet.
//
// A later proposal replaces an earlier one, because a kept node may die, too. A node that has waited for some
// seconds proposes the same nodes itself, because the one that collected the promises may have lost its
// store.
#include <algorithm>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/membership/membership.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

constexpr Micros kTakeOverPatience = Seconds(5);  // and up to as long again, at random

}  // namespace

bool Membership::HasEnded(const control::TakeOverProposal& proposal) const {
  return view()->layout.cluster_id == proposal.cluster_id || view()->layout.Succeeds(proposal.cluster_id);
}

// An older copy of a disk may hold a promise that was kept or replaced long ago. The nodes that it names may
// all be gone. So a node that it does not name is heard if it shows a take-over which has kept this node.
bool Membership::OutlivesPromise(NodeId from, const Layout& layout) const {
  return taking_over() && !std::ranges::binary_search(take_over_->kept, from) &&
         layout.Succeeds(cluster_id()) &&
         std::ranges::binary_search(layout.members, self(), {}, &Member::id) && !layout.GaveUp(self());
}

void Membership::BeginTakeOver(Now now, std::vector<NodeId> kept, uint64_t above_round,
                               MembershipOutbox& out) {
  // The clock, because this node may have forgotten the ballots that it used before.
  const uint64_t round =
      std::max({now.wall_ms, above_round + 1, take_over_ ? take_over_->ballot.round + 1 : 0});
  const control::TakeOverProposal proposal = {{round, self()}, Random() | 1, std::move(kept)};
  if (!IsWellFormed(proposal)) {
    return AnswerTakeOver(
        absl::InvalidArgumentError("this node is not among the kept ones; ask one of them (--endpoints)"),
        out);
  }
  const absl::StatusOr<Layout> possible = TakenOver(
      view()->layout, moves_.other() ? &moves_.other()->layout : nullptr, proposal.kept, proposal.cluster_id);
  if (!possible.ok()) return AnswerTakeOver(possible.status(), out);
  Receive(now, {self(), book_.self().peer_address}, proposal, out);
  AskKept(out);
}

void Membership::AskKept(MembershipOutbox& out) {
  for (const NodeId node : take_over_->kept) {
    const std::string* const address = book_.PeerAddressOf(node);
    if (address != nullptr && !kept_epochs_.contains(node)) SendTo({node, *address}, *take_over_, out);
  }
}

void Membership::Receive(Now, Sender from, const control::TakeOverProposal& proposal, MembershipOutbox& out) {
  if (!view() || !IsWellFormed(proposal) || !std::ranges::binary_search(proposal.kept, self())) return;
  if (!take_over_ || proposal.ballot > take_over_->ballot) {
    if (!taking_over() || take_over_->kept != proposal.kept) {
      out.warnings.push_back("This node has promised to take the cluster over with " +
                             NodeNames(proposal.kept) +
                             ". It hears no other node until all of them have promised.");
    }
    if (taking_over() && take_over_->kept != proposal.kept && from.id != self()) {
      AnswerTakeOver(
          absl::AbortedError("a take-over with other nodes was asked for meanwhile; see gyre cluster status"),
          out);
    }
    take_over_ = proposal;
    out.persists.push_back({MembershipKey("take-over"), EncodeTakeOver(proposal)});
    kept_epochs_.clear();
    proposer_.reset();
  }
  if (take_over_->ballot == proposal.ballot) take_over_at_.reset();  // its proposer lives
  SendTo(from, control::TakeOverPromise{take_over_->ballot, MakePush()}, out);
}

void Membership::Receive(Now now, Sender from, const control::TakeOverPromise& promise,
                         MembershipOutbox& out) {
  if (!taking_over() || take_over_->ballot.node != self()) return;
  // An operator's word goes before an attempt that some node began by itself, or under a fast clock.
  if (promise.promised > take_over_->ballot && take_over_asked_) {
    return BeginTakeOver(now, take_over_->kept, promise.promised.round, out);
  }
  if (promise.promised != take_over_->ballot) return;
  Receive(now, from, promise.layouts, out);
  kept_epochs_[from.id] = promise.layouts.layout.epoch;
  if (!taking_over() || kept_epochs_.size() < take_over_->kept.size()) return;
  control::LayoutPush push = MakePush();
  absl::StatusOr<Layout> first =
      TakenOver(push.layout, push.other ? &*push.other : nullptr, take_over_->kept, take_over_->cluster_id);
  if (!first.ok()) return AnswerTakeOver(first.status(), out);
  for (const auto& [node, epoch] : kept_epochs_) first->epoch = std::max(first->epoch, epoch + 1);
  push.layout = *std::move(first);
  if (Install(now, {self(), book_.self().peer_address}, push, out)) Announce(out);
}

// At each round of gossip.
void Membership::TendTakeOver(Now now, MembershipOutbox& out) {
  if (take_over_asked_ && now.steady >= take_over_asked_->deadline) {
    AnswerTakeOver(
        absl::UnknownError(
            "outcome unknown: not all kept nodes have promised yet. The take-over ends by itself when "
            "they have; if one of them is gone, too, run it again without that one"),
        out);
  }
  if (!taking_over()) return;
  if (take_over_->ballot.node == self()) return AskKept(out);
  if (!take_over_at_) {
    take_over_at_ = now.steady + kTakeOverPatience +
                    Micros{static_cast<int64_t>(Random() % static_cast<uint64_t>(kTakeOverPatience.value))};
  }
  if (now.steady >= *take_over_at_) BeginTakeOver(now, take_over_->kept, /*above_round=*/0, out);
}

void Membership::AnswerTakeOver(absl::Status status, MembershipOutbox& out) {
  if (!take_over_asked_) return;
  const std::shared_ptr<const View> holds = status.ok() ? view() : nullptr;
  out.answers.push_back({std::exchange(take_over_asked_, std::nullopt)->ticket, std::move(status), holds});
}

}  // namespace gyre
