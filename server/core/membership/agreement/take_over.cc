// Proposes take-overs, promises them, and collects the promises.
#include "server/core/membership/agreement/take_over.h"

#include <algorithm>
#include <utility>

#include "server/core/layout/layout_line.h"

namespace gyre {
namespace {

constexpr Duration kTakeOverPatience = Seconds(5);  // and up to as long again, at random

}  // namespace

absl::Status TakeOver::Load(const Persisted& persisted) {
  return LoadOne(persisted, "take-over", DecodeTakeOver, [&](control::TakeOverProposal promised) {
    promised_ = std::move(promised);
    return known_.view() != nullptr;
  });
}

bool TakeOver::under_way() const {
  return known_.view() && promised_ && known_.view()->layout.cluster_id != promised_->cluster_id &&
         !known_.view()->layout.Succeeds(promised_->cluster_id);
}

bool TakeOver::Keeps(NodeId node) const { return std::ranges::binary_search(promised_->kept, node); }

// An older copy of a disk may hold a promise that was kept or replaced long ago. The nodes that it names may
// all be gone. So a node that it does not name is heard if it shows a take-over which has kept this node.
bool TakeOver::Outlived(NodeId from, const Layout& layout) const {
  return under_way() && !Keeps(from) && layout.Succeeds(bootstrap_.cluster_id()) &&
         std::ranges::binary_search(layout.members, known_.self(), {}, &Member::id) &&
         !layout.GaveUp(known_.self());
}

void TakeOver::Release(MembershipOutbox& out) {
  promised_->cluster_id = known_.view()->layout.cluster_id;
  out.persists.push_back({MembershipKey("take-over"), EncodeTakeOver(*promised_)});
}

void TakeOver::Ask(Now now, const LayoutChange& change, MembershipOutbox& out) {
  Answer(absl::UnknownError("outcome unknown: another take-over was asked for meanwhile"), out);
  asked_.emplace(change);  // g++ 16 misreads an assignment of the variant as freeing the stack.
  Begin(now, std::get<LayoutChange::TakeOver>(change.what).kept, /*above_round=*/0, out);
}

void TakeOver::Begin(Now now, std::vector<NodeId> kept, uint64_t above_round, MembershipOutbox& out) {
  // The clock, because this node may have forgotten the ballots that it used before.
  const uint64_t round =
      std::max({now.wall_ms, above_round + 1, promised_ ? promised_->ballot.round + 1 : 0});
  const control::TakeOverProposal proposal = {{round, known_.self()}, random_.Next() | 1, std::move(kept)};
  if (!IsWellFormed(proposal)) {
    return Answer(
        absl::InvalidArgumentError("this node is not among the kept ones; ask one of them (--endpoints)"),
        out);
  }
  const absl::StatusOr<Layout> possible =
      TakenOver(known_.view()->layout, known_.other(), proposal.kept, proposal.cluster_id);
  if (!possible.ok()) return Answer(possible.status(), out);
  Receive(post_.self(), proposal, out);
  AskKept(out);
}

void TakeOver::AskKept(MembershipOutbox& out) {
  for (const NodeId node : promised_->kept) {
    if (!kept_epochs_.contains(node)) post_.Send(node, *promised_, out);
  }
}

void TakeOver::Receive(control::Peer from, const control::TakeOverProposal& proposal, MembershipOutbox& out) {
  if (!known_.view() || !IsWellFormed(proposal) || !std::ranges::binary_search(proposal.kept, known_.self()))
    return;
  if (!promised_ || proposal.ballot > promised_->ballot) {
    if (!under_way() || promised_->kept != proposal.kept) {
      out.warnings.push_back("This node has promised to take the cluster over with " +
                             NodeNames(proposal.kept) +
                             ". It hears no other node until all of them have promised.");
    }
    if (under_way() && promised_->kept != proposal.kept && from.id != known_.self()) {
      Answer(
          absl::AbortedError("a take-over with other nodes was asked for meanwhile; see gyre cluster status"),
          out);
    }
    promised_ = proposal;
    out.persists.push_back({MembershipKey("take-over"), EncodeTakeOver(proposal)});
    kept_epochs_.clear();
  }
  if (promised_->ballot == proposal.ballot) propose_at_.reset();  // its proposer lives
  post_.Send(from, control::TakeOverPromise{promised_->ballot, known_.Push()}, out);
}

bool TakeOver::Receive(Now now, const control::TakeOverPromise& promise, MembershipOutbox& out) {
  if (!under_way() || promised_->ballot.node != known_.self()) return false;
  // An operator's word goes before an attempt that some node began by itself, or under a fast clock.
  if (promise.promised > promised_->ballot && asked_) {
    Begin(now, promised_->kept, promise.promised.round, out);
    return false;
  }
  return promise.promised == promised_->ballot;
}

std::optional<control::LayoutPush> TakeOver::Collect(NodeId from, uint64_t its_epoch, MembershipOutbox& out) {
  kept_epochs_[from] = its_epoch;
  if (!under_way() || kept_epochs_.size() < promised_->kept.size()) return std::nullopt;
  control::LayoutPush push = known_.Push();
  absl::StatusOr<Layout> first =
      TakenOver(push.layout, known_.other(), promised_->kept, promised_->cluster_id);
  if (!first.ok()) {
    Answer(first.status(), out);
    return std::nullopt;
  }
  for (const auto& [node, epoch] : kept_epochs_) first->epoch = std::max(first->epoch, epoch + 1);
  push.layout = *std::move(first);
  return push;
}

void TakeOver::Round(Now now, MembershipOutbox& out) {
  if (asked_ && now.steady >= asked_->deadline) {
    Answer(absl::UnknownError(
               "outcome unknown: not all kept nodes have promised yet. The take-over ends by itself when "
               "they have; if one of them is gone, too, run it again without that one"),
           out);
  }
  if (!under_way()) return;
  if (promised_->ballot.node == known_.self()) return AskKept(out);
  if (!propose_at_) {
    propose_at_ =
        now.steady + kTakeOverPatience +
        Duration(static_cast<int64_t>(random_.Below(static_cast<uint64_t>(kTakeOverPatience.count()))));
  }
  if (now.steady >= *propose_at_) Begin(now, promised_->kept, /*above_round=*/0, out);
}

void TakeOver::Answer(absl::Status status, MembershipOutbox& out) {
  if (!asked_) return;
  const std::shared_ptr<const View> holds = status.ok() ? known_.view() : nullptr;
  out.answers.push_back({std::exchange(asked_, std::nullopt)->ticket, std::move(status), holds});
}

}  // namespace gyre
