// A simulated cluster with regions: how it is drawn, its faults and plans, and what is counted of them.
#include <algorithm>
#include <utility>

#include "ring/balance/allocator.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/layout/layout_line.h"
#include "tests/sim/cluster.h"
#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {
namespace {

// The last cluster has named no region yet, and its spare nodes bring the first.
std::vector<RegionCopies> DrawMembersOfRegions(Random& random) {
  const std::vector<RegionCopies> clusters[] = {
      {{"east", 3}, {"west", 3}},
      {{"east", 3}, {"west", 3}, {"north", 1}},
      {{"east", 2}, {"west", 2}, {"north", 1}},
      {{"east", 3}, {"west", 2}, {"north", 1}},
      {{"east", 3}, {"west", 2}},
      {{"east", 2}, {"west", 4}},
      {{"east", 4}, {"west", 1}},
      {{"", 3}},
  };
  return clusters[random.Below(std::size(clusters))];
}

// A change of copies needs all replicas, so it seldom ends in a full storm.
void Soften(Weather& weather) {
  for (double* chance : {&weather.loss, &weather.slow, &weather.commit_fails, &weather.crash_at_answer})
    *chance /= 10;
  for (Duration* mean : {&weather.crash, &weather.partition, &weather.pause, &weather.disk_full}) *mean *= 3;
  weather.slow_commit_max = Millis(50);
}

}  // namespace

// `plain` is what the seed has drawn without regions. Its keyspaces stay, with other copies.
Layout Cluster::DrawRegions(const Layout& plain, int& nodes) {
  Random& random = world_.random();
  Layout layout = RegionLayout(DrawMembersOfRegions(random));
  for (Member& member : layout.members) {
    member.zone = DrawZone();
    member.tokens = HashedTokens(NodeId{random.Next()}, kTokensWithRegions);
  }
  layout.keyspaces = plain.keyspaces;
  layout.keyspace_ids_used = plain.keyspace_ids_used;
  for (KeyspaceSpec& keyspace : layout.keyspaces) {
    // A number would not fit every group.
    if (keyspace.r.how == ReplicaCount::How::kCount) keyspace.r = {};
    if (keyspace.w.how == ReplicaCount::How::kCount) keyspace.w = {};
    keyspace = DrawCopies(random, layout, keyspace);
  }
  registers_n_min_ = kCopiesInAllMax;
  NoteRegisterReplicas(layout);
  sites_.SetDelay(random.Between(Millis(15), Millis(40)));
  nodes = static_cast<int>(layout.members.size());
  if (world_.recoveries()) return layout;
  nodes += layout.regions.empty() ? 3 : 1;
  if (random.Chance(0.6)) Soften(weather_);
  weather_.layout_change = random.Between(Seconds(1), Seconds(3));
  if (random.Chance(0.6)) weather_.region_cut = random.Between(Seconds(3), Seconds(10));
  if (random.Chance(0.4)) weather_.slow_link = random.Between(Seconds(3), Seconds(10));
  return layout;
}

std::string Cluster::DrawRegion() {
  if (!world_.regions()) return {};
  const std::vector<std::string>& regions = view_->layout.regions;
  if (regions.empty()) return "west";
  return world_.random().Chance(0.1) ? "north" : regions[world_.random().Below(regions.size())];
}

size_t Cluster::AnyNodeIn(const std::string& region) {
  if (!world_.regions()) return AnyNode();
  return AnyOfRegion(region, /*members_first=*/world_.random().Chance(0.8));
}

size_t Cluster::AnyLivingIn(const std::string& region) {
  return world_.regions() ? AnyOfRegion(region, /*members_first=*/true) : AnyLiving();
}

size_t Cluster::AnyOfRegion(const std::string& region, bool members_first) {
  const Ring& ring = view().ring;
  std::vector<size_t> all;
  std::vector<size_t> members;
  for (size_t index = 0; index < nodes_.size(); ++index) {
    if (!region.empty() && nodes_[index]->region() != region) continue;
    all.push_back(index);
    if (healed_ && !nodes_[index]->alive()) continue;
    if (!gone_[index] && ring.IndexOf(nodes_[index]->id()) >= 0) members.push_back(index);
  }
  const std::vector<size_t>& among = members_first && !members.empty() ? members : all;
  return among[world_.random().Below(among.size())];
}

std::function<void()> Cluster::CutOffRegion() {
  Random& random = world_.random();
  const std::string region = nodes_[AnyLivingIn("")]->region();
  const bool one_way = random.Chance(0.3);
  const bool outward = random.Chance(0.5);
  std::vector<std::pair<size_t, size_t>> cut;
  for (size_t a = 0; a < nodes_.size(); ++a) {
    for (size_t b = 0; b < nodes_.size(); ++b) {
      const bool leads_out = nodes_[a]->region() == region;
      if (leads_out == (nodes_[b]->region() == region) || (one_way && leads_out != outward)) continue;
      if (!std::exchange(link(a, b).cut, true)) cut.emplace_back(a, b);
      was_away_.insert({a, b});
    }
  }
  world_.Add(Count::kRegionCuts);
  if (one_way) world_.Add(Count::kRegionCutsOneWay);
  world_.Trace("net", [&] {
    return "cuts off " + region + (!one_way ? "" : outward ? ", outward" : ", inward");
  });
  return [this, cut] { Mend(cut); };
}

