// The log line that says what a newly active layout has changed.
#pragma once

#include <string>

#include "server/core/layout/layouts.h"

namespace gyre {

// Returns full sentences. `before` is the node's previous layout, which may be several epochs older, or
// nullptr if it had none.
std::string DescribeActivation(const View* before, const View& after, NodeId self);

}  // namespace gyre
