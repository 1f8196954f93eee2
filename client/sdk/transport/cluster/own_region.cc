// A region is known by its members, because a plan may rename it.
#include "client/sdk/transport/cluster/own_region.h"

#include <absl/strings/str_join.h>

#include "client/sdk/transport/cluster/cluster_map.h"
#include "ring/regions.h"

namespace gyre {
inline namespace sdk_v1 {

std::string OwnRegion::NameIn(const v1::Topology& topology) const {
  const std::string_view sought = name_.empty() ? RegionOrDefault(topology.region()) : name_;
  std::string_view renamed = name_;
  for (const v1::Node& node : NodesOfAllRegions(topology)) {
    if (!node.member()) continue;
    const std::string_view region = RegionOrDefault(node.region());
    if (region == sought) return std::string(region);
    const auto known = regions_of_members_.find(node.id());
    if (known != regions_of_members_.end() && known->second == name_) renamed = region;
  }
  return std::string(renamed);
}

void OwnRegion::Follow(const v1::Topology& topology) {
  name_ = NameIn(topology);
  regions_of_members_.clear();
  regions_.clear();
  for (const v1::Node& node : NodesOfAllRegions(topology)) {
    if (node.member())
      regions_of_members_[node.id()] = *regions_.emplace(RegionOrDefault(node.region())).first;
  }
  has_names_ = !topology.regions().empty();
  had_members_ |= regions_.contains(name_);
}

absl::Status OwnRegion::Admits(const Lineage::Origin& origin, const std::string& address) const {
  // The node itself may not have heard of a rename yet.
  const auto member = regions_of_members_.find(origin.node);
  const std::string region(member != regions_of_members_.end() ? member->second
                                                               : RegionOrDefault(origin.region));
  const std::string where = "node " + address + " is in region " + region;
  if (name_.empty()) {
    if (origin.cluster == 0 || origin.region.empty()) return absl::OkStatus();
    return absl::UnavailableError(
        where + ", which has no members; add it with gyre cluster plan, or ask another node");
  }
  if (!regions_.empty() && !regions_.contains(name_)) {
    return {had_members_ ? absl::StatusCode::kUnavailable : absl::StatusCode::kInvalidArgument,
            "the cluster has no region \"" + name_ + (had_members_ ? "\" any more" : "\"") +
                "; start this client with one of these: " + absl::StrJoin(regions_, ", ")};
  }
  if (region == name_) return absl::OkStatus();
  return absl::UnavailableError(where + ", and this client stays in region " + name_ +
                                ". If that is down, start the client again with another region");
}

}  // namespace sdk_v1
}  // namespace gyre
