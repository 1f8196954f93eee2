// gyre-dynamodb import: from exports, or the output of a scan, into a table.
#pragma once

#include "client/gateways/dynamodb/rows/item_writer.h"
#include "client/gateways/dynamodb/transfer/options.h"

namespace gyre::dynamodb {

// Prints results on stdout, and all else on stderr. False if a record was rejected. Blocks, and throws Error.
// A dry run makes no call to the cluster.
bool ImportTable(Tables tables, const TransferOptions& options);

}  // namespace gyre::dynamodb
