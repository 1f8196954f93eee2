// Reads the manifest of a release before 0.4, piece by piece. A single line of it can have gigabytes.
//
// Errors: those of the store; DATA_LOSS: it is damaged.
#pragma once

#include <absl/functional/function_ref.h>

#include "client/backup/format/generation.h"
#include "client/backup/format/manifest_parts.h"
#include "client/common/store/object_store.h"

namespace gyre::backup {

// Its first line, without a look at the checksum.
absl::StatusOr<Generation> ReadOldHead(ObjectStore& store);

struct OldManifestVisitor {
  absl::FunctionRef<absl::Status(NodeManifest node)> node;            // without runs
  absl::FunctionRef<absl::Status(const std::string& hints_for)> run;  // of the last node
  absl::FunctionRef<absl::Status(const ChunkRef& chunk)> chunk;       // of the last run: hash, rows and bytes
};
// Returns the SHA-256 of the file, in hexadecimal digits. What was visited counts only if this succeeds.
absl::StatusOr<std::string> ReadOldManifest(ObjectStore& store, const OldManifestVisitor& visitor);

}  // namespace gyre::backup
