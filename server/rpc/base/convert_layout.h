// Between layouts and keyspaces on the wire and their values: field by field, no decisions.
#pragma once

#include <absl/status/statusor.h>

#include "proto/peer.grpc.pb.h"
#include "server/core/layout/layout.h"

namespace gyre {

// INVALID_ARGUMENT where a keyspace of it is none. Whether the whole makes sense is for CheckLayout to say.
absl::StatusOr<Layout> ToLayout(const v1::Layout& from);
void FromLayout(const Layout& from, v1::Layout& to);

// A keyspace as clients and layouts carry it.
absl::StatusOr<KeyspaceSpec> ToKeyspace(const v1::Keyspace& from);
void FromKeyspace(const KeyspaceSpec& from, v1::Keyspace& to);

}  // namespace gyre
