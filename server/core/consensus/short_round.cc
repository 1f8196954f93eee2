// Tokens, and the conditions for a short round.
#include "server/core/consensus/short_round.h"

namespace gyre {

uint64_t ShortRoundTokens::IssueTo(NodeId proposer) {
  Issued& issued = issued_[proposer];
  if (issued.token == 0) issued.token = next_++;
  return issued.token;
}

bool ShortRoundTokens::IsValid(NodeId proposer, uint64_t token) const {
  const auto issued = issued_.find(proposer);
  return issued != issued_.end() && issued->second.token == token;
}

bool ShortRoundTokens::IsNewest(NodeId proposer, OpId op) {
  const auto issued = issued_.find(proposer);
  if (issued == issued_.end() || op <= issued->second.newest) return false;
  issued->second.newest = op;
  return true;
}

uint64_t ShortRoundTokens::ReceivedFrom(NodeId peer) const {
  const auto received = received_.find(peer);
  return received == received_.end() ? 0 : received->second;
}

bool AllowsShortRounds(const Turn& turn, const ReplicaSet& replicas, const ShortRoundTokens& tokens) {
  if (replicas.size() != 3 || turn.layouts.moving() || replicas.SlotOf(turn.self) < 0) return false;
  int far_peers = 0;
  for (const NodeId node : replicas.ids()) {
    if (turn.conditions.any_impaired() && (!turn.conditions.CanStore(node, /*is_delete=*/false) ||
                                           turn.conditions.IsSlowAmong(turn.layouts, node, replicas.ids())))
      return false;
    if (node == turn.self) continue;
    if (!turn.Up(node) || tokens.ReceivedFrom(node) == 0) return false;
    far_peers += turn.IsFar(node) ? 1 : 0;
  }
  return far_peers != 1;
}

}  // namespace gyre