void Cluster::BeginRegionFaults(Instant end) {
  Random& random = world_.random();
  Repeat(weather_.region_cut, end, [this, &random, end] {
    const Instant until = world_.now() + random.Between(Millis(50), world_.Slowly(Seconds(5)));
    world_.At(std::min(until, end), CutOffRegion());
  });
  Repeat(weather_.slow_link, end, [this, &random] {
    const std::string& from = nodes_[AnyNode()]->region();
    const std::string& to = nodes_[AnyNode()]->region();
    if (from == to) return;
    world_.Add(Count::kSlowLinks);
    world_.Trace("net", [&] { return "is slow from " + from + " to " + to; });
    sites_.wire(from, to).bytes_per_second = 5000 + random.Below(40'000);
    world_.In(random.Between(Seconds(1), world_.Slowly(Seconds(8))), [this] { sites_.EndRateLimits(); });
  });
}

// A real send queue is bounded, too. This bound keeps every message earlier than the calm's end.
bool Cluster::Overflows(const SimNode& from, const SimNode& to) {
  return from.region() != to.region() &&
         sites_.wire(from.region(), to.region()).free_at > world_.now() + Seconds(3);
}

bool Cluster::KillRegion() {
  const std::vector<size_t> victims = DrawVictims();
  for (const size_t first : victims) {
    const auto lives_there = [&](size_t index) {
      return !gone_[index] && nodes_[index]->region() == nodes_[first]->region();
    };
    const auto is_spared = [&](const Member& member) {
      return lives_there(IndexOf(member.id)) && std::ranges::count(victims, IndexOf(member.id)) == 0;
    };
    if (std::ranges::any_of(view_->layout.members, is_spared)) continue;
    struck_ = true;
    world_.Add(Count::kRegionsLost);
    for (const size_t index : victims) {
      if (lives_there(index)) Kill(index);
    }
    return true;
  }
  return false;
}

std::optional<MemberChanges> Cluster::DrawChangesWithRegions(const Layout& layout,
                                                             const std::vector<NodeId>& spare) {
  Random& random = world_.random();
  const NodeId member = layout.members[random.Below(layout.members.size())].id;
  const auto newcomer = [&](NodeId node) {
    return MemberChanges::Newcomer{.node = node, .region = RegionOf(node)};
  };
  const uint64_t dice = layout.regions.empty() ? 0 : random.Below(12);
  MemberChanges changes;
  if (dice == 0) {
    for (const NodeId node : spare) {
      changes.add.push_back(newcomer(node));
      changes.tokens[node] = kTokensWithRegions;
    }
  } else if (dice == 1) {
    changes.remove = {member};
  } else if (dice == 2) {
    changes.tokens[member] = 1 + static_cast<uint32_t>(random.Below(4));
  } else if (dice < 8 && !spare.empty() && RegionOf(spare.front()) == RegionOf(member)) {
    changes.replace.push_back({member, newcomer(spare.front())});
  } else {
    changes = DrawRegrouping(random, layout);
  }
  const absl::StatusOr<Layout> next = WithMembers(layout, changes);
  if (!next.ok()) return std::nullopt;
  NoteRegisterReplicas(*next);
  return changes;
}

void Cluster::CountRebalance(const View& before, const View& after) {
  if (after.layout.abort || after.layout.fence == before.layout.fence) return;
  for (const KeyspaceSpec& keyspace : after.layout.keyspaces) {
    const KeyspaceSpec* const was = before.Keyspace(keyspace.id);
    if (was == nullptr || was->regions.empty() || keyspace.regions.empty()) continue;
    if (!std::ranges::is_permutation(was->regions, keyspace.regions)) world_.Add(Count::kChangesOfCopies);
    if (was->regions.front().region != keyspace.regions.front().region) world_.Add(Count::kChangesOfHome);
    if (was->local_quorums != keyspace.local_quorums) world_.Add(Count::kChangesOfQuorums);
  }
  const auto has_no_copies = [&](const std::string& region) {
    return std::ranges::all_of(after.layout.keyspaces,
                               [&](const auto& each) { return CopiesIn(each, region) == 0; });
  };
  if (std::ranges::any_of(after.layout.regions, has_no_copies)) world_.Add(Count::kMovesBesideEmptyMembers);
  if (after.layout.regions.size() > before.layout.regions.size()) world_.Add(Count::kRegionsAdded);
  if (after.layout.regions.size() < before.layout.regions.size()) world_.Add(Count::kRegionsRemoved);
}

void Cluster::CountAnswer(const SimNode& node, const Call& call, const CallResult& result) {
  if (!result.status.ok()) return;
  const Layouts& layouts = node.lane().node().layouts();
  const auto* const written = std::get_if<WriteResult>(&result.result);
  if (written != nullptr && written->fallbacks > 0 && layouts.moving()) world_.Add(Count::kFallbacksInMoves);
  const KeyspaceSpec* const keyspace =
      std::visit([&](const auto& each) { return KeyspaceOfCall(*layouts.view, each.keyspace); }, call);
  if (keyspace != nullptr && CopiesIn(*keyspace, node.region()) == 0) world_.Add(Count::kCallsWithoutCopies);
}

}  // namespace gyre::sim
