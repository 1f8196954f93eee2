// Follows the nodes that have left, until they have handed over all.
#include "server/core/membership/lifecycle/leaver_watch.h"

#include <algorithm>
#include <utility>

namespace gyre {
namespace {

constexpr Micros kForgetAfter = Seconds(60);
constexpr Micros kTurnedBackPatience = Seconds(10);

}  // namespace

absl::Status LeaverWatch::Load(const Persisted& persisted) {
  absl::Status status =
      LoadOne(persisted, "leavers", DecodeLeavers, [&](const std::vector<StoredLeaver>& stored) {
        leavers_.Remember(stored);
        return true;
      });
  if (!known_.view()) return status;
  for (const NodeId node : known_.view()->layout.given_up) leavers_.GivenUp(node);
  known_.moves.SetLeaving(leavers_.leaving());
  return status;
}

// Who is given up is not waited for, unless it comes back.
void LeaverWatch::LayoutsChanged(Now now) {
  for (const NodeId node : known_.view()->layout.given_up) {
    leavers_.GivenUp(node);
    if (node != known_.self() && known_.layouts().IsFormerMember(node)) known_.book.Forget(node);
  }
  for (const NodeId node : known_.view()->layout.removed) {
    if (node == known_.self() || !known_.layouts().IsFormerMember(node) ||
        !known_.book.nodes().contains(node))
      continue;
    if (std::ranges::binary_search(known_.view()->layout.lost, node)) {
      known_.book.Forget(node);
    } else {
      leavers_.Left(now.steady, node);
    }
  }
  known_.moves.SetLeaving(leavers_.leaving());
}

void LeaverWatch::Heard(Now now, const control::Hello& hello) {
  const NodeInfoValue& sender = hello.known.front();
  if (known_.layouts().IsFormerMember(sender.id)) {
    const NodeFactsValue& facts = sender.facts;
    leavers_.Heard(now.steady, sender.id,
                   facts.dropping || !facts.hints_for.empty() || facts.layout_epoch != known_.epoch());
  }
  const size_t told = std::min(hello.handed_over.size(), Leavers::kToldMax);
  for (size_t i = 0; i < told; ++i) {
    const NodeId node = hello.handed_over[i];
    if (node != known_.self() && known_.layouts().IsFormerMember(node) && !known_.layouts().GaveUp(node))
      leavers_.HandedOver(now.steady, node);
  }
  known_.moves.SetLeaving(leavers_.leaving());
}

void LeaverWatch::Round(Now now, MembershipOutbox& out) {
  if (known_.view()) {
    Forget(now);
    NoteTurnedBack(now);
  }
  if (leavers_.TakeChanged())
    out.persists.push_back({MembershipKey("leavers"), EncodeLeavers(leavers_.stored())});
}

// What others say of such a node is not taken; it is known for as long as it says something itself, which it
// does while it hands over what is left with it. A silent one stays known for as long as it is awaited, so
// that operators can name it. It must not stay longer, or the next layout would begin the wait again.
void LeaverWatch::Forget(Now now) {
  leavers_.Tick(now.steady);
  const std::vector<NodeId> awaited = leavers_.leaving();
  std::vector<NodeId> silent;
  for (const auto& [id, info] : known_.book.nodes()) {
    if (id == known_.self() || !known_.layouts().IsFormerMember(id)) continue;
    const std::optional<Micros> heard = known_.book.last_heard(id);
    if (!heard || now.steady - *heard >= kForgetAfter) silent.push_back(id);
  }
  for (const NodeId node : silent)
    std::ranges::binary_search(awaited, node) ? known_.book.ForgetFacts(node) : known_.book.Forget(node);
  known_.moves.SetLeaving(awaited);
}

// The old replicas have had every write, but one of them may have lost its disk since. So the newcomers of an
// aborted rebalance hand over what they hold. The usual reason for an abort is that they are dead, so they
// are waited for only while they are heard of.
void LeaverWatch::NoteTurnedBack(Now now) {
  std::vector<NodeId> nodes;
  for (const auto& [id, info] : known_.book.nodes()) {
    if (!info.facts.dropping || !known_.layouts().IsOutsider(id) || known_.layouts().GaveUp(id)) continue;
    const std::optional<Micros> heard = known_.book.last_heard(id);
    if (heard && now.steady - *heard < kTurnedBackPatience) nodes.push_back(id);
  }
  known_.moves.SetTurnedBack(std::move(nodes));
}

}  // namespace gyre
