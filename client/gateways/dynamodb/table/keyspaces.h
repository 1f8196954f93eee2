// Creates and drops the keyspaces that a description asks for.
//
// The description changes first, and says what is to be done. So any front can finish the work of one that
// has died, and several may do it at once.
#pragma once

#include <optional>
#include <string>

#include "client/gateways/dynamodb/table/catalog.h"

namespace gyre::dynamodb {

// Whether the table or one of its indexes is being created or deleted, or its stream is being created.
bool NeedsKeyspaceWork(const Table& table);

// Does that work, and returns the description afterwards; nothing if the table is gone. Blocks, and throws
// Error.
std::optional<Table> DoKeyspaceWork(Cluster& cluster, Catalog& catalog, const Table& table);

// Throws a LimitExceededException unless the cluster has room for the keyspaces of `planned`. Blocks.
void CheckRoomForKeyspaces(Cluster& cluster, Catalog& catalog, const Table& planned);

}  // namespace gyre::dynamodb
