// Choosing a node by preference and health.
#include "client/transport/cluster/routing.h"

#include <algorithm>
#include <utility>

#include "ring/rendezvous.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kReplicasDefault = 3;  // of a keyspace that this client has not heard of
constexpr size_t kFew = 16;             // calls: not worth a second message, and no sign of a node that hangs

bool Avoided(PeerId peer, std::span<const PeerId> avoid) {
  return std::find(avoid.begin(), avoid.end(), peer) != avoid.end();
}

bool FailedLately(PeerId peer, TimePoint now, AvoidUntil health) {
  return peer < health.size() && now < health[peer];
}

}  // namespace

bool Load::SilentFor(TimePoint::duration unnoticed) const {
  return outstanding > kFew && silent > 4 * usually + unnoticed;
}

size_t Favour(PeerId id, const Load& load, size_t in_flight, TimePoint now) {
  constexpr std::chrono::milliseconds kMoment{10};
  if (load.hangs()) return 0;
  if (load.outstanding > std::max(kFew, in_flight / 2)) return 1;
  return PlaceInRound(id, static_cast<uint64_t>(now.time_since_epoch() / kMoment)) | 2;
}

size_t FavourAtHome(uint64_t rank, const Load& load, size_t in_flight) {
  return load.hangs() && load.outstanding > in_flight / 2 ? 0 : rank | 1;
}

absl::StatusOr<Routing> Routing::Build(Input input) {
  std::vector<Member> members;
  members.reserve(input.nodes.size());
  for (const Node& node : input.nodes) members.push_back(node.member);
  absl::StatusOr<Ring> ring = Ring::Build(std::move(members));
  if (!ring.ok()) return ring.status();
  Routing routing(*std::move(ring));
  routing.epoch_ = input.epoch;
  routing.replicas_ = std::move(input.replicas);
  routing.partitions_ = std::move(input.partitions);
  routing.hosts_.resize(routing.ring_.members().size());
  for (const Node& node : input.nodes) {
    routing.hosts_[static_cast<size_t>(routing.ring_.IndexOf(node.member.id))] = {node.peer, node.state};
  }
  return routing;
}

std::optional<PeerId> Routing::Pick(std::string_view keyspace, std::string_view key, TimePoint now,
                                    AvoidUntil health, std::span<const PeerId> avoid, Score score) const {
  const auto rule = partitions_.find(keyspace);
  const std::span<const MemberIndex> preferences =
      ring_.Preferences(rule == partitions_.end() ? TokenOf(key) : rule->second.TokenOf(key));
  const auto n = replicas_.find(keyspace);
  const size_t primaries = std::min(preferences.size(), n == replicas_.end() ? kReplicasDefault : n->second);

  std::optional<PeerId> best;
  int best_illness = 0;
  size_t best_score = 0;
  const auto consider = [&](const Host& host, Score score_of) {
    if (host.peer == kNoPeer || Avoided(host.peer, avoid)) return;
    const int illness = (FailedLately(host.peer, now, health) ? 4 : 0) + static_cast<int>(host.state);
    const size_t points = score_of(host.peer);
    if (best && (illness > best_illness || (illness == best_illness && points <= best_score))) return;
    best = host.peer;
    best_illness = illness;
    best_score = points;
  };
  const auto found = [&] { return best && best_illness == 0; };
  for (const MemberIndex index : preferences.first(primaries)) consider(hosts_[index], score);
  for (const MemberIndex index : preferences.subspan(primaries)) {
    if (found()) return best;
    consider(hosts_[index], Alike);
  }
  // A preference list is cut short in a large ring; the ill nodes of it are worse than any other node.
  for (const Host& host : hosts_) {
    if (found()) return best;
    consider(host, Alike);
  }
  return best;
}

std::optional<PeerId> PickAny(std::span<const PeerId> peers, TimePoint now, AvoidUntil health,
                              std::span<const PeerId> avoid) {
  std::optional<PeerId> first;
  for (const PeerId peer : peers) {
    if (Avoided(peer, avoid)) continue;
    if (!FailedLately(peer, now, health)) return peer;
    if (!first) first = peer;
  }
  return first;
}

}  // namespace sdk_v1
}  // namespace gyre
