// What a cluster waits for and what it advises, as people and scripts read it.
#pragma once

#include <string>
#include <vector>

#include "client/cli/base/session.h"

namespace gyre::cli {

Json AdviceJson(const std::vector<Advice>& advice);
// Numbered steps on several lines, without a line end after the last. REQUIRES: there is a step.
std::string AdviceText(const std::vector<Advice>& advice);

// A line, of ClusterInfo::rebalance_waits_for.
std::string WaitText(const std::string& waits_for);

}  // namespace gyre::cli
