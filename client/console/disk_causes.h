// Explains what fills a node's disk, and what frees it.
#pragma once

#include "client/console/checkup.h"

namespace gyre::health {

// Replaces the cause and the steps of `finding` if the node reports a low disk. Returns it unchanged
// otherwise.
Finding WithDiskCauses(const Checkup& checkup, const v1::Node& node, Finding finding);

// The members that hold the stable cut back because their disk is full, failing or hung.
Nodes DisksThatBlockCollection(const Checkup& checkup);
// What to do about one of them. A repair cannot succeed before that.
Step GiveSpaceTo(const v1::Node& node);

}  // namespace gyre::health
