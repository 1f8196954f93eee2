// The metrics about other regions. A cluster with one region has none of them.
#include <algorithm>
#include <map>
#include <string>

#include "server/core/layout/regions.h"
#include "server/observe/node_metrics.h"
#include "server/observe/region_lag.h"

namespace gyre {
namespace {

struct PeerRegion {
  uint64_t members_up = 0;
  uint64_t hint_bytes = 0;
  bool shares_copies = false;  // Some keyspace has copies both there and in this node's region.
  bool owed = false;           // as in RegionLag::Sample
};

// The other regions, unless all their members are given up.
std::map<std::string, PeerRegion> PeerRegionsOf(const MeasuredParts& parts) {
  const std::shared_ptr<const View> view = parts.state.view();
  if (view == nullptr || view->layout.regions.size() < 2) return {};
  const std::string_view own = view->ring.RegionOf(parts.outlook().self);
  if (own.empty()) return {};
  const NodeNumbers numbers = parts.lane.Read();
  std::map<std::string, PeerRegion> regions;
  for (const Member& member : view->layout.members) {
    if (member.region == own || view->layout.GaveUp(member.id)) continue;
    PeerRegion& region = regions[member.region];
    const HintStats hints = numbers.hints->contains(member.id) ? numbers.hints->at(member.id) : HintStats();
    region.hint_bytes += hints.bytes;
    // One dead node does not put its region behind, because the other replicas there get the writes.
    if (parts.links.LivenessOf(member.id).state != Liveness::State::kUp) continue;
    ++region.members_up;
    region.owed |= hints.hints > 0;
  }
  for (auto& [name, region] : regions) {
    region.owed |= region.members_up == 0 || !numbers.hints_counted;
    for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
      region.shares_copies |= std::ranges::count(keyspace.regions, own, &RegionCopies::region) > 0 &&
                              std::ranges::count(keyspace.regions, name, &RegionCopies::region) > 0;
    }
  }
  return regions;
}

// The members of this node's region.
struct Senders {
  bool any_down = false;
  uint64_t lost = 0;  // as in RegionLag::Sample
};

// REQUIRES: the cluster has formed.
Senders SendersOf(const MeasuredParts& parts) {
  const Layouts layouts = parts.state.layouts();
  const std::shared_ptr<const View>& view = layouts.view;
  const std::shared_ptr<const ClusterState::Known> known = parts.state.known();
  const NodeId self = parts.outlook().self;
  Senders senders;
  for (const NodeId node : MembersInRegion(view->layout, view->ring.RegionOf(self))) {
    const bool given_up = view->layout.GaveUp(node);
    if (given_up || (known->contains(node) && known->at(node).facts.filling)) ++senders.lost;
    senders.any_down |=
        !given_up && node != self && parts.links.LivenessOf(node).state != Liveness::State::kUp;
  }
  // A sender that a plan removes while it is down may never deliver its hints.
  if (!layouts.moving()) return senders;
  for (const NodeId node : MembersInRegion(layouts.other->layout, view->ring.RegionOf(self))) {
    if (view->ring.IndexOf(node) < 0 && parts.links.LivenessOf(node).state != Liveness::State::kUp)
      ++senders.lost;
  }
  return senders;
}

Metrics::Samples SampleRegionLags(const MeasuredParts& parts, std::map<std::string, RegionLag>& lags) {
  const std::map<std::string, PeerRegion> regions = PeerRegionsOf(parts);
  std::erase_if(lags, [&](const auto& each) { return !regions.contains(each.first); });
  Metrics::Samples samples;
  for (const auto& [name, region] : regions) {
    const NodeNumbers numbers = parts.lane.Read();
    const Senders senders = region.shares_copies ? SendersOf(parts) : Senders();
    const uint64_t lag_ms =
        lags[name].Observe({.now_ms = parts.lane.TimeOfDayMs(parts.outlook().clock.Read()),
                            .owed = (region.owed && region.shares_copies) || senders.any_down,
                            .stable_cut_ms = numbers.stable_cut_ms,
                            .hints_refused = numbers.hints_refused,
                            .senders_lost = senders.lost});
    samples.push_back({{{"peer_region", name}}, static_cast<double>(lag_ms) / 1000});
  }
  return samples;
}

}  // namespace

void AddRegionMetrics(Metrics& metrics, const MeasuredParts& parts) {
  const auto gauge = [&](const char* name, const char* help, std::function<Metrics::Samples()> read) {
    metrics.AddFamily(Metrics::Kind::kGauge, name, help, std::move(read), /*hidden_if_empty=*/true);
  };
  const auto by_region = [&](uint64_t PeerRegion::* number) {
    return [parts, number] {
      Metrics::Samples samples;
      for (const auto& [name, region] : PeerRegionsOf(parts))
        samples.push_back({{{"peer_region", name}}, static_cast<double>(region.*number)});
      return samples;
    };
  };
  // The recorder reads this twice a second, which gives RegionLag its samples between scrapes.
  gauge(
      "gyre_region_lag_seconds",
      "Upper bound on the replication lag from this node to another region (peer_region). A local member "
      "that is down also makes it grow, because that member may hold unsent writes.",
      [parts, lags = std::map<std::string, RegionLag>()]() mutable { return SampleRegionLags(parts, lags); });
  gauge("gyre_region_hint_bytes", "Bytes of hints held for another region (peer_region).",
        by_region(&PeerRegion::hint_bytes));
  gauge("gyre_region_members_up", "Members of another region (peer_region) that this node can reach.",
        by_region(&PeerRegion::members_up));
}

}  // namespace gyre
