// The steps of a plan (plan.h) that are about regions. In each, `next` is the successor of `base` in the
// making. They do nothing in a cluster without regions, unless the changes name one. Pure functions.
#pragma once

#include <absl/status/status.h>
#include <string>
#include <vector>

#include "server/core/layout/plan.h"

namespace gyre {

// Brings Layout::regions, and the names in members and keyspaces, into line with the new members. Refuses
// what one plan cannot change together, and removals that leave a region too few members for its copies.
absl::Status SettleRegions(const Layout& base, const MemberChanges& changes, Layout& next);

// Applies the changes of N, copies, homes and kinds of quorum.
absl::Status ChangePlacements(const MemberChanges& changes, Layout& next);

std::vector<std::string> WarningsAboutRegions(const Layout& base, const Layout& next);

}  // namespace gyre
