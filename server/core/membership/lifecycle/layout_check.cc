// Counts the voters that know of no later layout.
#include "server/core/membership/lifecycle/layout_check.h"

#include <algorithm>

namespace gyre {

void LayoutCheck::Heard(NodeId from, const control::Hello& hello) {
  if (missed_none_ || !known_.view() || hello.layout_digest != known_.view()->digest) return;
  if (!hello.accepted_nothing) return;
  // A hello may have been on its way since before the loss. One with a heartbeat of this life has not.
  const auto own = std::ranges::find(hello.beats, known_.self(), &control::Beat::node);
  if (own == hello.beats.end() || own->generation != known_.book.self().generation) return;
  witnesses_.insert(from);
  missed_none_ =
      witnesses_.size() >= (known_.view()->layout.voters.size() + 1) / 2;  // they meet every majority
}

void LayoutCheck::Round() {
  if (!known_.view()) return;
  verdict_ = !known_.lane.forgot ? Witnesses::kAllMembers
             : missed_none_      ? Witnesses::kNeighbours
                                 : Witnesses::kReplicas;
}

}  // namespace gyre
