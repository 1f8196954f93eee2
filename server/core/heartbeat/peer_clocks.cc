// The median of the members' clocks, each of which is known to lie between two bounds.
#include "server/core/heartbeat/peer_clocks.h"

#include <algorithm>
#include <vector>

namespace gyre {

void PeerClocks::Stamp(Now now, NodeId node, peer::ClockSample& state) const {
  state.wall_ms = now.wall_ms;
  state.steady = std::max(now.steady, Instant(Duration(1)));
  const auto clock = clocks_.find(node);
  const bool echoes = clock != clocks_.end();
  state.echo = echoes ? clock->second.its_steady + (now.steady - clock->second.heard_at) : Instant();
}

void PeerClocks::Lend(Now now, const AgreedClock& clock, peer::ClockSample& state) {
  if (!clock.median) return;
  state.checked_least_ms = now.wall_ms + static_cast<uint64_t>(clock.median->least - now.wall_offset_ms());
  state.checked_most_ms = now.wall_ms + static_cast<uint64_t>(clock.median->most - now.wall_offset_ms());
}

bool PeerClocks::Heard(Now now, NodeId node, const peer::ClockSample& state) {
  const int64_t least = Now{now.steady, state.wall_ms, now.slept_ms}.wall_offset_ms();
  // Steady clocks run at slightly different rates. An echo that is further ahead is of an earlier boot.
  constexpr Duration kAheadMax = Millis(10);
  int64_t most = kUnbounded;
  if (state.echo != Instant() && state.echo < now.steady + kAheadMax) {
    most = least + std::max<int64_t>(WholeMillis(now.steady - state.echo), 0);
  }
  Clock heard = {{least, most}, now.steady, state.steady};
  if (state.checked_least_ms != 0 && state.checked_least_ms <= state.checked_most_ms) {
    heard.lent = {least + static_cast<int64_t>(state.checked_least_ms - state.wall_ms),
                  most + static_cast<int64_t>(state.checked_most_ms - state.wall_ms)};
  }
  const bool first = clocks_.insert_or_assign(node, heard).second;
  return first || state.echo == Instant();
}

const PeerClocks::Clock* PeerClocks::Find(Now now, NodeId node) const {
  const auto clock = clocks_.find(node);
  return clock == clocks_.end() || now.steady - clock->second.heard_at > kForgottenAfter ? nullptr
                                                                                         : &clock->second;
}

// A member that was not heard may have any time. With a majority of clocks that agree, the others cannot
// move the median far. With all clocks, it is known whether they agree or not.
void PeerClocks::Agree(Now now, NodeId self, std::span<const NodeId> members, AgreedClock& clock) const {
  if (members.empty()) return;
  std::vector<int64_t> least;
  std::vector<int64_t> most;
  clock.slowest_other.reset();
  for (const NodeId node : members) {
    AgreedClock::Offsets offsets = {-kUnbounded, kUnbounded};
    if (node == self) {
      offsets.least = offsets.most = now.wall_offset_ms();
    } else if (const Clock* const other = Find(now, node)) {
      offsets = other->offsets;
      clock.slowest_other = std::min(clock.slowest_other.value_or(kUnbounded), offsets.least);
    }
    least.push_back(offsets.least);
    most.push_back(offsets.most);
  }
  const auto nth = [](std::vector<int64_t>& values, size_t place) {
    std::ranges::nth_element(values, values.begin() + static_cast<ptrdiff_t>(place));
    return values[place];
  };
  const AgreedClock::Offsets median = {nth(least, (members.size() - 1) / 2), nth(most, members.size() / 2)};
  const auto drift = static_cast<int64_t>(clock.drift_ms);
  // Messages that waited somewhere tell less than is known already.
  if (clock.median && median.least <= clock.median->least && clock.median->most <= median.most) return;
  if (median.most - median.least <= 2 * drift) {
    clock.median = median;
  } else if (clock.median &&
             (clock.median->most + drift < median.least || clock.median->least - drift > median.most)) {
    clock.median.reset();  // a majority contradicts it, as after both clocks of this machine stood still
  }
  if (!clock.median) clock.median = Borrow(now, members, median, drift);
}

// The lender's steady clock may have stood still, as in a paused virtual machine. So this node's own clock
// must agree. That also keeps the bounds within twice the drift, however often they are passed on.
std::optional<AgreedClock::Offsets> PeerClocks::Borrow(Now now, std::span<const NodeId> members,
                                                       AgreedClock::Offsets median, int64_t drift_ms) const {
  const int64_t own = now.wall_offset_ms();
  std::optional<AgreedClock::Offsets> best;
  for (const NodeId node : members) {
    const Clock* const other = Find(now, node);
    if (other == nullptr || !other->lent) continue;
    const auto [least, most] = *other->lent;
    if (own < most - drift_ms || own > least + drift_ms) continue;
    if (most + drift_ms < median.least || least - drift_ms > median.most) continue;
    if (!best || most - least < best->most - best->least) best = other->lent;
  }
  return best;
}

bool PeerClocks::ConfirmStep(Now now, int64_t step_ms, std::span<const NodeId> members,
                             const AgreedClock& clock) const {
  if (step_ms == 0 || (clock.checked() && clock.Ms(now) == now.wall_ms)) return false;
  const int64_t stepped = now.wall_offset_ms() + step_ms;
  const auto drift = static_cast<int64_t>(clock.drift_ms);
  int heard = 0;
  int agreeing = 0;
  for (const NodeId node : members) {
    const Clock* const other = Find(now, node);
    if (other == nullptr) continue;
    ++heard;
    if (other->offsets.least >= stepped - drift && other->offsets.most <= stepped + drift) ++agreeing;
  }
  return agreeing >= Majority(heard);
}

int64_t PeerClocks::OffsetMs(Now now, std::span<const NodeId> members) const {
  const int64_t own = now.wall_offset_ms();
  std::vector<int64_t> offsets = {own};
  for (const NodeId node : members) {
    const Clock* const clock = Find(now, node);
    if (clock == nullptr) continue;
    const auto [least, most] = clock->offsets;
    if (most - least <= kRoundTripMaxMs) offsets.push_back(least + (most - least) / 2);
  }
  const auto median = offsets.begin() + static_cast<ptrdiff_t>((offsets.size() - 1) / 2);
  std::ranges::nth_element(offsets, median);
  return own - *median;
}

Duration PeerClocks::MedianRoundTrip(Now now, std::span<const NodeId> peers) const {
  std::vector<int64_t> round_trips_ms;
  for (const NodeId node : peers) {
    const Clock* const clock = Find(now, node);
    if (clock != nullptr && clock->offsets.most != kUnbounded)
      round_trips_ms.push_back(clock->offsets.most - clock->offsets.least + 1);
  }
  if (round_trips_ms.empty()) return {};
  const auto median = round_trips_ms.begin() + static_cast<ptrdiff_t>((round_trips_ms.size() - 1) / 2);
  std::ranges::nth_element(round_trips_ms, median);
  return Millis(*median);
}

}  // namespace gyre
