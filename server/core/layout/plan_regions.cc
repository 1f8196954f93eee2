// What a plan does to regions and copies, what it refuses, and what it warns of.
#include "server/core/layout/plan_regions.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <set>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/regions.h"

namespace gyre {
namespace {

absl::Status AboutKeyspace(const std::string& name, const std::string& why) {
  return absl::InvalidArgumentError("keyspace '" + name + "': " + why);
}

// Gives the name to all that is in the region `default`, whether it said so or had no region.
void CallDefaultRegion(const std::string& name, Layout& layout) {
  const auto rename = [&](std::string& region) {
    if (RegionOrDefault(region) == kDefaultRegion) region = name;
  };
  if (layout.regions.empty()) layout.regions.emplace_back();
  for (std::string& region : layout.regions) rename(region);
  for (Member& member : layout.members) rename(member.region);
  for (KeyspaceSpec& keyspace : layout.keyspaces) {
    for (RegionCopies& each : keyspace.regions) rename(each.region);
    keyspace = PlacedIn(layout, keyspace);
  }
}

// The two layouts of a rebalance must mean the same by a name. So a rename is never part of one.
absl::Status RenameDefaultRegion(const MemberChanges& changes, Layout& next) {
  const std::string& name = changes.name_region;
  if (absl::Status status = CheckRegionName(name); !status.ok()) return status;
  if (changes != MemberChanges{.name_region = name})
    return absl::InvalidArgumentError("--name-region needs a plan of its own; apply that first");
  if (!CheckHasRegion(next, kDefaultRegion).ok())
    return absl::InvalidArgumentError("only the region 'default' can be renamed, and this cluster has none");
  if (CheckHasRegion(next, name).ok())
    return absl::InvalidArgumentError("there is a region '" + name + "' already; choose another name");
  CallDefaultRegion(name, next);
  return absl::OkStatus();
}

absl::Status CheckRegionsOfNewcomers(const Layout& base, const MemberChanges& changes) {
  for (const MemberChanges::Newcomer& node : changes.add) {
    if (absl::Status status = CheckRegionName(RegionOrDefault(node.region)); !status.ok()) return status;
    if (!node.region.empty() || CheckHasRegion(base, kDefaultRegion).ok()) continue;
    return absl::InvalidArgumentError(NodeName(node.node) +
                                      " has no region, but all members have one; restart it "
                                      "with node.region, such as '" +
                                      base.regions.front() + "'");
  }
  for (const auto& [old, by] : changes.replace) {
    const std::string was(RegionOrDefault(std::ranges::find(base.members, old, &Member::id)->region));
    const std::string is(RegionOrDefault(by.region));
    if (is == was) continue;
    return absl::InvalidArgumentError(absl::StrCat(NodeName(by.node), " is in region '", is,
                                                   "', and cannot replace ", NodeName(old), " in '", was,
                                                   "'; correct its node.region, or use --add and --remove"));
  }
  return absl::OkStatus();
}

absl::Status CheckRegionsKeepEnough(const Layout& base, const Layout& next) {
  for (const std::string& region : next.regions) {
    const size_t members = MembersInRegion(next, region).size();
    if (members >= MembersInRegion(base, region).size()) continue;
    for (const KeyspaceSpec& keyspace : next.keyspaces) {
      const auto there = std::ranges::find(keyspace.regions, region, &RegionCopies::region);
      if (there == keyspace.regions.end() || std::cmp_less_equal(there->n, members)) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          "region '", region, "' would have too few members for keyspace '", keyspace.name, "' (",
          CopiesText(keyspace.regions),
          "); replace the nodes instead, or first apply gyre cluster plan --copies ", keyspace.name, ":",
          region, "=", members, (members == 0 && keyspace.regions.size() == 1 ? ",REGION=N" : "")));
    }
  }
  return absl::OkStatus();
}

bool FitsPattern(std::string_view name, std::string_view pattern) {
  return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1)) : name == pattern;
}

