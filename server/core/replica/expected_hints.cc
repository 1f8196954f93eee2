// Follows links and heartbeats, to tell whether hints from an outage are outstanding.
#include "server/core/replica/expected_hints.h"

#include <algorithm>

namespace gyre {

void ExpectedHints::OnPeerUp(const Turn& turn) {
  linked_at_ = turn.now.steady;
  FindUnheard(turn);
}

void ExpectedHints::OnPeerLost(const Turn& turn, NodeId node) {
  heard_.erase(node);
  FindUnheard(turn);
}

void ExpectedHints::OnHeartbeat(const Turn& turn, NodeId from, bool owes_hints) {
  const Instant now = turn.now.steady;
  const bool after_outage = now < owed_until_ || LinkedWithin(kMemory, now);
  if (owes_hints && after_outage) owed_until_ = now + kMemory;
  if (heard_.insert(from).second) FindUnheard(turn);
}

void ExpectedHints::FindUnheard(const Turn& turn) {
  if (turn.view() == nullptr) return;
  some_unheard_ = std::ranges::any_of(turn.view()->layout.members, [&](const Member& member) {
    return member.id != turn.self && !heard_.contains(member.id) && !turn.layouts.GaveUp(member.id);
  });
}

}  // namespace gyre
