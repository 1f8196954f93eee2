// gyre-dynamodb export: from a table to a full export in DynamoDB JSON.
#pragma once

#include "client/gateways/dynamodb/rows/item_writer.h"
#include "client/gateways/dynamodb/transfer/options.h"

namespace gyre::dynamodb {

// Writes a new folder, and changes no file that exists. Prints results on stdout, and all else on stderr.
// Blocks, and throws Error.
void ExportTable(Tables tables, const TransferOptions& options);

}  // namespace gyre::dynamodb
