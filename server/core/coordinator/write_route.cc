// The quorums of a write, and the choice of its coordinator.
#include "server/core/coordinator/write_route.h"

#include <bit>
#include <cassert>
#include <optional>
#include <tuple>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/sloppy_quorum.h"

namespace gyre {
namespace {

// Whether enough nodes of the quorum group are up and `is_able`.
bool HasQuorum(const Turn& turn, const WriteRoute& route, const auto& is_able) {
  int able = 0;
  for (int slot = 0; slot < route.replicas.size(); ++slot) {
    const NodeId node = route.replicas[slot];
    if ((route.need.slots >> slot & 1) != 0 && turn.Up(node) && is_able(node)) ++able;
  }
  return able >= route.need.need;
}

bool CanStoreQuorum(const Turn& turn, const WriteRoute& route, bool is_delete) {
  return HasQuorum(turn, route, [&](NodeId node) { return turn.conditions.CanStore(node, is_delete); });
}

bool IsQuorumRefused(const Turn& turn, const WriteRoute& route, bool is_delete) {
  return !HasQuorum(turn, route, [&](NodeId node) { return !turn.conditions.Refuses(node, is_delete); });
}

}  // namespace

absl::Status SetWriteQuorums(const WriteRequest& request, std::string_view region, WriteRoute& route) {
  const KeyspaceSpec& keyspace = *request.keyspace;
  const Quorum::Slots newest = route.replicas.first();
  const absl::StatusOr<int> w =
      NeededReplicas("w", request.w, keyspace.w, keyspace, std::popcount(newest), region);
  if (!w.ok()) return w.status();
  route.need = {newest, static_cast<uint8_t>(*w)};
  route.need_previous = {};
  if (const Quorum::Slots previous = route.replicas.second(); previous != 0) {
    // If the previous layout has fewer replicas than W, CountOf returns 0, and all of them are required.
    const int size = std::popcount(previous);
    const int count = CountOf(request.w.value_or(keyspace.w), size);
    route.need_previous = {previous, static_cast<uint8_t>(count == 0 ? size : count)};
  }
  return absl::OkStatus();
}

absl::Status CheckQuorumsAreUp(const Turn& turn, const WriteRoute& route) {
  for (const Quorum::Group& group : {route.need, route.need_previous}) {
    if (CountUp(turn, route.replicas, group.slots) >= group.need) continue;
    return WithAcks(
        absl::UnavailableError(DescribeMissing(turn, route.replicas, group) + "; nothing was changed"),
        {0, group.need});
  }
  return absl::OkStatus();
}

NodeId ChooseCoordinator(const Turn& turn, const WriteRequest& request, std::string_view region,
                         const WriteRoute& route, bool may_yield, OpEnv& env) {
  const ReplicaSet& replicas = route.replicas;
  // During a rebalance, only the replicas that serve reads are sure to have the row.
  std::optional<ReplicaSet> readers;
  if (turn.layouts.moving())
    readers = ReplicaSet::ToRead(*turn.reads(), AsRead(turn, *request.keyspace), request.token, region);

  // If too many disks are full, a full coordinator is the better one. It refuses the write at once, whereas
  // another would leave the outcome unknown.
  const Conditions& conditions = turn.conditions;
  const bool minds_conditions = may_yield && conditions.any_impaired();
  const bool avoids_impaired = minds_conditions && CanStoreQuorum(turn, route, request.is_delete());
  const bool prefers_full = minds_conditions && IsQuorumRefused(turn, route, request.is_delete());

  // The most serious drawback comes first. Among equal nodes, the preference list decides.
  const auto drawbacks = [&](int slot) {
    const NodeId node = replicas[slot];
    const bool needs_forwarding = node != turn.self;
    const bool outside_quorum = !replicas.Counts(slot);
    const bool is_fallback = static_cast<bool>(replicas.hint_for(slot));
    const bool still_fetching = readers && readers->SlotOf(node) < 0;
    const bool is_silent = needs_forwarding && env.silent_peers.IsSilent(turn, node);
    const bool wrong_disk = prefers_full ? !conditions.Refuses(node, request.is_delete())
                                         : avoids_impaired && !conditions.CanStore(node, request.is_delete());
    const bool clock_is_off = !needs_forwarding && may_yield && env.clock_is_off;
    const bool in_other_region = turn.IsFar(node);
    // This ranks below forwarding, because a slow node would have to forward over the same slow link.
    const bool is_slow = avoids_impaired && conditions.IsSlowAmong(turn.layouts, node, replicas.ids());
    return std::tuple(outside_quorum, is_fallback, still_fetching, is_silent, wrong_disk, clock_is_off,
                      needs_forwarding, in_other_region, is_slow);
  };
  int best = -1;
  decltype(drawbacks(0)) least;
  for (int slot = 0; slot < replicas.size(); ++slot) {
    const auto found = drawbacks(slot);
    if ((best >= 0 && found >= least) || !turn.Up(replicas[slot])) continue;
    best = slot;
    least = found;
  }
  assert(best >= 0);
  assert(replicas.Counts(best));
  return replicas[best];
}

}  // namespace gyre
