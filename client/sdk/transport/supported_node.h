// The SDK's only check of a node's release. Internal to the SDK.
#pragma once

#include <absl/status/status.h>
#include <string>

#include "client/sdk/transport/cluster/cluster_map.h"
#include "proto/kv.pb.h"
#include "ring/features.h"

namespace gyre {
inline namespace sdk_v1 {

// FAILED_PRECONDITION if the node at `address`, which has sent `topology`, is too old for this SDK. Such a
// node would ignore the fields that it does not know, for example the condition of a put.
inline absl::Status CheckNodeIsSupported(const v1::Topology& topology, const std::string& address) {
  for (const v1::Node& node : NodesOfAllRegions(topology)) {
    const std::string& version = node.facts().version();
    if (node.id() == topology.answered_by() && Predates(feature::kServing, version))
      return absl::FailedPreconditionError(WhyHeldBack(feature::kServing, "node " + address, version));
  }
  return absl::OkStatus();
}

}  // namespace sdk_v1
}  // namespace gyre
