// The command lines of gyre-dynamodb import and gyre-dynamodb export.
#pragma once

#include "client/gateways/dynamodb/flags.h"
#include "client/gateways/dynamodb/transfer/options.h"

namespace gyre::dynamodb {

struct TransferFlags {
  bool exports = false;
  Flags cluster;  // Only what leads to the cluster is set.
  TransferOptions options;
  std::string help;  // If it is not empty, print it and do nothing else.
};

// Whether they name one of the two commands. Flags that lead to the cluster may come before it.
bool NamesTransfer(std::span<const std::string> arguments);

// INVALID_ARGUMENT names the flag. REQUIRES: NamesTransfer(arguments).
absl::StatusOr<TransferFlags> ParseTransferFlags(std::vector<std::string> arguments);

}  // namespace gyre::dynamodb
