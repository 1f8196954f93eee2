// Members that run, but cannot reach each other: what the status and a refused command say about them.
#pragma once

#include <absl/status/status.h>
#include <optional>
#include <vector>

#include "server/core/layout/losses.h"

namespace gyre {

// Names the links that living nodes report as cut; nullopt: there is none.
std::optional<Advice> ToRestoreLinks(const ClusterStatistics& statistics);

// For a command that would treat `nodes` as lost. FAILED_PRECONDITION: one of them runs, and only has no link
// with this node.
absl::Status CheckNoneIsCutOff(const std::vector<NodeId>& nodes, const ClusterStatistics& statistics);

// The advice, and the refusal, for those of `nodes` that run a release too old to get a link.
std::optional<Advice> ToUpgrade(std::vector<NodeId> nodes, const ClusterStatistics& statistics);
absl::Status CheckNoneIsTooOld(const std::vector<NodeId>& nodes, const ClusterStatistics& statistics);

}  // namespace gyre
