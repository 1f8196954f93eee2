// Pings, round-trip times and the verdict that a node is silent.
#include "server/core/coordinator/silent_peers.h"

#include <algorithm>
#include <utility>

#include "server/core/base/headroom.h"

namespace gyre {
namespace {

constexpr Duration kForwardPatienceMin = Millis(10);
constexpr Duration kForwardPatienceMax = Millis(50);
constexpr Duration kPingAgainAfter = Seconds(1);

OpId PingSentAt(Instant time) {
  return OfKind(OpKind::kCall, static_cast<OpId>(time.time_since_epoch().count()));
}

}  // namespace

Duration SilentPeers::Patience(Duration timeout) {
  return std::clamp(timeout / 16, kForwardPatienceMin, kForwardPatienceMax);
}

Duration SilentPeers::RoundTrip(const Turn& turn, NodeId node, const Peer& peer) {
  constexpr Duration kAssumedBetweenRegions = Millis(150);
  if (turn.now.steady < peer.round_trip_valid_until) return peer.round_trip;
  return turn.IsFar(node) ? kAssumedBetweenRegions : Duration();
}

void SilentPeers::NoteLateReply(const Turn& turn, NodeId node, Duration patience, size_t bytes) {
  constexpr uint64_t kSlowBytesPerSecond = 1'000'000;
  Peer& peer = peers_[node];
  const Instant now = turn.now.steady;
  if (peer.unanswered_since) {
    // A node that is starved of processor time also has long round trips, but must not get more patience.
    Duration round_trip = RoundTrip(turn, node, peer);
    if (!turn.IsFar(node))
      round_trip = std::min(round_trip, turn.conditions.UsualRoundTripMax(turn.self).value_or(round_trip));
    const Duration allowance = round_trip + round_trip + TimeAtRate(bytes, kSlowBytesPerSecond);
    // The allowance is rounded to whole checks, so that a tiny one does not cost a further check.
    peer.silent |= now - *peer.unanswered_since >= std::max(patience, allowance + patience / 2);
  } else if (now - peer.heard_at >= patience) {
    Ping(turn, node, peer);
  }
}

void SilentPeers::Ping(const Turn& turn, NodeId node, Peer& peer) {
  peer.pinged_at = turn.now.steady;
  peer.unanswered_since = peer.unanswered_since.value_or(peer.pinged_at);
  turn.Send(node, PingSentAt(peer.pinged_at), peer::Ping{});
}

void SilentPeers::NoteReply(const Turn& turn, NodeId node) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.heard_at = turn.now.steady;
  found->second.unanswered_since.reset();
  found->second.silent = false;
}

// A slow answer may show a pause, or the backlog after one, rather than the distance. So the ping is repeated
// for as long as the answers get much faster.
void SilentPeers::NotePingAnswered(const Turn& turn, NodeId node, OpId op) {
  NoteReply(turn, node);
  const auto found = peers_.find(node);
  if (found == peers_.end() || op != PingSentAt(found->second.pinged_at)) return;
  Peer& peer = found->second;
  const Duration took = turn.now.steady - peer.pinged_at;
  const std::optional<Duration> before = std::exchange(peer.unconfirmed, std::nullopt);
  if (before ? took + took < *before : took > RoundTrip(turn, node, peer) + kForwardPatienceMin) {
    peer.unconfirmed = took;
    return Ping(turn, node, peer);
  }
  peer.round_trip = std::min({took, before.value_or(took), kPingAgainAfter});
  peer.round_trip_valid_until = turn.now.steady + Seconds(10);
}

// A link between regions may be late for a long time, and still work.
void SilentPeers::NoteHeartbeat(const Turn& turn, NodeId node, Duration interval) {
  constexpr Duration kGrace = Millis(750);
  if (!turn.IsFar(node)) overdue_at_[node] = turn.now.steady + interval + kGrace;
}

bool SilentPeers::IsSilent(const Turn& turn, NodeId node) {
  if (const auto next = overdue_at_.find(node);
      next != overdue_at_.end() && turn.now.steady >= next->second) {
    overdue_at_.erase(next);
    peers_[node].silent = true;
  }
  const auto found = peers_.find(node);
  if (found == peers_.end() || !found->second.silent) return false;
  if (turn.now.steady - found->second.pinged_at >= kPingAgainAfter) Ping(turn, node, found->second);
  return true;
}

NodeId SilentPeers::FirstResponsive(const Turn& turn, const ReplicaSet& replicas, NodeId avoided) {
  enum Rank : uint8_t { kHealthy, kSlow, kWithoutDisk, kSilent, kDown };
  const auto rank_of = [&](NodeId node) {
    if (!turn.Up(node)) return kDown;
    if (node == avoided || IsSilent(turn, node)) return kSilent;
    if (!turn.conditions.any_impaired()) return kHealthy;
    if (!turn.conditions.CanStore(node, /*is_delete=*/true)) return kWithoutDisk;
    return turn.conditions.IsSlowAmong(turn.layouts, node, replicas.ids()) ? kSlow : kHealthy;
  };
  NodeId best;
  Rank best_rank = kDown;
  for (const NodeId node : replicas.ids()) {
    const Rank rank = rank_of(node);
    if (rank == kHealthy) return node;
    if (rank >= best_rank) continue;
    best = node;
    best_rank = rank;
  }
  return best;
}

}  // namespace gyre
