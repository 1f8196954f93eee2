// When each member hears this node's reach.
#include "server/core/movement/reach_sender.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/layout/neighbours.h"

namespace gyre {

bool ReachSender::TakeTurn(Instant now) {
  // After a long rest it is due at once, or a copy of the disk from any time of it would pass for the newest.
  const bool has_leapt = right_.durable().reach > neighbours_reach_.PlusMillis(1500);
  if (now < next_at_ && !has_leapt) return false;
  next_at_ = now + kEvery;
  return true;
}

void ReachSender::SendToSome(const Turn& turn, OpId question, const std::set<NodeId>& neighbours) {
  const Timestamp reach = right_.durable().reach;
  const bool to_neighbours = std::exchange(neighbours_reach_, reach) != reach;
  const bool to_all = turn.now.steady >= members_at_ && std::exchange(members_reach_, reach) != reach;
  if (to_all && IsLarge(turn.view()->layout)) members_at_ = turn.now.steady + kAllMembersEvery;
  std::vector<NodeId> nodes(turn.up.begin(), turn.up.end());
  std::ranges::sort(nodes);  // The set's order is not deterministic.
  for (const NodeId node : nodes) {
    if (node == turn.self || !turn.layouts.HasMember(node)) continue;
    const bool asked = std::exchange(askers_[node].waits, false);
    if (asked || question != 0 || to_all || (to_neighbours && neighbours.contains(node)))
      SendTo(turn, node, question);
  }
}

void ReachSender::SendTo(const Turn& turn, NodeId node, OpId question) {
  turn.Send(node, 0,
            peer::Reach{.reach = right_.durable().reach,
                        .of_you = right_.HeardOf(node),
                        .votes = right_.CanVoteEverywhere(),
                        .asks = question,
                        .answers = askers_[node].question,
                        .token = tokens_.IssueTo(node)});
}

bool ReachSender::OnQuestion(NodeId from, OpId its_question) {
  if (its_question == 0) return false;
  Asker& asker = askers_[from];
  asker.waits = true;
  return std::exchange(asker.question, its_question) != its_question;
}

}  // namespace gyre
