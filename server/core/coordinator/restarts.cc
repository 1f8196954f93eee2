// Who stops, and who has released whom.
#include "server/core/coordinator/restarts.h"

namespace gyre {

void Restarts::Stop(const Turn& turn) {
  patience_ = turn.now.steady + kReleasePatience;
  awaited_ = turn.up;
  awaited_.erase(turn.self);
}

void Restarts::Heard(const Turn& turn, NodeId from, OpId op, const peer::Notices& state, OpId next_op,
                     absl::flat_hash_set<NodeId>& up) {
  if (state.releases) awaited_.erase(from);
  const auto leaver = leavers_.find(from);
  if (state.stopping && up.erase(from) > 0) {
    leavers_[from] = {op, next_op, turn.now.steady + kStopMax};
  } else if (!state.stopping && leaver != leavers_.end() && op > leaver->second.said_by) {
    leaver->second.gone_by = turn.now.steady;  // that was a late word of its last life
  }
}

bool Restarts::PeerLost(NodeId node) {
  awaited_.erase(node);
  return leavers_.erase(node) > 0;
}

std::vector<NodeId> Restarts::Tick(Instant now, const std::function<bool(OpId)>& any_before) {
  if (patience_ && now >= *patience_) awaited_.clear();
  std::vector<NodeId> released;
  for (auto& [node, leaver] : leavers_) {
    if (leaver.released || any_before(leaver.begun_before)) continue;
    leaver.released = true;
    released.push_back(node);
  }
  return released;
}

// A node that is no member gets no regular message that would correct a late one.
std::vector<NodeId> Restarts::TakeStayers(Instant now) {
  std::vector<NodeId> stayers;
  for (const auto& [node, leaver] : leavers_) {
    if (now >= leaver.gone_by) stayers.push_back(node);
  }
  for (const NodeId node : stayers) leavers_.erase(node);
  return stayers;
}

std::optional<Instant> Restarts::next_deadline() const {
  std::optional<Instant> next = released() ? std::nullopt : patience_;
  for (const auto& [node, leaver] : leavers_) next = Earlier(next, leaver.gone_by);
  return next;
}

void Restarts::Stamp(NodeId to, peer::Notices& state) const {
  const auto leaver = leavers_.find(to);
  state.stopping = stopping();
  state.releases = leaver != leavers_.end() && leaver->second.released;
}

std::vector<NodeId> Restarts::stopping_peers() const {
  std::vector<NodeId> nodes;
  nodes.reserve(leavers_.size());
  for (const auto& [node, leaver] : leavers_) nodes.push_back(node);
  return nodes;
}

}  // namespace gyre