absl::Status CheckNamesIn(const MemberChanges::Placement& placement, const Layout& layout) {
  const auto fits = [&](const KeyspaceSpec& each) { return FitsPattern(each.name, placement.keyspaces); };
  if (std::ranges::none_of(layout.keyspaces, fits))
    return absl::InvalidArgumentError("there is no keyspace '" + placement.keyspaces +
                                      "'; see gyre keyspace list");
  absl::Status status = CheckCopies(placement.copies, /*least=*/0);
  for (const RegionCopies& each : placement.copies) status.Update(CheckHasRegion(layout, each.region));
  if (!placement.home.empty()) status.Update(CheckHasRegion(layout, placement.home));
  return status;
}

absl::Status ApplyPlacements(const std::vector<MemberChanges::Placement>& placements,
                             KeyspaceSpec& keyspace) {
  std::vector<RegionCopies>& regions = keyspace.regions;
  const auto find = [&](const std::string& name) {
    return std::ranges::find(regions, name, &RegionCopies::region);
  };
  if (regions.empty()) regions = {{kDefaultRegion, keyspace.n}};
  const std::string old_home = regions.front().region;
  std::string home;
  for (const MemberChanges::Placement& placement : placements) {
    if (!FitsPattern(keyspace.name, placement.keyspaces)) continue;
    for (const RegionCopies& each : placement.copies) {
      if (const auto old = find(each.region); old != regions.end()) regions.erase(old);
      if (each.n > 0) regions.push_back(each);
    }
    if (!placement.home.empty()) home = placement.home;
    keyspace.local_quorums = placement.local_quorums.value_or(keyspace.local_quorums);
  }
  if (regions.empty())
    return AboutKeyspace(keyspace.name,
                         "no copy would be left; give it copies in another region, or drop it");
  if (home.empty()) home = regions.size() == 1 ? regions.front().region : old_home;
  if (find(home) == regions.end()) {
    return AboutKeyspace(keyspace.name, "its home '" + home +
                                            "' would have no copies; choose another, as with --home " +
                                            keyspace.name + ":" + regions.front().region);
  }
  std::iter_swap(regions.begin(), find(home));
  return absl::OkStatus();
}

// Copies on given-up members would only raise the quorum, and could close a linearizable keyspace.
absl::Status CheckNewCopiesHaveNodes(const Layout& layout, const KeyspaceSpec& was, const KeyspaceSpec& is) {
  for (const auto& [region, n] : is.regions) {
    const auto before = std::ranges::find(was.regions, region, &RegionCopies::region);
    const bool grows = before == was.regions.end() || before->n < n;
    if (!grows || std::cmp_less_equal(n, RemainingInRegion(layout, region))) continue;
    return absl::FailedPreconditionError(
        "keyspace '" + is.name + "' cannot get more copies in region '" + region +
        "', because too many of its members are given up; replace those first");
  }
  return absl::OkStatus();
}

absl::Status ChangePlacementOf(const MemberChanges& changes, const Layout& next, KeyspaceSpec& keyspace) {
  const KeyspaceSpec was = keyspace;
  if (const auto n = changes.keyspace_n.find(keyspace.name); n != changes.keyspace_n.end()) {
    if (keyspace.regions.size() > 1) {
      return AboutKeyspace(keyspace.name, "it has copies in several regions; change them as in --copies " +
                                              keyspace.name + ":" + CopiesText(keyspace.regions));
    }
    keyspace.n = n->second;
    if (!keyspace.regions.empty()) keyspace.regions.front().n = n->second;
  }
  if (absl::Status status = ApplyPlacements(changes.placements, keyspace); !status.ok()) return status;
  keyspace = PlacedIn(next, keyspace);
  if (keyspace == was) return absl::OkStatus();
  if (const absl::Status status = CheckKeyspace(keyspace); !status.ok())
    return AboutKeyspace(keyspace.name, std::string(status.message()));
  // A cluster with a single region may grow towards its N.
  if (next.regions.size() < 2 && changes.placements.empty()) return absl::OkStatus();
  if (absl::Status status = CheckCopiesFit(next, keyspace); !status.ok()) return status;
  return CheckNewCopiesHaveNodes(next, was, keyspace);
}

