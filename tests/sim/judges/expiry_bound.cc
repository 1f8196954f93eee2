// What time most members have had, seen from outside, and what time a node goes by.
#include "tests/sim/judges/expiry_bound.h"

#include <algorithm>

#include "server/core/layout/layout_line.h"

namespace gyre::sim {
namespace {

// For rounding, and for a steady clock that went on while the wall clocks drifted.
int64_t SlackMs(Instant now) { return 15 + now.time_since_epoch().count() / 5'000'000; }

}  // namespace

void ExpiryBound::TurnEnded(SimNode& node) {
  const Node& core = node.lane().node();
  const Now now = node.Time();
  const auto ahead = [&](uint64_t ms) { return static_cast<int64_t>(ms) - world_.wall_ms(); };
  Offsets& own = of_node_[node.id()];
  own = {std::min(own.least, ahead(now.wall_ms)), std::max(own.most, ahead(now.wall_ms))};
  const Layouts& layouts = core.layouts();
  if (layouts.view == nullptr) return;
  drift_ms_ = static_cast<int64_t>(core.limits().drift_ms);
  const uint64_t seen = layouts.view->digest + (layouts.moving() ? 1 : 0);
  if (std::exchange(layouts_seen_[node.id()], seen) != seen) {
    std::vector<NodeId> members =
        ParticipantsOf(layouts.view->layout, layouts.moving() ? &layouts.other->layout : nullptr);
    std::erase_if(members, [&](NodeId member) { return layouts.GaveUp(member); });
    if (!members.empty()) members_.insert(std::move(members));
  }
  if (!core.clock().checked()) return;
  const int64_t used = ahead(core.TimeMs(now));
  const int64_t allowed = drift_ms_ + SlackMs(world_.now());
  const auto is_within = [&] { return used + allowed >= of_most_.least && used - allowed <= of_most_.most; };
  if (is_within()) return;
  Widen();
  if (is_within()) return;
  world_.Violated(node.name() + " lets values expire by a time that is " + std::to_string(used) +
                  " ms ahead, but most members were between " + std::to_string(of_most_.least) + " and " +
                  std::to_string(of_most_.most) + " ms ahead");
}

int64_t ExpiryBound::EarlyMsMax() {
  Widen();
  return 2 * (drift_ms_ + SlackMs(world_.now())) +
         (of_most_.least <= of_most_.most ? of_most_.most - of_most_.least : 0);
}

void ExpiryBound::Widen() {
  for (const std::vector<NodeId>& members : members_) {
    std::vector<int64_t> least;
    std::vector<int64_t> most;
    for (const NodeId member : members) {
      const auto known = of_node_.find(member);
      least.push_back(known == of_node_.end() ? 0 : known->second.least);
      most.push_back(known == of_node_.end() ? 0 : known->second.most);
    }
    std::ranges::sort(least);
    std::ranges::sort(most);
    of_most_.least = std::min(of_most_.least, least[(members.size() - 1) / 2]);
    of_most_.most = std::max(of_most_.most, most[members.size() / 2]);
  }
}

}  // namespace gyre::sim
