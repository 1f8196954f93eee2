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
                         const ReplicaSet& replicas, bool avoid_own_clock, SilentPeers& silent) {
  // During a rebalance, only the replicas that serve reads are sure to have the row.
  std::optional<ReplicaSet> readers;
  if (turn.layouts.moving())
    readers = ReplicaSet::ToRead(*turn.reads(), AsRead(turn, *request.keyspace), request.token, region);

  // The most serious drawback comes first. Among equal nodes, the preference list decides.
  const auto drawbacks = [&](int slot) {
    const NodeId node = replicas[slot];
    const bool outside_quorum = !replicas.Counts(slot);
    const bool is_fallback = static_cast<bool>(replicas.hint_for(slot));
    const bool still_fetching = readers && readers->SlotOf(node) < 0;
    const bool is_silent = node != turn.self && silent.IsSilent(turn, node);
    const bool clock_is_off = avoid_own_clock && node == turn.self;
    const bool needs_forwarding = node != turn.self;
    const bool in_other_region = turn.IsFar(node);
    return std::tuple(outside_quorum, is_fallback, still_fetching, is_silent, clock_is_off, needs_forwarding,
                      in_other_region);
  };
  int best = -1;
  for (int slot = 0; slot < replicas.size(); ++slot) {
    if ((best < 0 || drawbacks(slot) < drawbacks(best)) && turn.Up(replicas[slot])) best = slot;
  }
  assert(best >= 0);
  assert(replicas.Counts(best));
  return replicas[best];
}

}  // namespace gyre
