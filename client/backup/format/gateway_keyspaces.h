// Tells the keyspaces of the DynamoDB gateway from those of applications.
#pragma once

#include "client/common/dynamodb/description/names.h"
#include "gyre/admin.h"

namespace gyre::backup {

// False for an application's own keyspace that happens to have the catalog's name.
inline bool IsCatalog(const KeyspaceInfo& keyspace) {
  return keyspace.name == dynamodb::kCatalogKeyspace && keyspace.conflict == "linearizable" &&
         keyspace.partition_until == "/";
}

// Whether a gateway may have created it, judging by its name.
inline bool IsGatewayKeyspace(const KeyspaceInfo& keyspace) {
  return IsCatalog(keyspace) || keyspace.name == dynamodb::kStreamsKeyspace ||
         keyspace.name.starts_with("dynamodb.");
}

}  // namespace gyre::backup
