// The rules of regions in a layout.
#include "server/core/layout/regions.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/plan.h"

namespace gyre {
namespace {

std::string KeyspaceNames(const std::vector<std::string>& names) {
  constexpr size_t kNamesMax = 5;
  std::string text = names.size() == 1 ? "keyspace " : "keyspaces ";
  for (size_t i = 0; i < std::min(names.size(), kNamesMax); ++i)
    text += (i == 0 ? "'" : ", '") + names[i] + "'";
  if (names.size() > kNamesMax) text += " and " + std::to_string(names.size() - kNamesMax) + " more";
  return text;
}

bool HasMajorityOutside(const View& view, const std::string& region) {
  const Layout& layout = view.layout;
  // The newcomers of a rebalance become voters when it ends.
  const std::vector<NodeId> voters = IsFinished(layout) ? layout.voters : RemainingOf(layout);
  const auto is_left = [&](NodeId node) {
    return !layout.GaveUp(node) && view.ring.RegionOf(node) != region;
  };
  return std::cmp_greater_equal(std::ranges::count_if(voters, is_left), Majority(voters.size()));
}

}  // namespace

std::vector<NodeId> MembersInRegion(const Layout& layout, std::string_view region) {
  std::vector<NodeId> members;
  for (const Member& member : layout.members) {
    if (RegionOrDefault(member.region) == RegionOrDefault(region)) members.push_back(member.id);
  }
  return members;
}

size_t RemainingInRegion(const Layout& layout, std::string_view region) {
  const auto remains = [&](NodeId node) { return !layout.GaveUp(node); };
  return static_cast<size_t>(std::ranges::count_if(MembersInRegion(layout, region), remains));
}

KeyspaceSpec PlacedIn(const Layout& layout, KeyspaceSpec keyspace) {
  std::vector<RegionCopies>& regions = keyspace.regions;
  if (regions.empty()) {
    if (!layout.regions.empty()) regions = {{layout.regions.front(), keyspace.n}};
    return keyspace;
  }
  keyspace.n = regions.front().n;
  std::sort(regions.begin() + 1, regions.end());
  if (layout.regions.empty() && regions.size() == 1 && regions.front().region == kDefaultRegion)
    regions.clear();
  return keyspace;
}

KeyspaceSpec PlacedAsNew(const Layout& layout, KeyspaceSpec keyspace) {
  const auto usual = std::ranges::find(layout.keyspaces, std::string_view("default"), &KeyspaceSpec::name);
  if (keyspace.regions.empty() && layout.regions.size() > 1 && usual != layout.keyspaces.end()) {
    const std::string& oldest = layout.regions.front();
    if (std::cmp_less(MembersInRegion(layout, oldest).size(), keyspace.n) ||
        RemainingInRegion(layout, oldest) == 0)
      keyspace.regions = {{usual->regions.front().region, keyspace.n}};
  }
  return PlacedIn(layout, std::move(keyspace));
}

absl::Status CheckRegionsOf(const KeyspaceSpec& keyspace) {
  if (const absl::Status status = CheckCopies(keyspace.regions); !status.ok())
    return absl::InvalidArgumentError("copies: " + std::string(status.message()));
  if (!keyspace.local_quorums) return absl::OkStatus();
  if (keyspace.linearizable()) {
    return absl::InvalidArgumentError(
        "quorums: a linearizable keyspace needs a majority of all its copies, so its quorums cannot be "
        "local; "
        "choose global");
  }
  if (keyspace.name.starts_with("dynamodb")) {
    return absl::InvalidArgumentError(
        "quorums: the keyspaces dynamodb* cannot have local quorums, because a query could miss an "
        "acknowledged item; choose global");
  }
  if (!keyspace.regions.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "quorums: local quorums need regions, and this cluster has none; first add nodes that set node.region");
}

absl::Status CheckRegionsOf(const Layout& layout) {
  std::set<std::string> in_use;
  for (const Member& member : layout.members) in_use.insert(member.region);
  if (layout.regions.empty()) in_use.erase("");
  const auto is_name = [](const std::string& name) { return CheckRegionName(name).ok(); };
  if (layout.regions.size() > kRegionsMax || !std::ranges::is_permutation(layout.regions, in_use) ||
      !std::ranges::all_of(in_use, is_name))
    return absl::InvalidArgumentError(
        "layout: its regions are too many, invalid, or not those of its members");
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    for (const RegionCopies& each : keyspace.regions) {
      if (absl::Status status = CheckHasRegion(layout, each.region); !status.ok()) return status;
    }
    if (PlacedIn(layout, keyspace) != keyspace)
      return absl::InvalidArgumentError("layout: the copies of keyspace '" + keyspace.name +
                                        "' are out of order");
  }
  return absl::OkStatus();
}

