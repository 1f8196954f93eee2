// A backup of a cluster with one region has no copies, which stands for N in the region `default`.
#include "client/backup/restore/copies.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <set>

#include "client/backup/cluster_access.h"
#include "client/backup/format/gateway_keyspaces.h"
#include "client/sdk/admin/cluster_ring.h"

namespace gyre::backup {
namespace {

// Empty if the cluster has the members for them.
std::string WhyNoRoomFor(const std::vector<CopiesInRegion>& copies, const ClusterInfo& cluster) {
  for (const auto& [region, n] : copies) {
    const size_t members = LivingMembersIn(cluster, region);
    if (members == 0) return "this cluster has no members in region " + region;
    if (members < n)
      return absl::StrCat("region ", region, " has ", members, " of the ", n, " members that this needs");
  }
  return "";
}

std::vector<CopiesInRegion> ExampleCopies(const ClusterInfo& cluster) {
  std::vector<CopiesInRegion> copies;
  for (const std::string& region : cluster.regions) {
    const auto n = static_cast<uint32_t>(std::min<size_t>(LivingMembersIn(cluster, region), 3));
    if (n > 0 && copies.size() < 3) copies.push_back({region, n});
  }
  return copies;
}

std::set<uint32_t> GroupSizesOf(const KeyspaceInfo& keyspace) {
  if (keyspace.copies.empty()) return {keyspace.n};
  std::set<uint32_t> sizes;
  uint32_t all = 0;
  for (const CopiesInRegion& each : keyspace.copies) all += *sizes.insert(each.n).first;
  return keyspace.local_quorums ? sizes : std::set{all};
}

// R = W = 2 overlap among three copies, but not among six. Returns whether it has changed a number.
bool TurnCountsIntoQuorums(KeyspaceInfo& keyspace) {
  const auto counts = [](const std::optional<Replicas>& each) {
    return each && each->kind() == Replicas::Kind::kCount;
  };
  if (!counts(keyspace.r) && !counts(keyspace.w)) return false;
  keyspace.r = keyspace.w = Replicas::Quorum();
  return true;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ChooseCopies(const ClusterInfo& cluster,
                                                      const std::vector<CopiesInRegion>& wanted,
                                                      std::span<SavedKeyspace* const> keyspaces) {
  if (const std::string why = WhyNoRoomFor(wanted, cluster); !why.empty())
    return absl::InvalidArgumentError("--copies: " + why +
                                      ". Nothing was restored; gyre cluster status shows the regions");
  const auto catalog = std::ranges::find_if(cluster.keyspaces, IsCatalog);
  std::vector<std::string> warnings;
  std::vector<std::string> shrunk;
  for (SavedKeyspace* const keyspace : keyspaces) {
    const auto there = std::ranges::find(cluster.keyspaces, keyspace->name, &KeyspaceInfo::name);
    if (there != cluster.keyspaces.end()) {
      // Every new cluster has `default`, in its first region only.
      if (cluster.regions.size() > 1 &&
          there->copies.size() < (wanted.empty() ? keyspace->copies : wanted).size())
        warnings.push_back("keyspace " + there->name + " exists, and keeps its copies " +
                           CopiesText(RingCopiesOf(there->copies)) +
                           ". To add regions, use gyre cluster plan --copies");
      continue;
    }
    const std::set<uint32_t> sizes_before = GroupSizesOf(*keyspace);
    std::vector<CopiesInRegion>& copies = keyspace->copies;
    if (IsGatewayKeyspace(*keyspace) && catalog != cluster.keyspaces.end() && !catalog->copies.empty()) {
      copies = catalog->copies;
    } else if (!wanted.empty()) {
      copies = wanted;
    } else if (cluster.regions.size() <= 1) {
      if (std::exchange(copies, {}).size() > 1)
        shrunk.push_back(absl::StrCat(keyspace->name, " (N = ", keyspace->n, ")"));
    } else {
      const bool was_unnamed = copies.empty();
      if (was_unnamed) copies = {{kDefaultRegion, keyspace->n}};
      if (const std::string why = WhyNoRoomFor(copies, cluster); !why.empty()) {
        const std::string misfit =
            was_unnamed ? " comes from a cluster with one region, but this one has several"
                        : " had the copies " + CopiesText(RingCopiesOf(copies)) + ", but " + why;
        return absl::FailedPreconditionError(
            "keyspace " + keyspace->name + misfit +
            ". Nothing was restored; choose other copies, such as --copies " +
            CopiesText(RingCopiesOf(ExampleCopies(cluster))));
      }
    }
    if (!copies.empty()) keyspace->n = copies.front().n;
    if (cluster.regions.empty()) copies.clear();
    if (copies.empty()) keyspace->local_quorums = false;
    if (GroupSizesOf(*keyspace) != sizes_before && TurnCountsIntoQuorums(*keyspace))
      warnings.push_back("keyspace " + keyspace->name +
                         " gets another number of copies, so its R and W become quorum. To change them, use "
                         "gyre keyspace set");
  }
  if (!shrunk.empty())
    warnings.push_back(
        "this cluster has one region, so these keyspaces get only as many copies as their home had: " +
        absl::StrJoin(shrunk, ", ") + ". To add more, use gyre cluster plan --keyspace-n");
  return warnings;
}

}  // namespace gyre::backup
