// What the settings come to on this machine.
#pragma once

#include "server/core/base/machine_label.h"
#include "server/core/message/node_limits.h"
#include "server/datadir/machine.h"
#include "server/settings/config.h"

namespace gyre {

// Divided by node.per_machine.
Machine OwnPartOfMachine(const Config& config);
MachineLabel MachineLabelOf(const Config& config);
StoreSizes SizesOf(const Config& config);
size_t NetworkBytesOf(const Config& config);
NodeLimits LimitsOf(const Config& config);
// Also warns of each fact of the machine that cannot be learnt.
void LogSizes(const Config& config, const StoreSizes& sizes);

}  // namespace gyre