void WarnOfPlacements(const Layout& base, const Layout& next, std::vector<std::string>& warnings) {
  bool becomes_local = false;
  bool waits_for_distance = false;
  for (size_t i = 0; i < next.keyspaces.size(); ++i) {
    const KeyspaceSpec& was = base.keyspaces[i];
    const KeyspaceSpec& is = next.keyspaces[i];
    const auto spans = [](const KeyspaceSpec& each) {
      return each.regions.size() > 1 && !each.local_quorums;
    };
    becomes_local |= is.local_quorums && !was.local_quorums;
    waits_for_distance |= spans(is) && !spans(was);
  }
  if (becomes_local) {
    warnings.emplace_back(
        "with local quorums, a read may miss the recent writes of another region, and a region "
        "that is lost takes the writes with it that have not crossed yet");
  }
  if (waits_for_distance) {
    warnings.emplace_back(
        "global quorums count the copies of all regions, so calls may wait for the distance, "
        "and fail while the link is cut");
  }
}

}  // namespace

absl::Status SettleRegions(const Layout& base, const MemberChanges& changes, Layout& next) {
  if (!changes.name_region.empty()) return RenameDefaultRegion(changes, next);
  if (absl::Status status = CheckRegionsOfNewcomers(base, changes); !status.ok()) return status;
  std::set<std::string> in_use;
  for (const Member& member : next.members) in_use.emplace(RegionOrDefault(member.region));
  if (base.regions.empty() && in_use == std::set<std::string>{kDefaultRegion}) {
    for (Member& member : next.members) member.region.clear();
    return absl::OkStatus();
  }
  if (in_use.size() > kRegionsMax) {
    return absl::InvalidArgumentError("there would be " + std::to_string(in_use.size()) +
                                      " regions; a cluster has at most " + std::to_string(kRegionsMax));
  }
  CallDefaultRegion(kDefaultRegion, next);
  for (const std::string& region : in_use) {
    if (std::ranges::count(next.regions, region) == 0) next.regions.push_back(region);
  }
  if (next.regions.size() == 1) return absl::OkStatus();

  const MemberChanges only_copies = {.keyspace_n = changes.keyspace_n, .placements = changes.placements};
  if (!only_copies.empty() && only_copies != changes) {
    return absl::InvalidArgumentError(
        "with regions, a plan changes either members or copies; make two plans. Add "
        "nodes before their copies, and remove copies before their nodes");
  }
  if (absl::Status status = CheckRegionsKeepEnough(base, next); !status.ok()) return status;
  std::erase_if(next.regions, [&](const std::string& region) { return !in_use.contains(region); });
  return absl::OkStatus();
}

absl::Status ChangePlacements(const MemberChanges& changes, Layout& next) {
  for (const auto& [name, n] : changes.keyspace_n) {
    if (std::ranges::count(next.keyspaces, name, &KeyspaceSpec::name) == 0)
      return absl::InvalidArgumentError("there is no keyspace '" + name + "'");
  }
  for (const MemberChanges::Placement& placement : changes.placements) {
    if (absl::Status status = CheckNamesIn(placement, next); !status.ok()) return status;
  }
  for (KeyspaceSpec& keyspace : next.keyspaces) {
    if (absl::Status status = ChangePlacementOf(changes, next, keyspace); !status.ok()) return status;
  }
  return absl::OkStatus();
}

std::vector<std::string> WarningsAboutRegions(const Layout& base, const Layout& next) {
  std::vector<std::string> warnings;
  if (next.regions.empty()) return warnings;
  for (const std::string& region : next.regions) {
    if (CheckHasRegion(base, region).ok()) continue;
    if (!next.moves()) {
      warnings.push_back("from now on, a new node joins this region only with node.region = '" + region +
                         "'");
      continue;
    }
    warnings.push_back("region '" + region + "' is new, with " + NodeNames(MembersInRegion(next, region)) +
                       ": check its spelling. It holds no keys until a plan with --copies gives it some");
  }
  if (next.regions.size() == 2 && MembersOf(base) != MembersOf(next) &&
      RemainingInRegion(next, next.regions[0]) == RemainingInRegion(next, next.regions[1])) {
    warnings.emplace_back(
        "both regions have equally many members, so neither has a majority while the link is "
        "cut: add a member at a third site. It needs no copies");
  }
  WarnOfPlacements(base, next, warnings);
  return warnings;
}

}  // namespace gyre
