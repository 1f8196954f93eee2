// Choosing a node by preference and health.
#include "client/sdk/transport/cluster/routing.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "ring/rendezvous.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kReplicasDefault = 3;  // of a keyspace that this client has not heard of

// The best node that it was shown, and of equals the first.
struct Choice {
  void Consider(PeerId other, Score score_of) {
    if (other == kNoPeer || std::ranges::count(avoid, other) > 0) return;
    const Rank other_rank = rank_of(other);
    const size_t other_score = score_of(other);
    if (peer && (other_rank > rank || (other_rank == rank && other_score <= score))) return;
    std::tie(peer, rank, score) = std::tuple(other, other_rank, other_score);
  }
  bool is_healthy() const { return peer && rank == Rank::kHealthy; }

  Ranking rank_of;
  std::span<const PeerId> avoid;
  std::optional<PeerId> peer = {};
  Rank rank = Rank::kHealthy;
  size_t score = 0;
};

}  // namespace

bool Load::hangs() const {
  return outstanding > kSmallBatch && silent > 4 * usually + std::chrono::milliseconds(5);
}

size_t Favour(PeerId id, const Load& load, size_t in_flight, TimePoint now) {
  constexpr std::chrono::milliseconds kMoment{10};
  if (load.hangs()) return 0;
  if (load.outstanding > std::max(kSmallBatch, in_flight / 2)) return 1;
  return PlaceInRound(id, static_cast<uint64_t>(now.time_since_epoch() / kMoment)) | 2;
}

size_t FavourAtHome(uint64_t favour, const Load& load, size_t in_flight) {
  return load.hangs() && load.outstanding > in_flight / 2 ? 0 : favour | 1;
}

size_t FavourInBatch(uint64_t favour, const Load& load, size_t in_flight) {
  constexpr std::chrono::milliseconds kStuckAfter{30};
  return load.writes_wait > kStuckAfter ? 0 : FavourAtHome(favour, load, in_flight);
}

absl::StatusOr<Routing> Routing::Build(Input input) {
  std::vector<Member> members;
  members.reserve(input.nodes.size());
  for (const Node& node : input.nodes) members.push_back(node.member);
  absl::StatusOr<Ring> ring = Ring::Build(std::move(members));
  if (!ring.ok()) return ring.status();
  Routing routing(*std::move(ring));
  routing.replicas_ = std::move(input.replicas);
  routing.partitions_ = std::move(input.partitions);
  routing.peers_.resize(routing.ring_.members().size());
  for (const Node& node : input.nodes)
    routing.peers_[static_cast<size_t>(routing.ring_.IndexOf(node.member.id))] = node.peer;
  return routing;
}

std::optional<PeerId> Routing::Pick(std::string_view keyspace, std::string_view key, Ranking rank_of,
                                    std::span<const PeerId> avoid, Score score) const {
  const auto rule = partitions_.find(keyspace);
  const std::span<const MemberIndex> preferences =
      ring_.Preferences(rule == partitions_.end() ? TokenOf(key) : rule->second.TokenOf(key));
  const auto n = replicas_.find(keyspace);
  const size_t primaries = std::min(preferences.size(), n == replicas_.end() ? kReplicasDefault : n->second);

  Choice best = {rank_of, avoid};
  for (const MemberIndex index : preferences.first(primaries)) best.Consider(peers_[index], score);
  for (size_t i = primaries; i < preferences.size() && !best.is_healthy(); ++i)
    best.Consider(peers_[preferences[i]], Alike);
  // A preference list is cut short in a large ring.
  for (size_t i = 0; i < peers_.size() && !best.is_healthy(); ++i) best.Consider(peers_[i], Alike);
  return best.peer;
}

std::optional<PeerId> PickBest(std::span<const PeerId> peers, Ranking rank_of, std::span<const PeerId> avoid,
                               Score score) {
  Choice best = {rank_of, avoid};
  for (const PeerId peer : peers) best.Consider(peer, score);
  return best.peer;
}

std::optional<PeerId> PickAny(std::span<const PeerId> peers, Ranking rank_of, std::span<const PeerId> avoid) {
  Choice best = {rank_of, avoid};
  for (size_t i = 0; i < peers.size() && !best.is_healthy(); ++i) best.Consider(peers[i], Alike);
  return best.peer;
}

}  // namespace sdk_v1
}  // namespace gyre
