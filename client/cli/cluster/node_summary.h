// What `gyre node stats` shows a person: the few metrics that say how busy and how full a node is.
#pragma once

#include "client/cli/base/session.h"

namespace gyre::cli {

// Rows of a topic and its numbers. A metric that the node lacks counts as 0.
Table NodeSummary(const NodeCounters& stats);

Table PartitionsTable(const std::vector<PartitionStats>& partitions);

}  // namespace gyre::cli
