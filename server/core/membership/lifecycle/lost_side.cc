// Stores the layout of a take-over that has declared this node dead, and judges whether it still counts.
#include "server/core/membership/lifecycle/lost_side.h"

#include <algorithm>
#include <utility>

#include "server/core/layout/layout_codec.h"
#include "server/core/layout/plan.h"

namespace gyre {

absl::Status LostSide::Load(const Persisted& persisted) {
  return LoadOne(persisted, "superseded", DecodeLayout, [&](Layout layout) {
    proof_ = std::move(layout);
    return !proof_->voters.empty();
  });
}

bool LostSide::IsOfCopy(Now now, const Layout& layout) const {
  return std::ranges::any_of(layout.voters, [&](NodeId node) {
    return known_.detector.HasHeardSince(node, now.steady - Seconds(1));
  });
}

void LostSide::HeardOfTakeOver(const Layout& layout, MembershipOutbox& out) {
  if (is_superseded() || !layout.GaveUp(known_.self()) || !CheckLayout(layout).ok()) return;
  proof_ = layout;
  // It is not marked as a decision, so that a full disk cannot keep the node serving.
  if (is_superseded())
    out.persists.push_back({MembershipKey("superseded"), EncodeLayout(layout), /*decision=*/false});
}

bool LostSide::is_superseded() const {
  if (!proof_) return false;
  if (!known_.view()) return true;
  // Voters that joined the other side later are unknown here, and cannot be declared dead.
  const auto is_dead = [&](NodeId node) {
    return known_.layouts().GaveUp(node) || known_.layouts().IsFormerMember(node);
  };
  const auto remains = [&](NodeId node) { return known_.layouts().HasMember(node) && !is_dead(node); };
  return proof_->Succeeds(known_.view()->layout.cluster_id) &&
         (std::ranges::none_of(proof_->voters, is_dead) || std::ranges::any_of(proof_->voters, remains));
}

std::string LostSide::why_stopped() const {
  if (!proof_ || !must_stop()) return "";
  return "the cluster was taken over by " + NodeNames(proof_->voters) +
         ", and this node was declared dead. "
         "It does not serve, because its writes would never reach that cluster. Its data is kept. To export "
         "it, or if the take-over was a mistake, start this node with --cluster.ignore_take_over=true";
}

}  // namespace gyre
