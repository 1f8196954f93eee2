// The regions of a layout: the rules that they keep, and what the loss of one would stop. Pure functions.
#pragma once

#include <absl/status/status.h>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/layout/layout.h"

namespace gyre {

// The members of that region, given up or not; sorted.
std::vector<NodeId> MembersInRegion(const Layout& layout, std::string_view region);
// How many of them are not given up.
size_t RemainingInRegion(const Layout& layout, std::string_view region);

// `keyspace` as `layout` would hold it: a bare N lies in the oldest region, and the regions are in order.
KeyspaceSpec PlacedIn(const Layout& layout, KeyspaceSpec keyspace);
// The same for a new keyspace. If the oldest region is lost or too small for a bare N, it is placed in the
// home of the keyspace `default`.
KeyspaceSpec PlacedAsNew(const Layout& layout, KeyspaceSpec keyspace);

// The parts of CheckKeyspace and CheckLayout that are about regions.
absl::Status CheckRegionsOf(const KeyspaceSpec& keyspace);
absl::Status CheckRegionsOf(const Layout& layout);

// INVALID_ARGUMENT, which lists the regions, unless the layout has this one.
absl::Status CheckHasRegion(const Layout& layout, const std::string& region);
// Also FAILED_PRECONDITION, if a region has fewer members than the keyspace has copies there.
absl::Status CheckCopiesFit(const Layout& layout, const KeyspaceSpec& keyspace);

// One sentence: what the other regions could not do while this one is away, and all else is up.
std::string WhatLossWouldStop(const View& view, const std::string& region);
// In the order of Layout::regions. Empty unless there are several.
std::vector<std::string> WhatEachLossWouldStop(const View& view);

}  // namespace gyre