absl::Status CheckHasRegion(const Layout& layout, const std::string& region) {
  if (layout.regions.empty() ? region == kDefaultRegion : std::ranges::count(layout.regions, region) > 0)
    return absl::OkStatus();
  std::string names;
  for (const std::string& each : layout.regions) names += (names.empty() ? "" : ", ") + each;
  return absl::InvalidArgumentError("there is no region '" + region + "'; the members are in " +
                                    (names.empty() ? kDefaultRegion : names) +
                                    ". Correct the name, or first add nodes that have this node.region");
}

absl::Status CheckCopiesFit(const Layout& layout, const KeyspaceSpec& keyspace) {
  for (const auto& [region, n] : keyspace.regions) {
    if (absl::Status status = CheckHasRegion(layout, region); !status.ok()) return status;
    const size_t members = MembersInRegion(layout, region).size();
    if (std::cmp_less_equal(n, members)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "keyspace '", keyspace.name, "' cannot have ", n, " copies in region '", region, "', which has only ",
        members, (members == 1 ? " member" : " members"), "; add nodes there, or choose ", region, "=",
        members, " (in a plan, append --copies ", keyspace.name, ":", region, "=", members, ")"));
  }
  return absl::OkStatus();
}

std::string WhatLossWouldStop(const View& view, const std::string& region) {
  using enum Replication::Need;
  std::map<std::string, size_t> members_left;
  for (const std::string& other : view.layout.regions) {
    if (other != region) members_left[other] = RemainingInRegion(view.layout, other);
  }
  std::vector<std::string> without_copy;
  std::vector<std::string> without_quorum;
  std::vector<std::string> without_home;
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    const Replication all = view.ReplicationOf(keyspace);
    if (all.CopiesIn(region) == 0) continue;
    size_t left = 0;
    for (const auto& [other, members] : members_left) left += std::min(all.CopiesIn(other), members);
    if (left == 0) {
      without_copy.push_back(keyspace.name);
    } else if (!all.has_several_groups()) {
      if (left < std::max(all.QuorumSize(kRead), all.QuorumSize(kWrite)))
        without_quorum.push_back(keyspace.name);
    } else if (all.home() == region && keyspace.regions.size() < view.layout.regions.size()) {
      without_home.push_back(keyspace.name);
    }
  }
  std::string stops;
  const auto add = [&](const std::string& what) { stops += (stops.empty() ? "" : "; ") + what; };
  if (!without_copy.empty()) add(KeyspaceNames(without_copy) + " (no copy elsewhere)");
  if (!without_quorum.empty()) add(KeyspaceNames(without_quorum) + " (no quorum left)");
  if (!without_home.empty()) add(KeyspaceNames(without_home) + " (only in regions without copies)");
  if (!HasMajorityOutside(view, region)) add("changes of members and keyspaces (no majority left)");
  return "Losing " + region + " would stop " + (stops.empty() ? "no call in another region" : stops) + ".";
}

std::vector<std::string> WhatEachLossWouldStop(const View& view) {
  std::vector<std::string> sentences;
  if (view.layout.regions.size() < 2) return sentences;
  sentences.reserve(view.layout.regions.size());
  for (const std::string& region : view.layout.regions) sentences.push_back(WhatLossWouldStop(view, region));
  return sentences;
}

}  // namespace gyre
