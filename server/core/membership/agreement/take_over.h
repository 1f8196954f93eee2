// Going on after a majority of the voters is gone for good.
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
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/core/base/split_mix.h"
#include "server/core/membership/agreement/change.h"
#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/bootstrap.h"

namespace gyre {

class TakeOver {
 public:
  TakeOver(const Knowledge& known, ControlPost& post, SplitMix& random, const Bootstrap& bootstrap)
      : known_(known), post_(post), random_(random), bootstrap_(bootstrap) {}
  // After the layouts were loaded. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // This node has promised a take-over that has not ended. Meanwhile it hears only the kept nodes.
  bool under_way() const;
  // The id that the cluster gets, and whether `node` stays. REQUIRES: under_way().
  uint64_t cluster_id() const { return promised_->cluster_id; }
  bool Keeps(NodeId node) const;
  // Sorted. Empty unless under_way().
  std::vector<NodeId> kept() const { return under_way() ? promised_->kept : std::vector<NodeId>(); }
  // Whether `layout`, pushed by `from`, shows that the promise was kept or replaced long ago.
  bool Outlived(NodeId from, const Layout& layout) const;

  // An operator's wish. REQUIRES: it is a take-over, and the cluster has formed.
  void Ask(Now now, const LayoutChange& change, MembershipOutbox& out);
  void Receive(control::Peer from, const control::TakeOverProposal& proposal, MembershipOutbox& out);
  // True: the promise is for this node's proposal. The caller takes in its layouts, and then calls Collect.
  [[nodiscard]] bool Receive(Now now, const control::TakeOverPromise& promise, MembershipOutbox& out);
  // The first layout under the new id, once all kept nodes have promised.
  std::optional<control::LayoutPush> Collect(NodeId from, uint64_t its_epoch, MembershipOutbox& out);
  // At each round of gossip.
  void Round(Now now, MembershipOutbox& out);

  // Ends a promise that the newest layout has outlived.
  void Release(MembershipOutbox& out);
  // Answers the operator, if one waits.
  void Answer(absl::Status status, MembershipOutbox& out);

 private:
  void Begin(Now now, std::vector<NodeId> kept, uint64_t above_round, MembershipOutbox& out);
  void AskKept(MembershipOutbox& out);

  const Knowledge& known_;
  ControlPost& post_;
  SplitMix& random_;
  const Bootstrap& bootstrap_;
  std::optional<control::TakeOverProposal> promised_;  // the last one; durable
  std::map<NodeId, uint64_t> kept_epochs_;  // where this node collects promises: who gave one, and its epoch
  std::optional<Instant> propose_at_;       // when it begins an attempt of its own
  std::optional<LayoutChange> asked_;       // the operator's, until it is answered
};

}  // namespace gyre
